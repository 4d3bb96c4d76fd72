//go:build unix

package stage

import (
	"errors"
	"os"
	"syscall"
)

// lock locks a directory until the file is closed, or its process ends.
func lock(folder *os.File) error {
	err := syscall.Flock(int(folder.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return errLocked
	}
	return err
}
