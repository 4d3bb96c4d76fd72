//go:build unix

package offheap

import "syscall"

// mapZeros maps size bytes. It returns nil on failure.
func mapZeros(size int) []byte {
	memory, err := syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		return nil
	}
	return memory
}

// unmap gives back what mapZeros has returned.
func unmap(memory []byte) {
	_ = syscall.Munmap(memory) // it cannot fail for a valid mapping
}
