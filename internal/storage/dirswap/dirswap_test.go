package dirswap

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
)

// fill creates a directory with one file of the given name.
func fill(t *testing.T, dir, file string) {
	t.Helper()
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, file), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
}

// wantOnly checks that dir has only this file, and its parent only dir.
func wantOnly(t *testing.T, dir, file string) {
	t.Helper()
	if files, _ := os.ReadDir(dir); len(files) != 1 || files[0].Name() != file {
		t.Errorf("the directory has %v, want %s", files, file)
	}
	if all, _ := os.ReadDir(filepath.Dir(dir)); len(all) != 1 {
		t.Errorf("its parent has %v", all)
	}
}

func TestReplace(t *testing.T) {
	for name, exchange := range map[string]func(a, b string) error{
		"this file system": exchange,
		"without exchange": func(_, _ string) error { return errors.ErrUnsupported },
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "dir")
			next := dir + ".new"
			for _, file := range []string{"first", "second"} {
				fill(t, next, file)
				if err := replace(next, dir, dir+".old", exchange); err != nil {
					t.Fatal(err)
				}
				wantOnly(t, dir, file)
			}
			if err := replace(next, dir, dir+".old", exchange); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("without a new directory: got %v", err)
			}
			wantOnly(t, dir, "second")
		})
	}
}

// TestLeftoverOfCrash: an earlier process has died before it could delete the old directory.
func TestLeftoverOfCrash(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dir")
	fill(t, dir+".old", "first")
	fill(t, dir, "second")
	fill(t, dir+".new", "third")
	if err := replace(dir+".new", dir, dir+".old", func(_, _ string) error { return errors.ErrUnsupported }); err != nil {
		t.Fatal(err)
	}
	wantOnly(t, dir, "third")
}

func TestDirectoryIsNeverMissing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dir")
	fill(t, dir, "file")
	if errors.Is(exchange(dir, t.TempDir()), errors.ErrUnsupported) {
		t.Skip("this file system cannot exchange names")
	}
	var done atomic.Bool
	var reader sync.WaitGroup
	defer reader.Wait()
	defer done.Store(true)
	reader.Go(func() {
		for !done.Load() {
			if _, err := os.Stat(dir); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for range 50 {
		fill(t, dir+".new", "file")
		if err := Replace(dir+".new", dir, dir+".old"); err != nil {
			t.Fatal(err)
		}
	}
}
