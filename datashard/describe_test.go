package datashard

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/zeebo/xxh3"

	"parley/datashard/format/libsvm"
	"parley/datashard/rawfile"
	"parley/datashard/rowcache"
	"parley/datashard/rowhash"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// layouts are ways to store the same rows.
func layouts(text string) map[string][]string {
	lines := strings.SplitAfter(text, "\n")
	third := len(lines) / 3
	a, b, c := strings.Join(lines[:third], ""), strings.Join(lines[third:2*third], ""), strings.Join(lines[2*third:], "")
	return map[string][]string{
		"one file":         {"x.svm", text},
		"no newline":       {"x.svm", strings.TrimSuffix(text, "\n")},
		"crlf":             {"x.svm", strings.ReplaceAll(text, "\n", "\r\n")},
		"byte order mark":  {"x.svm", "\xEF\xBB\xBF" + text},
		"three files":      {"1.svm", a, "2.svm", strings.TrimSuffix(b, "\n"), "3.svm", c, "_EMPTY", "", ".hidden", "junk"},
		"gzip":             {"x.svm.gz", gzipped(text)},
		"gzip, two parts":  {"x.svm.gz", gzipped(a+b) + gzipped(c)},
		"zstd":             {"x.svm.zst", zstdded(text)},
		"zstd, no newline": {"x.svm.zst", zstdded(strings.TrimSuffix(text, "\n"))},
		"mixed":            {"1.svm.GZ", gzipped(a), "2.svm.zst", zstdded("# comment\n\n" + b), "3.svm", "\n" + c + "\n# end"},
	}
}

// TestLayoutsAgree checks that neither files nor compression nor chunks nor
// memory make a difference to the rows, and that the shards hold them all.
func TestLayoutsAgree(t *testing.T) {
	text := generate(200, 7)
	want := rowsOfText(text)
	for name, files := range layouts(text) {
		dir := write(t, files...)
		for _, chunk := range []int64{77, rawfile.DefaultLimits.Chunk} {
			for _, options := range []Options{{}, {MemoryLimit: 1000, CacheBytes: -1, TempDir: t.TempDir()}} {
				d := open(t, dir, options)
				d.listing.sizes.Chunk = chunk
				m := manifestOf(t, d)
				if m.SHA256 != hashOf(text) || m.Rows != 200 || m.Nonzeros != int64(len(want.Columns)) {
					t.Fatalf("%s: %d rows, %d nonzeros, SHA-256 %s", name, m.Rows, m.Nonzeros, m.SHA256)
				}
				checkShards(t, m)
				checkRows(t, want, loadAll(t, d))
				d.last.memoryCache = rowcache.New(-1) // parse again
				checkRows(t, want, loadAll(t, d))
			}
		}
	}
}

// rowsOfText parses libsvm text at once.
func rowsOfText(text string) *batch.CSR {
	rows := &batch.CSR{}
	p := libsvm.Parser{Base: libsvm.OneBased}
	var bad table.BadRows
	p.Parse(rows, nil, &bad, []byte(text))
	return rows
}

// hashOf is the hash of a dataset that has these rows, a line each, as docs/formats/data.md specifies it.
func hashOf(text string) string {
	sum, rows := new(big.Int), uint64(0)
	for line := range strings.Lines(text) {
		sum.Mul(sum, big.NewInt(0x1E3779B97F4A7C15)).Add(sum, new(big.Int).SetUint64(xxh3.HashString(line))).Mod(sum, big.NewInt(1<<61-1))
		rows++
	}
	return fmt.Sprintf("%x", sha256.Sum256(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, rows), sum.Uint64())))
}

// checkRows compares the shards, one behind the other, with all rows.
func checkRows(t *testing.T, want *batch.CSR, shards []*batch.CSR) {
	t.Helper()
	got := &batch.CSR{Offsets: []uint32{0}}
	for _, s := range shards {
		if s.FirstRow != int64(got.Rows()) {
			t.Fatalf("a shard begins at row %d, want %d", s.FirstRow, got.Rows())
		}
		got = appendRows(got, s)
	}
	if !reflect.DeepEqual(want, got) { // much faster than cmp.Diff
		t.Fatalf("(-want +got)\n%s", cmp.Diff(want, got))
	}
}

