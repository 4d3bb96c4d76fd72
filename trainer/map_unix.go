//go:build unix

package trainer

import (
	"os"
	"syscall"
)

// mapTemporary returns memory that the system may move to a file in dir. The file has no name, so it ends with release or
// with the process.
func mapTemporary(dir string, size int) (memory []byte, release func(), err error) {
	f, err := os.CreateTemp(dir, "rows-")
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	err = os.Remove(f.Name())
	zeros := make([]byte, 1<<16)
	for at := 0; at < size && err == nil; at += len(zeros) { // a full disk must be an error here, and not a signal later
		_, err = f.Write(zeros)
	}
	if err != nil {
		return nil, nil, err
	}
	memory, err = syscall.Mmap(int(f.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	return memory, func() { _ = syscall.Munmap(memory) }, err // it cannot fail for a valid mapping
}
