package stage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"parley/datashard/connector/store"
	"parley/datashard/format/columnar"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// counted is a store of the numbers from 0, whose parts are runs of them.
type counted struct {
	rows, parts int
	fails       error // of the last part
	version     string
}

func (c *counted) Schema() columnar.Schema {
	return columnar.Schema{Fields: []columnar.Field{{Name: "n", Kind: table.Number, Type: columnar.Int64}, {Name: "text", Kind: table.Text}}}
}
func (c *counted) Snapshot() string { return "now" }
func (c *counted) Version() string  { return c.version }
func (c *counted) Parts() int       { return c.parts }
func (c *counted) Close() error     { return nil }
func (c *counted) Read(_ context.Context, part int, each func(*table.Batch) error) error {
	b := store.NewBuilder(c.Schema().Fields, each)
	for n := c.rows * part / c.parts; n < c.rows*(part+1)/c.parts; n++ {
		b.Number(0, float64(n))
		if n%10 == 0 {
			b.Missing(1)
		} else {
			b.Text(1, fmt.Appendf(nil, "row %d", n))
		}
		if err := b.EndRow(); err != nil {
			return err
		}
	}
	if part == c.parts-1 && c.fails != nil {
		return c.fails
	}
	return b.Flush()
}

func TestManifest(t *testing.T) {
	for _, parts := range []int{1, 3, 40} {
		to := filepath.Join(t.TempDir(), "rows")
		_, err := write(t.Context(), &counted{rows: 20_000, parts: parts}, store.Request{URL: "count://ann:secret@host/all?password=secret"}, to, false, nil)
		if err != nil {
			t.Fatal(err)
		}
		read, err := ReadManifest(to)
		if err != nil || read.Rows != 20_000 || read.Source.Path != "count://host/all" || *read.Snapshot != "now" || len(read.Schema) != 2 {
			t.Errorf("%d parts: %v %+v", parts, err, read)
		}
		if files, _ := filepath.Glob(filepath.Join(to, "part-*.parquet")); len(files) != parts {
			t.Errorf("%d files, want %d", len(files), parts)
		}
	}
}

func TestEmptyDirectoryNeedsNoForce(t *testing.T) {
	to := t.TempDir()
	if _, err := write(t.Context(), &counted{rows: 10, parts: 1}, store.Request{}, to, false, nil); err != nil {
		t.Fatal(err)
	}
	if m, err := ReadManifest(to); err != nil || m.Rows != 10 {
		t.Errorf("%v: %+v", err, m)
	}
}

