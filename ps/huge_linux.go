package ps

import (
	"syscall"
	"unsafe"
)

// AdviseHugePages asks the kernel to back a large slice with huge pages, which saves page faults when every
// row is touched in turn.
func AdviseHugePages(floats []float32) {
	const page = 2 << 20
	if 4*len(floats) < page {
		return
	}
	bytes := unsafe.Slice((*byte)(unsafe.Pointer(&floats[0])), 4*len(floats))
	first := -uintptr(unsafe.Pointer(&floats[0])) % page
	size := (uintptr(len(bytes)) - first) &^ (page - 1)
	_ = syscall.Madvise(bytes[first:first+size], syscall.MADV_HUGEPAGE) // it is only a hint
}
