package stream

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"parley/internal/job"
	"parley/internal/param"
)

func (d *testDir) file(name string) string { return filepath.Join(d.path, name) }

// copy writes a file in two parts, and calls step after each.
func (d *testDir) copy(from, to string, convert func(string) string, step func()) {
	text := convert(string(must(os.ReadFile(d.file(from)))(d.t)))
	for _, part := range []string{text[:len(text)/2], text[len(text)/2:]} {
		d.append(to, part)
		step()
	}
}

func (d *testDir) gzip(name string, step func()) {
	info, err := os.Stat(d.file(name))
	if err != nil {
		return
	}
	d.copy(name, name+".gz", zipped, step)
	d.appendAt(name+".gz", "", info.ModTime())
	d.check(os.Remove(d.file(name)))
	step()
}

// rotate does what logrotate does to app.csv, and calls step in between.
func (d *testDir) rotate(method, compression string, step func()) {
	if compression == "delaycompress" {
		d.gzip("app.csv.1", step)
	}
	for n := 5; n > 0; n-- {
		for _, name := range []string{d.file("app.csv.%d"), d.file("app.csv.%d.gz")} {
			if os.Rename(fmt.Sprintf(name, n), fmt.Sprintf(name, n+1)) == nil {
				step()
			}
		}
	}
	if method == "create" {
		d.check(os.Rename(d.file("app.csv"), d.file("app.csv.1")))
	} else {
		d.copy("app.csv", "app.csv.1", func(s string) string { return s }, step)
		d.check(os.Truncate(d.file("app.csv"), 0))
	}
	step()
	d.append("app.csv", "id,y\n")
	if compression == "compress" {
		d.gzip("app.csv.1", step)
	}
}

// TestLogRotation cuts segments at random moments, and reads them after all rotations.
func TestLogRotation(t *testing.T) {
	for seed := range 36 {
		method := []string{"create", "copytruncate"}[seed%2]
		compression := []string{"nocompress", "compress", "delaycompress"}[seed%3]
		t.Run(fmt.Sprint(method, " ", compression, " ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			d := newTestDir(t)
			d.append("app.csv", "id,y\n0,0\n")
			r := d.reader(Config{Path: job.Location([]string{"", "app.csv"}[seed/6%2]), Format: "csv"})
			r.drain(nil)
			rarity := 1 + random.IntN(8)
			step := func() {
				if random.IntN(rarity) > 0 {
					return
				}
				s := must(r.source.Cut(t.Context(), r.at, nil, Limit{Rows: 1 + random.Int64N(9)}))(t)
				if !s.Empty() {
					r.at = viaJSON(t, r.at.After(s))
					r.segments = append(r.segments, s)
				}
			}
			id := 1
			for range 4 {
				for range random.IntN(9) {
					d.append("app.csv", fmt.Sprint(id, ",0\n"))
					id++
					step()
				}
				d.now = d.now.Add(2 * time.Second)
				d.rotate(method, compression, step)
			}
			r.drain(nil)
			var rows []row
			for _, s := range r.segments {
				rows = append(rows, r.read(r.source, s)...)
			}
			wantIDs(t, rows, 0, id)
		})
	}
}

func TestRotationBeforeTheEnd(t *testing.T) {
	d := newTestDir(t)
	r := d.reader(Config{Format: "csv"})
	d.append("app.csv", "id,y\n0,0\n1,0\n")
	end := must(r.source.Latest(t.Context()))(t)
	d.rotate("create", "compress", func() {})
	d.append("app.csv", "2,0\n")
	wantIDs(t, r.drain(&end), 0, 2)
	wantIDs(t, r.drain(nil), 2, 3)
}

func TestNewFileMayRepeatRows(t *testing.T) {
	d := newTestDir(t)
	r := d.reader(Config{})
	for _, name := range []string{"a.jsonl", "b.jsonl", "day/b.jsonl"} {
		d.append(name, jsonRows(0, 500))
		wantIDs(t, r.drain(nil), 0, 500)
		d.check(os.Remove(d.file(name)))
	}
}

// TestNestedDirectories continues a position of 0.2.1, which did not list them.
func TestNestedDirectories(t *testing.T) {
	d := newTestDir(t)
	d.append("07/part-0", jsonRows(0, 2))
	d.append("08/a/part-0", jsonRows(2, 4))
	d.append("old", jsonRows(90, 91))
	d.append("app", jsonRows(91, 92))
	d.append("out/report.json", "{}")
	d.check(os.Symlink("gone", d.file("07/current")))
	d.check(os.Symlink(d.path, d.file("08/loop")))
	r := d.reader(Config{Format: "jsonl", Exclude: []string{d.file("out")}})
	r.limit.Rows = 1
	const stored = `{"offsets": {"app": {"at": 19, "token": "1000000000004000000:%x:1"}},
		"state": {"newest": {"time": 1000000000003000000, "name": "old"}, "count": 1, "sum": "%d", "changed": %d}}`
	crc := crc32.ChecksumIEEE([]byte(jsonRows(91, 92)))
	d.check(json.Unmarshal(fmt.Appendf(nil, stored, crc, xxh3.HashString("old"), int64(1<<62)), &r.at))
	d.append("app", jsonRows(4, 5))
	d.gzip("app", func() {})
	wantIDs(t, r.drain(nil), 0, 5)
}

func (o datedObject) Tag() string {
	text, _ := bytesAt(o, 0, o.Size())
	return string(text)
}

func TestObjectsThatAreLateOrUploadedAgain(t *testing.T) {
	d := newTestDir(t)
	r := newReader(t, bucket(d.path).config())
	r.source.(*directory).keep = 3
	name := func(id int) string { return fmt.Sprint(id, ".jsonl") }
	for id := range 20 {
		d.append(name(id), jsonRows(id, id+1))
	}
	r.drain(nil)
	r.limit.Bytes = 1
	for id := range 3 {
		d.check(os.Remove(d.file(name(id))))
	}
	d.appendAt(name(20), jsonRows(20, 21), time.Unix(1e9, 5e6))
	d.appendAt(name(21), jsonRows(21, 22), time.Unix(1e8, 0))
	wantIDs(t, r.drain(nil), 20, 22)
	for _, id := range []int{7, 8, 19} {
		d.append(name(id), "")
	}
	wantIDs(t, r.drain(nil), 0, 0)
	d.gzip(name(8), func() {})
	wantIDs(t, r.drain(nil), 0, 0)
	d.check(os.WriteFile(d.file(name(19)), []byte(jsonRows(33, 34)), 0o644))
	wantError(t, r.cutError(), param.Invalid, "19.jsonl: was rewritten")
}
