package versions

// This file keeps two commands from changing one output at the same time. A lock must end with its process, since the
// next run has to work after a kill. On a disk that is a file lock. An object store has none, so there it is a lease.

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/param"
	"parley/internal/storage/filelock"
)

// LockFile is the file, in a local output, that a command locks.
const LockFile = ".lock"

// Lock makes this command the only one that changes the output, until release is called. The error is Invalid if another
// one holds the lock. It creates the directory of a local output.
func (o *Output) Lock(ctx context.Context) (release func(), err error) {
	if o.local() {
		if release, err = o.lockFile(); !errors.Is(err, errors.ErrUnsupported) {
			return release, err
		}
	}
	if o.lease, err = takeLease(ctx, o); err != nil {
		return nil, err
	}
	return func() {
		o.lease.release()
		o.lease = nil
	}, nil
}

func (o *Output) busyError() error {
	return param.Errorf(param.Invalid, "another command is training or publishing to %s: wait until it has ended, or "+
		"choose another output", o)
}

// lockFile returns errors.ErrUnsupported on a file system without locks.
func (o *Output) lockFile() (release func(), err error) {
	name := filepath.Join(o.path, LockFile)
	for {
		f, err := openLockFile(name)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "output: %w", err)
		}
		if err := filelock.Exclusive(f); err != nil {
			f.Close()
			if errors.Is(err, filelock.ErrHeld) {
				return nil, o.busyError()
			}
			return nil, errors.ErrUnsupported
		}
		// The last holder removes the file before it lets go. A lock on a removed file would exclude nobody.
		if isNamed(f, name) {
			return func() {
				os.Remove(name)
				f.Close()
			}, nil
		}
		f.Close()
	}
}

func openLockFile(name string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o666) // NFS locks only files that are open for writing
}

// isNamed reports whether an open file is the one that has a name now. It assumes so if it cannot tell.
func isNamed(f *os.File, name string) bool {
	named, err := os.Stat(name)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	open, err := f.Stat()
	return err != nil || os.SameFile(open, named)
}
