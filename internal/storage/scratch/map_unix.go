//go:build unix

package scratch

import (
	"fmt"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"parley/internal/process/panics"
)

// Map returns memory that the system may move to a File in dir, which ends with release or with the process.
//
// The file's space is allocated here. But on ZFS and APFS, or after a snapshot, a changed page needs new space, and so a
// write to the memory faults if the disk is full. Within panics.Catch, that is a panic with an error about the disk.
func Map(dir string, size int) (memory []byte, release func(), err error) {
	f, err := Create(dir, int64(size))
	if err != nil {
		return nil, nil, err
	}
	memory, err = f.mapZeros(size)
	if closeErr := f.Close(); err == nil && closeErr != nil {
		_ = syscall.Munmap(memory) // it cannot fail for a valid mapping
		err = closeErr
	}
	if err != nil {
		return nil, nil, err
	}
	mappedBytes.Add(int64(size))
	unwatch := panics.Watch(memory, fmt.Errorf("the disk of the scratch files in %s is full, or has failed: "+
		"free space there, or use another disk (--data-dir of an agent, otherwise TMPDIR)", f.dir))
	return memory, func() {
		unwatch()
		_ = syscall.Munmap(memory)
		mappedBytes.Add(-int64(size))
	}, nil
}

// mapZeros fills an empty file with zeros, so that a full disk is an error now and not a fault later, and maps it.
func (f *File) mapZeros(size int) ([]byte, error) {
	overwriteInPlace(f.File)
	zeros := make([]byte, 1<<16)
	for at := 0; at < size; at += len(zeros) {
		if _, err := f.Write(zeros); err != nil {
			return nil, err
		}
	}
	return syscall.Mmap(int(f.Fd()), 0, size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
}

// detachFile puts inaccessible pages in the place of mapped memory, which frees its file. It must still be released.
func detachFile(memory []byte) error {
	_, err := unix.MmapPtr(-1, 0, unsafe.Pointer(&memory[0]), uintptr(len(memory)), unix.PROT_NONE,
		unix.MAP_FIXED|unix.MAP_ANON|unix.MAP_PRIVATE)
	return err
}

// Flush returns the error of earlier writes that a network file system would report only when the file is closed. Unlike
// Sync, it does not wait for a local disk.
func (f *File) Flush() error {
	duplicate, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("dup", err)
	}
	return os.NewFile(uintptr(duplicate), f.Name()).Close()
}

// AdviseRandom is Region.AdviseRandom for any mapped file.
func AdviseRandom(memory []byte) { _ = unix.Madvise(memory, unix.MADV_RANDOM) } // it is only a hint

func isWritable(dir string) bool { return unix.Access(dir, unix.W_OK) == nil }
