// Not under the race detector, which touches shadow memory for every allocation.

//go:build !race

package main

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"unsafe"
)

// maxHugeHeap is the largest part of the heap that is backed by huge pages, in a process that may use four times as
// much. Most jobs use less. A huge page is resident as a whole, so a heap of them takes more than Go counts.
const maxHugeHeap = 1 << 30

// useLargePages asks for transparent huge pages (2 MB) for the first part of the heap. With 4 KB pages, page faults
// take up to a third of a short job, and more in virtual machines. Go has no setting for this, but the advice of
// madvise stays in effect when the memory is freed and reused. limit is that of memory.Limit.
func useLargePages(limit int64) {
	const page = 2 << 20
	if limit == 0 || hasLimit(syscall.RLIMIT_AS) || hasLimit(syscall.RLIMIT_DATA) || overcommitDisabled() {
		return // the address space may be limited
	}
	size := min(maxHugeHeap, uint64(limit)/4) &^ (page - 1)
	percent := debug.SetGCPercent(-1)
	// Go zeroes an entire allocation if it begins in heap memory that was used before. The allocation used takes up
	// that memory, so that reserve gets fresh pages, which are never touched and need no physical memory.
	var heap runtime.MemStats
	runtime.ReadMemStats(&heap)
	used := make([]byte, heap.HeapSys)
	reserve := make([]byte, size+page)
	runtime.KeepAlive(used)
	skip := -uintptr(unsafe.Pointer(&reserve[0])) % page
	_ = syscall.Madvise(reserve[skip:uint64(skip)+size], syscall.MADV_HUGEPAGE) // on failure the pages stay small
	reserve = nil
	runtime.GC()
	debug.SetGCPercent(percent)
}

// hasLimit reports whether this process has a resource limit (ulimit -v, ulimit -d).
func hasLimit(limit int) bool {
	var l syscall.Rlimit
	return syscall.Getrlimit(limit, &l) != nil || l.Cur != math.MaxUint64
}

// overcommitDisabled reports whether memory overcommit is disabled, in which case the kernel also accounts for memory
// that is reserved but never touched. PostgreSQL's manual recommends that setting.
func overcommitDisabled() bool {
	mode, err := os.ReadFile("/proc/sys/vm/overcommit_memory")
	return err == nil && strings.TrimSpace(string(mode)) == "2"
}
