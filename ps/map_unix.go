//go:build unix

package ps

import (
	"syscall"
	"unsafe"
)

// mapFloats maps n zeros outside the Go heap. It returns nil on failure.
func mapFloats(n int) []float32 {
	mem, err := syscall.Mmap(-1, 0, 4*n, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	return unsafe.Slice((*float32)(unsafe.Pointer(&mem[0])), n)
}

// unmapFloats gives back what mapFloats has returned.
func unmapFloats(floats []float32) {
	_ = syscall.Munmap(unsafe.Slice((*byte)(unsafe.Pointer(&floats[0])), 4*len(floats))) // it cannot fail for a valid mapping
}
