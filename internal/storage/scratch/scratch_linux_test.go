package scratch

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

func TestArraysMoveToFilesAtTheLimit(t *testing.T) {
	const size = 1 << 20
	dir := t.TempDir()
	HeapLimit = func() int64 { return size }
	SetDirectory(dir)
	first, _ := Make(size, func([]byte) {})
	second, inFile := Make(size, func(array []byte) { array[size-1]++ })
	if RegionOf(first) != nil || RegionOf(second) != inFile || FileBytes() != size || second[size-1] != 1 {
		t.Errorf("%d bytes are in files, want the second array", FileBytes())
	}
	if names, _ := os.ReadDir(dir); len(names) > 0 {
		t.Errorf("a killed process would leave %v", names)
	}
	SetDirectory(filepath.Join(dir, "absent"))
	if third, _ := Make(size, func([]uint64) {}); len(third) != size || FileBytes() != size {
		t.Error("the heap does not stand in for a missing directory")
	}
	runtime.KeepAlive(first)
	runtime.KeepAlive(inFile)
	awaitCollection(t)
}

// awaitCollection waits until all arrays of Make have been freed.
func awaitCollection(t *testing.T) {
	for deadline := time.Now().Add(time.Minute); FileBytes()+heapBytes.Load() > 0; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatal("the arrays are never freed")
		}
	}
}