// dataOf returns the text of a file that is one split.
func dataOf(d *Scanner, file int) *rawfile.File {
	return d.splits.state(plan.SplitID{File: file, Parts: 1}).opened.Data
}

// checkShards checks the shards' sizes.
func checkShards(t *testing.T, m *plan.Manifest) {
	t.Helper()
	row := int64(0)
	for i, s := range m.Shards {
		if int(s.ID) != i || s.FirstRow != row || s.Rows != min(plan.ShardRows(m.Rows), m.Rows-row) {
			t.Fatalf("shard %d: %+v", i, s)
		}
		row += s.Rows
	}
	if row != m.Rows {
		t.Fatalf("the shards have %d rows of %d", row, m.Rows)
	}
}

// TestSameOnAnyCores describes a dataset with one and several threads.
func TestSameOnAnyCores(t *testing.T) {
	dir := write(t, layouts(generate(3000, 9))["mixed"]...)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	var first *plan.Manifest
	for _, cores := range []int{1, 2, 12} { // the last has several for each decompressed file
		runtime.GOMAXPROCS(cores)
		d := open(t, dir, Options{MemoryLimit: 1000, TempDir: t.TempDir()})
		d.listing.sizes.Chunk = 1000
		m := manifestOf(t, d)
		if first == nil {
			first = m
		}
		if diff := cmp.Diff(first, m); diff != "" {
			t.Fatalf("%d cores: (-one +now)\n%s", cores, diff)
		}
	}
}

// TestManifestOfAwkwardText has a byte order mark, comments, empty lines and no final newline.
func TestManifestOfAwkwardText(t *testing.T) {
	dir := write(t, "a", "\xEF\xBB\xBF# head\r\n2 3:1 7:2\r\n\r\n-1\n", "b", "0 1:1 # x\n-0 2:2\n2 5:1")
	want := &plan.Manifest{
		Rows: 5, Columns: 7, Nonzeros: 5,
		SHA256: "", // below
		Labels: []plan.Label{{Value: -1, Rows: 1, File: 0, Line: 4}, {Value: 0, Rows: 2, File: 1, Line: 1}, {Value: 2, Rows: 2, File: 0, Line: 2}},
		Least:  &plan.Label{Value: -1, File: 0, Line: 4}, Largest: &plan.FeatureValue{Value: 2, Column: 6, Line: 2},
		Files:  []plan.File{{Path: filepath.Join(dir, "a"), Bytes: 27, Rows: 2}, {Path: filepath.Join(dir, "b"), Bytes: 22, Rows: 3}},
		Shards: []plan.Shard{{Rows: 5}},
	}
	want.Sparse, want.SHA256 = true, hashOf("2 3:1 7:2\n-1\n0 1:1 # x\n-0 2:2\n2 5:1\n")
	for _, chunk := range []int64{1, 5, rawfile.DefaultLimits.Chunk} {
		d := open(t, dir, Options{})
		d.listing.sizes.Chunk = chunk
		got := manifestOf(t, d)
		if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(plan.Manifest{}, "Splits", "Headers"), cmpopts.IgnoreFields(plan.File{}, "Stored", "RowSum")); diff != "" {
			t.Errorf("chunks of %d bytes: (-want +got)\n%s", chunk, diff)
		}
		if second := (rowhash.Hash{Sum: got.Files[1].RowSum}); second.Hex(3) != hashOf("0 1:1 # x\n-0 2:2\n2 5:1\n") {
			t.Errorf("chunks of %d bytes: the second file has the hash of other rows", chunk)
		}
	}
}

