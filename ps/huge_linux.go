package ps

import (
	"syscall"
	"unsafe"
)

// AdviseHugePages asks the kernel to back a large slice with transparent huge pages, which saves page faults and TLB
// misses. The stores of ranges, and training methods with large arrays, call it right after allocating. The advice
// covers the whole huge pages within the slice, and never changes its contents.
func AdviseHugePages(floats []float32) {
	const page = 2 << 20 // the bytes of a huge page on amd64, and on arm64 with base pages of 4 KiB
	if 4*len(floats) < page {
		return
	}
	bytes := unsafe.Slice((*byte)(unsafe.Pointer(&floats[0])), 4*len(floats))
	first := -uintptr(unsafe.Pointer(&floats[0])) % page // the bytes before the first boundary of a huge page
	size := (uintptr(len(bytes)) - first) &^ (page - 1)
	_ = syscall.Madvise(bytes[first:first+size], syscall.MADV_HUGEPAGE) // it is only a hint
}
