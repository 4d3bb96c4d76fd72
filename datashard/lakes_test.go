package datashard

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/connector/objectstore"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// lakes are the tables that testdata/lakes/generate.py has made.
const lakes = "testdata/lakes"

// lakeCells returns the columns of a dataset, and its rows in the order of their first cells. A
// cell that is missing is nil.
func lakeCells(t *testing.T, d *Scanner) (columns []string, rows [][]*string) {
	t.Helper()
	manifestOf(t, d)
	want := make([]int, len(d.Schema().Columns()))
	for i := range want {
		want[i] = i
	}
	if err := d.last.Cells(t.Context(), want, func(b *table.Batch, _ int64) error {
		for row := range b.Rows {
			cells := make([]*string, len(want))
			for i := range b.Columns {
				if !b.Columns[i].IsMissing(row) {
					text := string(b.Columns[i].AppendText(nil, row))
					cells[i] = &text
				}
			}
			rows = append(rows, cells)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(rows, func(a, b []*string) int {
		first, _ := strconv.Atoi(*a[0])
		second, _ := strconv.Atoi(*b[0])
		return first - second
	})
	return d.Schema().Columns(), rows
}

// read is what Spark reads from a version of a table.
type sparkRead struct {
	Columns []string
	Rows    [][]*string
}

// expected returns what Spark reads from a table, by the version; "" is the newest one.
func expected(t *testing.T, name string) (all map[string]sparkRead) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(lakes, name, "expected.json"))
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// compareLake holds a version of a table against what Spark reads.
func compareLake(t *testing.T, path, version string, remote objectstore.Remote, want sparkRead) {
	t.Helper()
	source := Source{Path: job.Location(path), Version: job.TableVersion(version), Fitted: &FittedInput{}}
	columns, rows := lakeCells(t, openAs(t, source, Options{Remote: remote}))
	if diff := cmp.Diff(want, sparkRead{columns, rows}); diff != "" {
		t.Errorf("%s, version %q: -Spark +Parley\n%s", path, version, diff)
	}
}

func tablesOf(t *testing.T) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(lakes)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	if len(names) != 4 {
		t.Fatalf("the tables are %s", names)
	}
	return names
}

// TestLakes reads tables of Spark from a disk and behind URLs.
func TestLakes(t *testing.T) {
	for _, name := range tablesOf(t) {
		for version, want := range expected(t, name) {
			compareLake(t, filepath.Join(lakes, name, "data"), version, nil, want)
			compareLake(t, "s3://bucket/"+name+"/data", version, bucket(lakes), want)
			compareLake(t, "s3://bucket/"+name+"/data/", version, bucket(lakes), want)
			compareLake(t, "gs://bucket/"+name+"/data", version, bucket(lakes), want)
		}
	}
}

// bucket is a folder as a bucket of S3, or of another store.
type bucket string

func (b bucket) List(_ context.Context, url string) (found []objectstore.Object, err error) {
	root, key, _ := strings.Cut(url, "://bucket/")
	path := filepath.Join(string(b), key)
	if !strings.HasSuffix(url, "/") {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			return []objectstore.Object{&storedObject{url: url, path: path, size: info.Size()}}, nil
		}
		return nil, fmt.Errorf("%s: %w", url, fs.ErrNotExist)
	}
	err = filepath.WalkDir(path, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		below, _ := filepath.Rel(string(b), path)
		found = append(found, &storedObject{url: root + "://bucket/" + below, path: path, size: info.Size()})
		return err
	})
	return found, err
}

// storedObject is a file as an object.
type storedObject struct {
	url, path string
	size      int64
}

func (o *storedObject) Name() string { return o.url }

func (o *storedObject) Size() int64 { return o.size }

func (o *storedObject) Sequential() bool { return false }

func (o *storedObject) Close() error { return nil }

