//go:build unix

package artifact

import (
	"os"
	"syscall"
)

func mapMemory(f *os.File, size int64) ([]byte, error) {
	return syscall.Mmap(int(f.Fd()), 0, int(size), syscall.PROT_READ, syscall.MAP_SHARED)
}

func unmapMemory(memory []byte) { _ = syscall.Munmap(memory) } // it fails only for memory that is not mapped
