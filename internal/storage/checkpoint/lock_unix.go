//go:build unix

package checkpoint

import (
	"errors"
	"os"
	"syscall"
)

// tryLock locks a file until it is closed or its process ends. It reports whether another lock is in the way.
func tryLock(f *os.File, exclusive bool) (busy bool, err error) {
	how := syscall.LOCK_SH
	if exclusive {
		how = syscall.LOCK_EX
	}
	if err = syscall.Flock(int(f.Fd()), how|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return true, nil
	}
	return false, err
}