func (o *storedObject) ReadAt(p []byte, off int64) (int, error) {
	f, err := os.Open(o.path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	return f.ReadAt(p, off)
}

func (o *storedObject) Stream(context.Context) io.ReadCloser {
	f, err := os.Open(o.path)
	if err != nil {
		panic(err)
	}
	return f
}

// copied returns a copy of a table that can be changed.
func copied(t *testing.T, name string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "a table")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(lakes, name, "data"))); err != nil {
		t.Fatal(err)
	}
	return dir
}

// remove removes the files that match a pattern, of which there must be some.
func removeAll(t *testing.T, dir, pattern string) {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) == 0 {
		t.Fatalf("%s: %v", pattern, err)
	}
	for _, path := range found {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

// TestLakeWithoutOldCommits reads a table whose first commits were cleaned up, so that the
// checkpoint counts.
func TestLakeWithoutOldCommits(t *testing.T) {
	dir := copied(t, "delta-name")
	removeAll(t, dir, "_delta_log/0000000000000000000[0-7].json")
	compareLake(t, dir, "", nil, expected(t, "delta-name")[""])
	removeAll(t, dir, "_delta_log/_sidecars/*")
	refused(t, Source{Path: job.Location(dir)}, "lacks its file _delta_log/_sidecars/")
}

// refused opens a source that cannot be read.
func refused(t *testing.T, source Source, want string) {
	t.Helper()
	d, err := Open(t.Context(), source, Options{Remote: bucket(lakes)})
	if err == nil {
		d.Close()
	}
	if err == nil || !strings.Contains(err.Error(), want) || param.KindOf(err) == param.Unknown {
		t.Errorf("%s: %v; want %s", source.Path, err, want)
	}
}

// TestDamagedLakes removes files that tables need.
func TestDamagedLakes(t *testing.T) {
	for _, c := range []struct{ table, gone, want string }{
		{"delta-name", "*/part-*.parquet", "of this version of the table is missing: choose a newer version if the table was cleaned up"},
		{"delta-name", "deletion_vector_*.bin", "of this version of the table is missing"},
		{"iceberg-vectors", "data/*.puffin", "of this version of the table is missing"},
		{"iceberg-positions", "data/equality.parquet", "the file data/equality.parquet of this version of the table is missing"},
		{"iceberg-positions", "metadata/snap-*.avro", "the file metadata/snap-"},
		{"iceberg-positions", "metadata/v*.metadata.json", "metadata/version-hint.text names version"},
	} {
		dir := copied(t, c.table)
		removeAll(t, dir, c.gone)
		refused(t, Source{Path: job.Location(dir)}, c.want)
	}
}

// TestPartsOfLakes refuses files of a table, which may have deleted rows.
func TestPartsOfLakes(t *testing.T) {
	table := filepath.Join(lakes, "iceberg-positions/data")
	for _, path := range []string{table + "/data", table + "/data/*.parquet", "s3://bucket/iceberg-positions/data/data/", "s3://bucket/iceberg-positions/data/data/*.parquet"} {
		refused(t, Source{Path: job.Location(path)}, "belongs to a table in the Iceberg format")
	}
	refused(t, Source{Path: "lakes_test.go", Format: "csv", Version: "1"}, "is not a Delta or Iceberg table, so it has no versions")
	refused(t, Source{Path: job.Location(table), AsOf: "2001-01-01"}, "has no snapshot from 2001-01-01T00:00:00Z or before")
	refused(t, Source{Path: job.Location(table), Version: "1"}, "has no snapshot 1: the snapshots are")
	refused(t, Source{Path: job.Location(table), Version: "test"}, "has no branch or tag test: it has main")
	refused(t, Source{Path: lakes + "/delta-id/data", Version: "test"}, "the versions of a Delta table have numbers, not names such as test")
}

// TestSelect reads some of the columns, in the order of the data.
func TestSelect(t *testing.T) {
	dir := folder(t, "x.csv", "a,b,c\n1,2,3\n", "x.jsonl", `{"a": 1, "b": 2, "c": 3}`+"\n", "k=7/x.csv", "a,b\n1,2\n")
	for path, names := range map[string][]string{dir + "/x.csv": {"a", "c"}, dir + "/x.jsonl": {"a", "c"}, dir + "/k*/*": {"a", "k"}, lakes + "/delta-id/data": {"id", "city"}} {
		selected := slices.Clone(names)
		slices.Reverse(selected)
		columns, rows := lakeCells(t, openAs(t, Source{Path: job.Location(path), Select: selected, Fitted: &FittedInput{}}, Options{}))
		if !slices.Equal(columns, names) || *rows[0][0] != "1" && *rows[0][0] != "0" {
			t.Errorf("%s: %s", path, columns)
		}
		refused(t, Source{Path: job.Location(path), Select: []string{"a", "nix"}}, `the selected column "`)
	}
	_, rows := lakeCells(t, openAs(t, Source{Path: lakes + "/delta-id/data", Select: []string{"tags"},
		Fitted: &FittedInput{}}, Options{}))
	if !strings.HasSuffix(*rows[0][0], "|") {
		t.Errorf("the first list of tags is %q", *rows[0][0])
	}
	refused(t, Source{Path: job.Location(dir + "/x.csv"), Select: []string{"a"}, Spec: fitting.Spec{Label: &job.Label{Column: "b"}}}, `"b"`)
}

// TestWhere compares every column of the tables with every value that it has. The rows must be
// those that meet the condition, though files without any are not opened.
func TestWhere(t *testing.T) {
	signs := map[string]func(order int) bool{"=": func(o int) bool { return o == 0 }, ">": func(o int) bool { return o > 0 }, "<=": func(o int) bool { return o <= 0 }}
	for _, name := range tablesOf(t) {
		path := filepath.Join(lakes, name, "data")
		all := openAs(t, Source{Path: job.Location(path), Fitted: &FittedInput{}}, Options{})
		columns, rows := lakeCells(t, all)
		fewer := 0
		for i, column := range columns {
			tried := map[string]bool{}
			for _, row := range rows {
				if row[i] == nil || tried[*row[i]] {
					continue
				}
				tried[*row[i]] = true
				literal := "'" + *row[i] + "'"
				switch kind := all.schema.unpacked.Types[column]; {
				case kind == "date":
					literal = literal[:len("'2024-01-31")] + "'"
				case strings.HasSuffix(kind, "int32"), strings.HasSuffix(kind, "int64"), kind == "float", kind == "double", strings.HasPrefix(kind, "decimal"):
					literal = *row[i]
				}
				for sign, holds := range signs {
					var want [][]*string
					for _, other := range rows {
						if other[i] != nil && holds(compareCells(*other[i], *row[i])) {
							want = append(want, other)
						}
					}
					where := fmt.Sprintf("`%s` %s %s", column, sign, literal)
					d := openAs(t, Source{Path: job.Location(path), Where: where, Fitted: &FittedInput{}}, Options{})
					if len(d.listing.files) < len(all.listing.files) {
						fewer++
					}
					var got [][]*string
					if len(want) > 0 {
						_, got = lakeCells(t, d)
					}
					if diff := cmp.Diff(want, got); diff != "" {
						t.Errorf("%s, %s: %s", name, where, diff)
					}
				}
			}
		}
		if fewer == 0 && len(all.listing.files) > 1 {
			t.Errorf("%s: all files are always opened", name)
		}
		refused(t, Source{Path: job.Location(path), Where: "nix = 1"}, path+`: where: character 1, "nix = 1": there is no such column`)
	}
	refused(t, Source{Path: "lakes_test.go", Format: "csv", Where: "a ="}, "where: character 4, the end: expected a number")
}

// compareCells compares numbers as such, and other cells as texts.
func compareCells(a, b string) int {
	first, err := strconv.ParseFloat(a, 64)
	second, otherErr := strconv.ParseFloat(b, 64)
	if err == nil && otherErr == nil {
		return int(math.Copysign(1, first-second)) * min(1, int(math.Ceil(math.Abs(first-second))))
	}
	return strings.Compare(a, b)
}
