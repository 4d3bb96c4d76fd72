//go:build unix

package scratch

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// Map returns memory that the system may move to a File in dir, which ends with release or with the process.
func Map(dir string, size int) (memory []byte, release func(), err error) {
	f, err := Create(dir, int64(size))
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	zeros := make([]byte, 1<<16)
	for at := 0; at < size && err == nil; at += len(zeros) { // a full disk must be an error here, and not a signal later
		_, err = f.Write(zeros)
	}
	if err != nil {
		return nil, nil, err
	}
	memory, err = syscall.Mmap(int(f.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return nil, nil, err
	}
	mappedBytes.Add(int64(size))
	return memory, func() {
		_ = syscall.Munmap(memory) // it cannot fail for a valid mapping
		mappedBytes.Add(-int64(size))
	}, nil
}

// AdviseRandom is Region.AdviseRandom for any mapped file.
func AdviseRandom(memory []byte) { _ = unix.Madvise(memory, unix.MADV_RANDOM) } // it is only a hint

func isWritable(dir string) bool { return unix.Access(dir, unix.W_OK) == nil }
