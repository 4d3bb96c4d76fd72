// Package filelock takes advisory locks on open files and directories, without waiting. A lock lasts until its file is
// closed or its process ends, so it also tells whether the owner of a directory is still alive. Two opens of one file
// exclude each other even within a process. NFS grants an exclusive lock only on a file that is open for writing.
package filelock

import (
	"os"
	"syscall"
)

// ErrHeld says that another lock is in the way. Any other error means that the file system cannot lock the file.
const ErrHeld = syscall.EWOULDBLOCK

// Exclusive takes a lock that admits no other.
func Exclusive(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) }

// Shared takes a lock that admits other shared locks.
func Shared(f *os.File) error { return syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) }
