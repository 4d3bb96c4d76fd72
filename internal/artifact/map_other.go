//go:build !unix && !windows

package artifact

import "os"

// mapMemory reads the file, where it cannot be mapped.
func mapMemory(f *os.File, size int64) ([]byte, error) {
	memory := make([]byte, size)
	_, err := f.ReadAt(memory, 0)
	return memory, err
}

func unmapMemory([]byte) {}
