//go:build unix

package scratch

import (
	"cmp"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"parley/internal/storage/diskspace"
)

// mappedBytes is the size of all files of Map in this process.
var mappedBytes atomic.Int64

// Map returns memory that the system may move to a file in dir. The file has no name, so it ends with release or
// with the process. Caches on its disk give way to it, and it leaves room for the job's results.
func Map(dir string, size int) (memory []byte, release func(), err error) {
	if err := diskspace.Claim(cmp.Or(dir, os.TempDir()), mappedBytes.Load(), int64(size)); err != nil {
		return nil, nil, err
	}
	f, err := os.CreateTemp(dir, "scratch-")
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
	if err != nil {
		return nil, nil, err
	}
	mappedBytes.Add(int64(size))
	return memory, func() {
		_ = syscall.Munmap(memory) // it cannot fail for a valid mapping
		mappedBytes.Add(-int64(size))
	}, nil
}

func adviseRandom(memory []byte) { _ = unix.Madvise(memory, unix.MADV_RANDOM) } // it is only a hint
