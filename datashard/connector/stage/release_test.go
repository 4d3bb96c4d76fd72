package stage

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"parley/datashard/connector/store"
	"parley/internal/process/panics"
)

// fillArea stages a command, a table without versions and one with a version, and returns the directory of the last.
func fillArea(t *testing.T, p Area) (reusable string) {
	p.Limit = 1 << 30
	defer delete(readers, "count")
	panics.Must(p.Run(t.Context(), "echo a"))
	for _, version := range []string{"", "1"} {
		readers["count"] = func(context.Context, store.Request) (store.Table, error) {
			return &counted{rows: 10, parts: 1, version: version}, nil
		}
		folder, _, err := p.Ensure(t.Context(), store.Request{URL: "count://host/all"})
		if err != nil {
			t.Fatal(err)
		}
		reusable = path.Base(folder)
	}
	return reusable
}

func TestReleaseKeepsWhatCanBeReused(t *testing.T) {
	open, bucket, _ := newBucket(t)
	disk := t.TempDir()
	for dir, p := range map[string]Area{disk: {Dir: disk}, bucket: {Dir: "s3://bucket", Open: open, Temp: t.TempDir()}} {
		mine := filepath.Join(dir, "exec-summary")
		if err := os.CopyFS(mine, fstest.MapFS{"rows": {}}); err != nil {
			t.Fatal(err)
		}
		reusable := fillArea(t, p)
		before := p.Folders(t.Context())
		p.Release(t.Context(), before...)
		if after := p.Folders(t.Context()); len(before) != 3 || !slices.Equal(after, []string{reusable}) {
			t.Errorf("%s: %v are left of %v", p.Dir, after, before)
		}
		if _, err := os.Stat(mine); err != nil {
			t.Error(err)
		}
	}
}

func TestStagedRowsArePrivate(t *testing.T) {
	for areaMode, want := range map[fs.FileMode]fs.FileMode{0o755: 0o700, 0o777: 0o700, fs.ModeSetgid | 0o770: 0o750} {
		dir := t.TempDir()
		if err := os.Chmod(dir, areaMode); err != nil {
			t.Fatal(err)
		}
		fillArea(t, Area{Dir: dir})
		for _, file := range panics.Must(filepath.Glob(dir + "/*/*")) {
			own, parent := panics.Must(os.Stat(file)).Mode(), panics.Must(os.Stat(filepath.Dir(file))).Mode()
			if own&^want != 0 || parent.Perm() != want {
				t.Errorf("in an area with %v, %s has %v, and its directory %v", areaMode, file, own, parent)
			}
		}
	}
}
