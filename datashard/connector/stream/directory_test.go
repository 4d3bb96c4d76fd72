package stream

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/location"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/permit"
)

// testDir is a directory with a clock of its own, which dates its files.
type testDir struct {
	t    *testing.T
	path string
	now  time.Time
}

func newTestDir(t *testing.T) *testDir { return &testDir{t, t.TempDir(), time.Unix(1e9, 0)} }

func (d *testDir) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *testDir) append(name, text string) {
	d.now = d.now.Add(time.Millisecond)
	d.appendAt(name, text, d.now)
}

func (d *testDir) appendAt(name, text string, at time.Time) {
	path := filepath.Join(d.path, name)
	d.check(os.MkdirAll(filepath.Dir(path), 0o755))
	f := must(os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644))(d.t)
	must(f.WriteString(text))(d.t)
	d.check(f.Close())
	d.check(os.Chtimes(path, at, at))
}

func (d *testDir) reader(c Config) *reader {
	c.Path = job.Location(filepath.Join(d.path, c.Path.Full()))
	r := newReader(d.t, c)
	r.source.(*directory).now = func() time.Time { return d.now }
	return r
}

func jsonRows(from, to int) (text string) {
	for id := from; id < to; id++ {
		text += jsonRow(id) + "\n"
	}
	return text
}

func zipped(text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write([]byte(text))
	_ = z.Close()
	return b.String()
}

func wantError(t *testing.T, err error, kind param.ErrorKind, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) || param.KindOf(err) != kind {
			t.Fatalf("got %v (%v), want %v with %q", err, param.KindOf(err), kind, part)
		}
	}
}

func TestDirectory(t *testing.T) {
	for name, write := range map[string]func(d *testDir, from, to int){
		"plain files": func(d *testDir, from, to int) { d.append(fmt.Sprint(from, ".jsonl"), jsonRows(from, to)) },
		"one file":    func(d *testDir, from, to int) { d.append("log.jsonl", jsonRows(from, to)) },
		"compressed": func(d *testDir, from, to int) {
			d.append(fmt.Sprint("day=", from, "/rows.jsonl.gz"), zipped(jsonRows(from, to))+strings.Repeat(zipped(""), 10))
		},
	} {
		t.Run(name, func(t *testing.T) {
			conform(t, func(t *testing.T) fixture {
				d := newTestDir(t)
				return fixture{Config{Path: job.Location(d.path)}, func(from, to int) { write(d, from, to) }, func() {
					d.check(os.RemoveAll(d.path))
					d.check(os.Mkdir(d.path, 0o755))
				}}
			})
		})
	}
}

func TestFilesThatAreBeingWritten(t *testing.T) {
	const text = "id,note\r\n1,\"two\nlines, \"\"quoted\"\"\n\"\r\n2,5\" disk\r\n3,last"
	d := newTestDir(t)
	r := d.reader(Config{})
	var rows []row
	for i := range len(text) {
		d.append("a.csv", text[i:i+1])
		rows = append(rows, r.drain(nil)...)
	}
	wantIDs(t, rows, 1, 3)
	d.now = d.now.Add(quietForever)
	rows = append(rows, r.drain(nil)...)
	d.append("a.csv", "\r\n4,more\r\n5,ha")
	rows = append(rows, r.drain(nil)...)
	wantIDs(t, rows, 1, 5)
	var lines []string
	for _, row := range rows {
		lines = append(lines, row.Place.Offset)
	}
	if diff := cmp.Diff([]string{"2", "5", "6", "7"}, lines); diff != "" {
		t.Error(diff)
	}
	d.now = d.now.Add(quietForever)
	r.drain(nil)
	d.append("a.csv", "lf\r\n")
	d.append("a.csv", "6,after\r\n")
	s := must(r.source.Cut(t.Context(), r.at, nil, Limit{}))(t)
	data := must(r.source.Read(t.Context(), s))(t)
	defer data.Close()
	if bad := data.Rejected; len(bad) != 1 || bad[0].Place.Offset != "8" || bad[0].Text != "lf" {
		t.Errorf("rejected: %+v", bad)
	}
	if text := must(io.ReadAll(data.files.Objects[0].Stream(t.Context())))(t); string(text) != "id,note\r\n6,after\r\n" {
		t.Errorf("the rows after a continued line are %q", text)
	}
}

// TestTornFilesAreLeft checks that a job with an end neither takes nor awaits what is certainly incomplete.
func TestTornFilesAreLeft(t *testing.T) {
	for name, parts := range map[string][2]string{
		"a.csv":      {"id,y,z\n1,0,0\n", "2,0"},
		"b.csv":      {"id,note\n", "2,\"open"},
		"a.jsonl":    {jsonRows(0, 1), `{"id": 1, `},
		"a.svm":      {"1 3:1\n", "1 3:1 14:"},
		"a.vw":       {"1 | a\n", "-1"},
		"a.jsonl.gz": {"", zipped(jsonRows(0, 50))[:40]},
	} {
		d := newTestDir(t)
		source := d.reader(Config{}).source
		d.append(name, parts[0]+parts[1])
		end := must(source.Latest(t.Context()))(t)
		for _, left := range []int{len(parts[1]), 0} {
			d.now = d.now.Add(quietTorn * 3 / 4)
			if s := must(source.Cut(t.Context(), Position{}, &end, Limit{}))(t); !s.Last || s.Lag.Behind != int64(left) {
				t.Errorf("%s: got %+v, want %d bytes left", name, s, left)
			}
		}
	}
}

