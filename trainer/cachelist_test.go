package trainer

import (
	"runtime"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
)

type exhaustedMemory struct{ MemoryGuard }

func (exhaustedMemory) Limit() int64 { return 1 }

func TestCacheListGrowsOnDisk(t *testing.T) {
	c, want, list := &Config{Memory: exhaustedMemory{}, TempDir: t.TempDir()}, buffer.Sequence[int](5000), new(CacheList[int])
	for some := range slices.Chunk(want, 700) {
		if err := list.Grow(c, len(some), "numbers"); err != nil || cap(list.Items) < len(list.Items)+len(some) {
			t.Fatalf("room for %d after %d items: %v", cap(list.Items), len(list.Items), err)
		}
		list.Items = append(list.Items, some...)
		runtime.GC() // unmaps the earlier file
	}
	if !slices.Equal(list.Items, want) {
		t.Error("the items have changed")
	}
	runtime.KeepAlive(list)
}
