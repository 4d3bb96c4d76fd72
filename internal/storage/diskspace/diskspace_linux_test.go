package diskspace

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// cachedDisk mounts a file system of 1 MiB, of which a cache takes three quarters.
func cachedDisk(t *testing.T) (dir string, isCached func() bool) {
	t.Helper()
	dir = t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("mounting a small file system: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, 0) })
	entry := filepath.Join(dir, "entry")
	if err := os.WriteFile(entry, make([]byte, 768<<10), 0o644); err != nil {
		t.Fatal(err)
	}
	AddCache(dir, func(int64) int64 {
		if os.Remove(entry) != nil {
			return 0
		}
		return 768 << 10
	})
	return dir, func() bool { return syscall.Access(entry, 0) == nil }
}

func TestCacheGivesWayToOutput(t *testing.T) {
	dir, isCached := cachedDisk(t)
	_, otherIsCached := cachedDisk(t)
	write := func(size int) error {
		return Retry(filepath.Join(dir, "not", "yet"), func() error {
			defer os.Remove(filepath.Join(dir, "model"))
			return os.WriteFile(filepath.Join(dir, "model"), make([]byte, size), 0o644)
		})
	}
	if err := write(100 << 10); err != nil || !isCached() {
		t.Errorf("an output that fits: error %v, cached %t", err, isCached())
	}
	if err := write(900 << 10); err != nil {
		t.Errorf("an output that fits without the cache: %v", err)
	}
	if err := write(2 << 20); !IsFull(err) || !strings.Contains(err.Error(), "1.05 MB of 1.05 MB are free") {
		t.Errorf("an output that is larger than the disk: %v", err)
	}
	if !otherIsCached() {
		t.Error("the cache of another disk was evicted")
	}
}

func TestScratchLeavesRoom(t *testing.T) {
	dir, _ := cachedDisk(t)
	if err := Claim(dir, 0, 900_000); err != nil {
		t.Errorf("scratch that fits without the cache: %v", err)
	}
	if err := Claim(dir, 0, 1_000_000); !IsFull(err) || !strings.Contains(err.Error(), "need over 1 MB") {
		t.Errorf("scratch that would leave no room: %v", err)
	}
}

func TestCheckpointLeavesRoom(t *testing.T) {
	dir, _ := cachedDisk(t)
	f, err := os.Create(filepath.Join(dir, "part"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	data := bytes.Repeat([]byte("abcdefg"), 200_000)
	n, err := NewWriter(f.Name(), f).Write(data)
	if !IsFull(err) || n < 900_000 || n > 960_000 {
		t.Errorf("%d bytes were written, with the error %v", n, err)
	}
	if written, _ := os.ReadFile(f.Name()); !bytes.Equal(written, data[:n]) {
		t.Error("the file has other bytes")
	}
}

func TestCopiesGiveWayLast(t *testing.T) {
	dir, isCached := cachedDisk(t)
	models, asked := filepath.Join(dir, "models"), int64(0)
	if err := os.WriteFile(models, make([]byte, 200<<10), 0o644); err != nil {
		t.Fatal(err)
	}
	AddCopies(models, func(bytes int64) int64 {
		if asked = bytes; os.Remove(models) != nil {
			return 0
		}
		return 200 << 10
	})
	defer RemoveCache(models)
	write := func(size int) error {
		return Retry(dir, func() error { return os.WriteFile(filepath.Join(dir, "new"), make([]byte, size), 0o644) })
	}
	if err := errors.Join(Claim(dir, 0, 600<<10), write(800<<10)); err != nil || isCached() || asked != 0 {
		t.Errorf("what fits without the cache: error %v, cached %t, %d bytes of copies asked for", err, isCached(), asked)
	}
	if err := write(900 << 10); err != nil || asked == 0 || asked > 100<<10 {
		t.Errorf("what fits without the copies: error %v, %d bytes asked for", err, asked)
	}
}

func TestScratchLeavesRoomForExpectedOutputs(t *testing.T) {
	dir, _ := cachedDisk(t)
	other, _ := cachedDisk(t)
	defer Expect(dir, 0)
	Expect(dir, 600_000)
	if err := Claim(dir, 0, 500_000); !IsFull(err) || !strings.Contains(err.Error(), "600 kB are kept") {
		t.Errorf("scratch that takes the room of the output: %v", err)
	}
	if err := errors.Join(Claim(dir, 0, 400_000), Claim(other, 0, 900_000)); err != nil {
		t.Errorf("scratch that fits beside it, or is on another disk: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "foreign"), make([]byte, 700_000), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := Claim(dir, 0, 100_000); err != nil {
		t.Errorf("scratch on a disk where the output has to wait anyway: %v", err)
	}
	if err := Claim(dir, 400_000, 100_000); !IsFull(err) {
		t.Errorf("scratch beside which the output could never fit: %v", err)
	}
}