func TestIncompleteAndHiddenFiles(t *testing.T) {
	d := newTestDir(t)
	r := d.reader(Config{})
	whole := zipped(jsonRows(0, 5))
	d.append("a.jsonl.gz", whole[:len(whole)-3])
	for _, name := range []string{".b.jsonl", "_temporary/b.jsonl", "b.jsonl.tmp", "b.jsonl._COPYING_", "sub/.b.jsonl"} {
		d.append(name, jsonRows(90, 91))
	}
	d.append("c.jsonl", jsonRow(5))
	wantIDs(t, r.drain(nil), 5, 6)
	d.append("a.jsonl.gz", whole[len(whole)-3:])
	wantIDs(t, r.drain(nil), 0, 5)

	d.check(os.Rename(d.path+"/c.jsonl", d.path+"/done.jsonl"))
	d.append("a.jsonl.gz", "") // touched
	wantIDs(t, r.drain(nil), 0, 0)
	d.check(os.WriteFile(d.path+"/done.jsonl", []byte(jsonRows(6, 9)), 0o644))
	wantError(t, r.cutError(), param.Invalid, "done.jsonl: was rewritten")
}

func TestSparkFileSink(t *testing.T) {
	d := newTestDir(t)
	r := d.reader(Config{})
	entry := func(name string) string { return "\n" + `{"path":"file:///elsewhere/` + name + `","action":"add"}` }
	for id := range 4 {
		d.append(fmt.Sprint("part ", id, ".json"), jsonRows(id, id+1))
	}
	d.append("_spark_metadata/0", "v1"+entry("part%200.json"))
	wantIDs(t, r.drain(nil), 0, 1)
	d.append("_spark_metadata/9.compact", "v1"+entry("part%200.json")+entry("part%201.json"))
	d.append("_spark_metadata/10", "v1"+entry("part%202.json"))
	wantIDs(t, r.drain(nil), 1, 3)
}

func TestPositionOfDirectoryIsBounded(t *testing.T) {
	d := newTestDir(t)
	r := d.reader(Config{})
	r.source.(*directory).keep = 5
	name := func(id int) string { return fmt.Sprint(id, ".jsonl") }
	for id := range 30 {
		d.append(name(id), jsonRows(id, id+1))
		wantIDs(t, r.drain(nil), id, id+1)
	}
	if text := must(json.Marshal(r.at))(t); len(r.at.Offsets) != 5 || len(text) > 600 {
		t.Errorf("position: %s", text)
	}
	long := time.Unix(1e8, 0)
	d.appendAt(name(30), jsonRows(30, 31), long)
	wantIDs(t, r.drain(nil), 30, 31)

	d.check(os.Remove(d.path + "/" + name(3)))
	d.append(name(31), jsonRows(31, 32))
	wantIDs(t, r.drain(nil), 31, 32)

	if runtime.GOOS == "linux" {
		var old oldFiles
		d.check(json.Unmarshal(r.at.State, &old))
		for id := 32; id < 40; id++ {
			d.appendAt(name(id), jsonRows(id, id+1), long)
			for location.StampOf(must(os.Stat(d.path+"/"+name(id)))(t)).Changed <= old.Changed { // the kernel's clock is coarse
				d.appendAt(name(id), "", long)
			}
		}
		r.limit.Rows = 3
		wantIDs(t, r.drain(nil), 32, 40)
	}
	d.append(name(4), jsonRows(50, 51))
	wantError(t, r.cutError(), param.Invalid, "4.jsonl: was modified long after it was read")
	d.appendAt(name(60), jsonRows(60, 61), long)
	wantError(t, r.cutError(), param.Invalid, "it is not known which of them are new")
}

func TestGlobAndPermit(t *testing.T) {
	d := newTestDir(t)
	r := d.reader(Config{Path: "*/a*.csv", Columns: []string{"id", "y"}})
	r.limit.Rows = 1
	d.append("x/a1.csv", "0,1\n1,1\n")
	d.append("x/b1.csv", "9,1\n")
	wantIDs(t, r.drain(nil), 0, 2)

	c := Config{Path: job.Location(d.path)}
	c.Options.Permit = &permit.Policy{Reads: []string{t.TempDir()}}
	_, err := Open(t.Context(), c)
	wantError(t, err, param.Invalid, d.path)
	_, err = Open(t.Context(), Config{Path: job.Location(d.path + "/none")})
	wantError(t, err, param.Invalid, "no such file or directory")
}

// TestHeaderDespiteColumns: each later part of a file needs the file's header, if that has another order than Columns.
func TestHeaderDespiteColumns(t *testing.T) {
	for text, want := range map[string]string{"Y,Id\n0,1\n0,2\n": "Y,Id\n", "1,0\n2,0\n": ""} {
		got, err := (&Config{Columns: []string{"id", "y"}}).headerOf(strings.NewReader(text), int64(len(text)))
		if string(got) != want || err != nil {
			t.Errorf("%q: the header %q, error %v", text, got, err)
		}
	}
}