func TestIndexBase(t *testing.T) {
	for _, c := range []struct {
		text    string
		as      func(*Scanner) (*plan.Manifest, error)
		zero    bool
		columns int64
		first   uint32
	}{
		{"1 1:1 5:1\n", func(d *Scanner) (*plan.Manifest, error) { return described(d.Describe(t.Context())) }, false, 5, 0},
		{"1 1:1 5:1\n1 0:1\n", func(d *Scanner) (*plan.Manifest, error) { return described(d.Describe(t.Context())) }, true, 6, 1},
		{"1 1:1 5:1\n", func(d *Scanner) (*plan.Manifest, error) {
			return described(d.DescribeAs(t.Context(), &plan.Manifest{ZeroBased: true}))
		}, true, 6, 1},
		{"1 1:1 5:1\n", func(d *Scanner) (*plan.Manifest, error) {
			return described(d.DescribeAs(t.Context(), &plan.Manifest{}))
		}, false, 5, 0},
		{"1 4294967294:1\n", func(d *Scanner) (*plan.Manifest, error) {
			return described(d.DescribeAs(t.Context(), &plan.Manifest{ZeroBased: true}))
		}, true, plan.MaxColumns, plan.MaxColumns - 1},
	} {
		d := open(t, write(t, "x", c.text), Options{})
		m, err := c.as(d)
		if err != nil || m.ZeroBased != c.zero || m.Columns != c.columns {
			t.Fatalf("%q: %+v, %v", c.text, m, err)
		}
		for range 2 { // as described, as parsed again
			if got := loadAll(t, d)[0].Columns[0]; got != c.first {
				t.Errorf("%q: the first column is %d, want %d", c.text, got, c.first)
			}
			d.last.memoryCache = rowcache.New(-1)
		}
	}
}

// firstOf returns the first field of each line.
func firstOf(lines []string) (fields []string) {
	for _, line := range lines {
		field, _, _ := strings.Cut(line, " ")
		fields = append(fields, field)
	}
	return fields
}

func TestManyLabels(t *testing.T) {
	for _, n := range []int{param.FewLabels, param.FewLabels + 1} {
		var b strings.Builder
		for i := range 3 * n {
			fmt.Fprintf(&b, "%d.5 1:1\n", (i*7+1)%n)
		}
		first := slices.Index(firstOf(strings.Split(b.String(), "\n")), "0.5")
		for _, chunk := range []int64{30, rawfile.DefaultLimits.Chunk} {
			d := open(t, write(t, "x", b.String()), Options{})
			d.listing.sizes.Chunk = chunk
			m := manifestOf(t, d)
			if m.MoreLabels != (n > param.FewLabels) || !m.MoreLabels && len(m.Labels) != n || m.MoreLabels && len(m.Labels) != 0 {
				t.Errorf("%d labels: %t, %d listed", n, m.MoreLabels, len(m.Labels))
			}
			if diff := cmp.Diff(&plan.Label{Value: 0.5, Line: int64(first + 1)}, m.Least); diff != "" {
				t.Errorf("%d labels, chunks of %d: %s", n, chunk, diff)
			}
			d = open(t, write(t, "x", strings.ReplaceAll(b.String(), ".5", "")), Options{})
			d.listing.sizes.Chunk = chunk
			if m := manifestOf(t, d); m.MoreLabels || len(m.Labels) != n || m.Labels[n-1].Value != float32(n-1) || m.Labels[n-1].Rows != 3 {
				t.Errorf("%d whole numbers: %t, %d listed", n, m.MoreLabels, len(m.Labels))
			}
		}
	}
}

// TestMarks has so many rows that shards begin between marks.
func TestMarks(t *testing.T) {
	const rows = 400_000
	d := open(t, write(t, "a", strings.Repeat("1\n", rows-9), "b", strings.Repeat("2\n", 9)), Options{CacheBytes: -1})
	m := manifestOf(t, d)
	last := m.Shards[len(m.Shards)-1]
	if got := last.FirstRow + last.Rows; got != rows || plan.ShardRows(rows) != 256 {
		t.Fatalf("%d rows in shards", got)
	}
	loadAll(t, d) // checks the CRCs
}

func TestBzip2AndSpool(t *testing.T) {
	temp := t.TempDir()
	d := open(t, filepath.Join(write(t, "x.bz2", twoRows), "x.bz2"), Options{MemoryLimit: -1, TempDir: temp})
	if dataOf(d, 0).At == nil {
		t.Error("kept in memory beyond the limit")
	}
	if m := manifestOf(t, d); m.Rows != 2 || m.Columns != 3 {
		t.Errorf("%+v", m)
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	_, err := Open(context.Background(), Source{Path: job.Location(d.listing.files[0].Path)}, Options{MemoryLimit: -1, TempDir: filepath.Join(temp, "gone")})
	if err == nil || !strings.HasPrefix(err.Error(), d.listing.files[0].Path+": decompress into a temporary file: open ") {
		t.Errorf("no place for temporary files: %v", err)
	}
}