// TestFindsRowsWithHash: the manifests of releases up to 0.7.0 have a further field.
func TestFindsRowsWithHash(t *testing.T) {
	dir := t.TempDir()
	folder := filepath.Join(dir, "0123456789ab-ABCDEFGH")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	manifest := `{"source": {"path": "postgres://host/db", "table": "t"}, "snapshot": null, "version": "7",
		"schema": [{"name": "n", "type": "int64"}], "rows": 10, "sha256": "` + strings.Repeat("5e", 32) + `"}`
	if err := os.WriteFile(filepath.Join(folder, ManifestFile), []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	if found, m := find(dir, "0123456789ab", "7"); found != folder || m.Rows != 10 {
		t.Errorf("found %q with %+v", found, m)
	}
}

// TestNothingHalfWritten: a store that fails leaves no folder, and what was there stays.
func TestNothingHalfWritten(t *testing.T) {
	dir := t.TempDir()
	to := filepath.Join(dir, "rows")
	broken := &counted{rows: 100, parts: 2, fails: errors.New("the connection was lost")}
	if _, err := write(t.Context(), broken, store.Request{}, to, false, nil); !errors.Is(err, broken.fails) {
		t.Errorf("got %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) != 0 {
		t.Errorf("%v is left", left)
	}
	whole := &counted{rows: 100, parts: 2}
	if _, err := write(t.Context(), whole, store.Request{}, to, false, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := write(t.Context(), whole, store.Request{}, to, false, nil); err == nil || !strings.HasSuffix(err.Error(), "rows: already exists: give another directory, or --force to replace it") {
		t.Errorf("got %v", err)
	}
	if _, err := write(t.Context(), broken, store.Request{}, to, true, nil); !errors.Is(err, broken.fails) {
		t.Errorf("got %v", err)
	}
	if m, err := ReadManifest(to); err != nil || m.Rows != 100 {
		t.Errorf("what was there is gone: %v", err)
	}
	if _, err := write(t.Context(), whole, store.Request{}, to, true, nil); err != nil {
		t.Error(err)
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("%v is left", left)
	}
	if _, err := write(t.Context(), whole, store.Request{}, filepath.Join(to, ManifestFile), true, nil); err == nil || !strings.HasSuffix(err.Error(), "is a file, but the parts need a directory: give another name") {
		t.Errorf("a file: got %v", err)
	}
	mine := filepath.Join(dir, "mine")
	if err := os.MkdirAll(filepath.Join(mine, "letters"), 0o755); err != nil {
		t.Fatal(err)
	}
	if _, err := write(t.Context(), whole, store.Request{}, mine, true, nil); err == nil || !strings.HasSuffix(err.Error(), "mine: is a directory with other files: give a new one") {
		t.Errorf("a folder with other files: got %v", err)
	}
}

// TestEnsure: rows are read again only if the store says that they have changed, or does not know.
func TestEnsure(t *testing.T) {
	dir, x := t.TempDir(), &counted{rows: 10, parts: 1, version: "1"}
	readers["count"] = func(context.Context, store.Request) (store.Table, error) { return x, nil }
	defer delete(readers, "count")
	ensure := func(r store.Request) string {
		t.Helper()
		folder, m, err := Area{Dir: dir, Limit: 1 << 30}.Ensure(t.Context(), r)
		if err != nil || m.Rows != int64(x.rows) {
			t.Fatalf("%v: %+v", err, m)
		}
		return folder
	}
	r := store.Request{URL: "count://host/all", Table: "a"}
	first := ensure(r)
	if again := ensure(r); again != first {
		t.Error("rows that have not changed were read again")
	}
	if other := ensure(store.Request{URL: "count://host/all", Table: "b"}); other == first {
		t.Error("another table has the same folder")
	}
	x.rows, x.version = 11, "2"
	second := ensure(r)
	x.version = ""
	if third := ensure(r); second == first || third == second || third == first {
		t.Errorf("the folders %s, %s and %s should differ", first, second, third)
	}
	var jobs sync.WaitGroup
	for range 8 {
		jobs.Go(func() {
			if _, _, err := (Area{Dir: dir, Limit: 1 << 30}).Ensure(t.Context(), r); err != nil {
				t.Errorf("several jobs at once: %v", err)
			}
		})
	}
	jobs.Wait()
}

func TestRun(t *testing.T) {
	p := Area{Dir: filepath.Join(t.TempDir(), "stage"), Limit: 12}
	var before string
	for range 3 { // of which the limit has room for one
		file, err := p.Run(t.Context(), "echo a,b; echo 1,2 | cat")
		if err != nil {
			t.Fatal(err)
		}
		if text, err := os.ReadFile(file); string(text) != "a,b\n1,2\n" || err != nil {
			t.Errorf("%q, %v", text, err)
		}
		if _, err := os.Stat(before); before != "" && err == nil {
			t.Errorf("%s is still there", before)
		}
		before = file
	}
	_, err := p.Run(t.Context(), "sh -c 'echo secret is wrong >&2; exit 3' --password hidden")
	if err == nil || err.Error() != "exec:sh: exit status 3: secret is wrong" {
		t.Errorf("got %v", err)
	}
	if left, _ := os.ReadDir(p.Dir); len(left) != 1 {
		t.Errorf("%d folders, want 1", len(left))
	}
}

// TestStoresOfJobs: a job may name all stores that can be read, and no others.
func TestStoresOfJobs(t *testing.T) {
	for scheme := range readers {
		if !job.Location(scheme + "://host/x").IsStore() {
			t.Errorf("jobs cannot name %s://", scheme)
		}
	}
	if n := len(job.Stores()); n != len(readers) {
		t.Errorf("jobs can name %d stores, and %d can be read", n, len(readers))
	}
}

// TestSweep: what a killed process has left goes, and what another one writes stays.
func TestSweep(t *testing.T) {
	dir := t.TempDir()
	f, err := NewOutputDir(filepath.Join(dir, "rows"), false, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Drop()
	left := filepath.Join(dir, ".rows-1"+unfinished)
	for _, folder := range []string{left, filepath.Join(dir, ".rows-2024"), filepath.Join(dir, "mine"+unfinished)} {
		if err := os.MkdirAll(filepath.Join(folder, "part"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if got := Sweep(dir); len(got) != 1 || got[0] != filepath.Base(left) {
		t.Errorf("removed %v", got)
	}
	if all, _ := os.ReadDir(dir); len(all) != 3 {
		t.Errorf("%v is there", all)
	}
}

// write writes a table to a new directory.
func write(ctx context.Context, t store.Table, r store.Request, to string, force bool, tell Progress) (*Manifest, error) {
	f, err := NewOutputDir(to, force, 0o600)
	if err != nil {
		return nil, err
	}
	defer f.Drop()
	return fill(ctx, t, r, f, tell)
}
