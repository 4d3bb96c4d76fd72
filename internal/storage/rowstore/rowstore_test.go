package rowstore

import (
	"os"
	"path/filepath"
	"reflect"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"testing"

	"parley/internal/storage/diskspace"
)

type sample struct {
	number int64
	odd    []byte
	lists  [][]float64
}

func (s *sample) Code(c *Codec) {
	c.Int(&s.number)
	Array(c, &s.odd)
	List(c, &s.lists, Array)
}

// sampleOf returns a value of 1,000 bytes.
func sampleOf(n int) *sample {
	return &sample{int64(n), []byte{1, 2, byte(n)}, [][]float64{nil, slices.Repeat([]float64{float64(n)}, 119)}}
}

// filled returns 100 items of a process whose limit has room for 72.
func filled(t *testing.T, dir string) (b *Budget, s *Store, items []*Item) {
	if disk, _ := diskspace.Of(dir); disk.InMemory {
		t.Skip("the temporary directory is in memory, where a store writes nothing")
	}
	b = new(Budget)
	b.Observe(0, 100_000)
	s = b.NewStore(dir)
	t.Cleanup(s.Close)
	for n := range 100 {
		items = append(items, s.Put(sampleOf(n)))
	}
	return b, s, items
}

// present checks the values of items, and returns how many there are.
func present(t *testing.T, items []*Item) (count int) {
	var buffer Buffer[sample]
	for n, item := range items {
		item.Prefetch()
		got := Get(item, &buffer)
		if got == nil {
			continue
		}
		if count++; !reflect.DeepEqual(got, sampleOf(n)) {
			t.Errorf("item %d is %v", n, got)
		}
	}
	return count
}

func TestMemoryThenDisk(t *testing.T) {
	dir := t.TempDir()
	b, s, items := filled(t, dir)
	if files, _ := os.ReadDir(dir); b.Taken() != 72_000 || present(t, items) != 100 || len(files) > 0 {
		t.Errorf("%d bytes in memory, %d items, and the files %v", b.Taken(), present(t, items), files)
	}
	items[0].Free()
	items[90].Free()
	if b.Taken() != 71_000 || present(t, items) != 98 {
		t.Errorf("without two: %d bytes in memory, and %d items", b.Taken(), present(t, items))
	}
	s.Close()
	if s.Put(sampleOf(0)) != nil || b.Taken() != 0 || present(t, items) != 0 {
		t.Errorf("closed: %d bytes in memory, and %d items", b.Taken(), present(t, items))
	}
}

func TestMemoryGivesWayWhileItIsRead(t *testing.T) {
	b, _, items := filled(t, t.TempDir())
	if b.Observe(80_000, 100_000) || b.Observe(500_000, 100_000) {
		t.Error("items are evicted although there is room, or although that cannot help")
	}
	var reader sync.WaitGroup
	reader.Go(func() {
		if n := present(t, items); n != 100 {
			t.Errorf("%d items during the eviction", n)
		}
	})
	if !b.Observe(122_000, 100_000) || b.Taken() != 22_000 || present(t, items) != 100 {
		t.Errorf("%d bytes in memory, and %d items", b.Taken(), present(t, items))
	}
	reader.Wait()
}

func TestDamagedItemsAreAbsent(t *testing.T) {
	_, s, items := filled(t, t.TempDir())
	if !s.file.write([]byte{0xFF}, 1500) || s.file.file.Load().Truncate(27_999) != nil || present(t, items) != 98 {
		t.Errorf("%d items", present(t, items))
	}
}

func TestWithoutDisk(t *testing.T) {
	b, _, items := filled(t, filepath.Join(t.TempDir(), "missing"))
	before := present(t, items)
	b.Observe(122_000, 100_000)
	if after := present(t, items); before != 72 || after != 22 {
		t.Errorf("%d items, and %d after an eviction", before, after)
	}
}

func TestPinnedMemoryCounts(t *testing.T) {
	b, _, items := filled(t, t.TempDir())
	if b.Pin(2000, 100_000) {
		t.Error("memory is pinned beyond the budget")
	}
	for _, item := range items {
		item.Free()
	}
	if !b.Pin(40_000, 100_000) || b.Pin(40_000, 100_000) || !b.Pin(40_000, 0) {
		t.Error("the limit on pinned memory is wrong")
	}
	if b.Unpin(40_000); b.Taken() != 40_000 {
		t.Errorf("%d bytes are taken", b.Taken())
	}
}

func TestDiskGivesWayToOutputs(t *testing.T) {
	dir := t.TempDir()
	_, s, items := filled(t, dir)
	err := diskspace.Retry(dir, func() error {
		if present(t, items) > 72 {
			return syscall.ENOSPC
		}
		return nil
	})
	if err != nil || s.Put(sampleOf(0)) != nil {
		t.Errorf("the store keeps or retakes the space: %v", err)
	}
}

func TestItemsAreNotKeptInSwap(t *testing.T) {
	b, _, items := filled(t, t.TempDir())
	b.SetPhysicalLimit(50_000)
	if !b.Observe(72_000, 100_000) || b.Taken() != 36_000 || present(t, items) != 100 {
		t.Errorf("%d bytes in memory, and %d items", b.Taken(), present(t, items))
	}
}

func TestBudgetHeedsTheLimitOfTheRuntime(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(9 << 30))
	b := new(Budget)
	b.Observe(0, 100<<30)
	if b.reserve(8<<30) || !b.reserve(7<<30) {
		t.Errorf("with a GOMEMLIMIT of 9 GiB, rows may take %d bytes", b.mu.allowed)
	}
}
