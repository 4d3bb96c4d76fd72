package stage

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/datashard/connector/store"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/datafile"
)

// bucket is an object store in a folder, of which writes of some names fail.
type bucket struct {
	checkpoint.Store
	broken *string
}

func (b bucket) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	if *b.broken != "" && strings.HasSuffix(name, *b.broken) {
		return errors.New("the store is gone")
	}
	return b.Store.Write(ctx, name, write)
}

// newBucket returns what opens URLs below s3://bucket, the folder that has them, and the end of the
// names that cannot be written.
func newBucket(t *testing.T) (open func(string) (checkpoint.Store, error), dir string, broken *string) {
	dir, broken = t.TempDir(), new(string)
	return func(url string) (checkpoint.Store, error) {
		return bucket{checkpoint.Folder(filepath.Join(dir, strings.TrimPrefix(url, "s3://bucket"))), broken}, nil
	}, dir, broken
}

func namesIn(t *testing.T, s checkpoint.Store) []string {
	t.Helper()
	names, err := s.List(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestRemoteFolder(t *testing.T) {
	open, _, broken := newBucket(t)
	to, _ := open("s3://bucket/rows")
	x := &counted{rows: 100, parts: 2}
	write := func(force bool) error {
		f, err := NewRemoteOutputDir(t.Context(), to, "s3://bucket/rows", t.TempDir(), force)
		if err != nil {
			return err
		}
		defer f.Drop()
		_, err = fill(t.Context(), x, store.Request{}, f, nil)
		return err
	}
	*broken = ManifestFile
	if err := write(false); err == nil || len(namesIn(t, to)) != 0 {
		t.Errorf("%v, and %v is left", err, namesIn(t, to))
	}
	*broken = ""
	whole := []string{ManifestFile, "part-00000.parquet", "part-00001.parquet"}
	if err := write(false); err != nil || !slices.Equal(namesIn(t, to), whole) {
		t.Errorf("%v, %v", err, namesIn(t, to))
	}
	if err := write(false); err == nil || !strings.HasSuffix(err.Error(), "s3://bucket/rows/: already exists: give another directory, or --force to replace it") {
		t.Error(err)
	}
	x.parts = 1
	if err := write(true); err != nil || !slices.Equal(namesIn(t, to), whole[:2]) {
		t.Errorf("%v, %v", err, namesIn(t, to))
	}
	// A process was killed in the middle.
	if err := errors.Join(to.Remove(t.Context(), ManifestFile), writeJSON(t.Context(), to, datafile.Unfinished, 1)); err != nil {
		t.Fatal(err)
	}
	if err := write(false); err != nil || !slices.Equal(namesIn(t, to), whole[:2]) {
		t.Errorf("%v, %v", err, namesIn(t, to))
	}
	if err := writeJSON(t.Context(), to, "letter.txt", "dear"); err != nil {
		t.Fatal(err)
	}
	if err := write(true); err == nil || !strings.Contains(err.Error(), "contains other files, such as letter.txt") {
		t.Error(err)
	}
}

func TestRemotePlace(t *testing.T) {
	open, dir, broken := newBucket(t)
	x := &counted{rows: 10, parts: 1, version: "1"}
	readers["count"] = func(context.Context, store.Request) (store.Table, error) { return x, nil }
	defer delete(readers, "count")
	p := Area{Dir: "s3://bucket/stage", Limit: 1 << 30, Open: open, Temp: t.TempDir()}
	ensure := func(table string) string {
		t.Helper()
		url, m, err := p.Ensure(t.Context(), store.Request{URL: "count://host/all", Table: table})
		if err != nil || m.Rows != int64(x.rows) || !strings.HasPrefix(url, "s3://bucket/stage/") || !strings.HasSuffix(url, "/") {
			t.Fatalf("%s, %v: %+v", url, err, m)
		}
		return url
	}
	isThere := func(url string) bool {
		_, err := os.Stat(filepath.Join(dir, strings.TrimPrefix(url, "s3://bucket"), ManifestFile))
		return err == nil
	}
	first, second := ensure("a"), ensure("b")
	if again := ensure("a"); again != first || second == first {
		t.Errorf("%s, %s, %s", first, second, again)
	}
	all, _ := open(p.Dir)
	for folder, begun := range map[string]time.Time{"dead/": time.Now().Add(-2 * abandonedAfter), "young/": time.Now()} {
		if err := errors.Join(writeJSON(t.Context(), all, folder+datafile.Unfinished, usageRecord{Used: begun}), writeJSON(t.Context(), all, folder+"part-00000.parquet", 1)); err != nil {
			t.Fatal(err)
		}
	}
	x.version, p.Limit = "2", 1
	third := ensure("c")
	if isThere(first) || isThere(second) || !isThere(third) {
		t.Error("the limit does not hold, or what was asked for last is gone")
	}
	if names := namesIn(t, all); slices.Contains(names, "dead/part-00000.parquet") || !slices.Contains(names, "young/part-00000.parquet") {
		t.Errorf("%v", names)
	}
	*broken = ".parquet"
	if _, _, err := p.Ensure(t.Context(), store.Request{URL: "count://host/all", Table: "d"}); err == nil {
		t.Error("a store that fails is not told")
	}
	*broken = ""
	file, err := p.Run(t.Context(), "echo a,b; echo 1,2")
	if err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(filepath.Join(dir, strings.TrimPrefix(file, "s3://bucket"))); string(text) != "a,b\n1,2\n" || err != nil || isThere(third) {
		t.Errorf("%s: %q, %v", file, text, err)
	}
	if left, _ := os.ReadDir(p.Temp); len(left) != 0 {
		t.Errorf("%v is left", left)
	}
}
