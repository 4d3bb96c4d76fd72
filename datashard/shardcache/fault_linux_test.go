package shardcache

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/storage/diskspace"
)

// disk mounts a file system of so many bytes for the duration of the test.
func disk(t *testing.T, bytes string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+bytes); err != nil {
		t.Skipf("mounting a small file system: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// filesIn returns the files below a folder.
func filesIn(t *testing.T, dir string) (files []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files = append(files, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestLeavesRoomOnTheDisk(t *testing.T) {
	c := open(t, disk(t, "16448k"), plenty)      // 64 KiB more than the reserve
	rows := generate(1, 0, 500, 5, false, false) // about 24 KB
	for i := range uint64(6) {
		put(t, c, key("a"), i, rows)
	}
	stats(t, c, Stats{Written: 2, Declined: 4, Bytes: 2 * fileSize(rows)})
}

// TestFullDisk: a cache that runs into a quota, which it cannot measure, shrinks and stays small.
func TestFullDisk(t *testing.T) {
	dir := disk(t, "64k")
	c := open(t, dir, plenty)
	c.disk = func(string) (diskspace.Usage, error) { return diskspace.Usage{}, errors.ErrUnsupported }
	rows := generate(1, 0, 500, 5, false, false)
	put(t, c, key("a"), 0, rows)
	put(t, c, key("a"), 1, rows)
	err := c.Put(key("a"), 2, rows)
	if !errors.Is(err, syscall.ENOSPC) || !strings.HasPrefix(err.Error(), "cache data shard ") {
		t.Errorf("error %v", err)
	}
	put(t, c, key("a"), 3, rows)
	stats(t, c, Stats{Written: 2, Declined: 1, Evicted: 1, Bytes: fileSize(rows)})
	if files := filesIn(t, dir); len(files) != 1 {
		t.Errorf("files: %v", files)
	}
}

func TestReadOnly(t *testing.T) {
	dir := disk(t, "20m")
	c := open(t, dir, plenty)
	rows := generate(1, 0, 50, 5, false, false)
	put(t, c, key("a"), 0, rows)
	put(t, c, key("a"), 1, rows)
	replant(t, c.path(key("a"), 1), []byte("damaged"))
	if err := syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""); err != nil {
		t.Skipf("mounting read-only: %v", err)
	}
	want(t, c, key("a"), 0, rows)
	if got, err := c.Get(key("a"), 1, 0, 50, new(batch.RowBuffer)); got != nil || !errors.Is(err, syscall.EROFS) {
		t.Errorf("a damaged file: %v, %v", got, err)
	}
	if err := c.Put(key("a"), 2, rows); !errors.Is(err, syscall.EROFS) {
		t.Errorf("put: %v", err)
	}
	_, err := Open(dir, plenty, newClock().now)
	if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), dir+": cannot be written (read-only file system)") {
		t.Errorf("open: %v", err)
	}
}
