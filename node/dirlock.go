package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"parley/internal/param"
	"parley/internal/storage/filelock"
)

// LockFile is the file in a data directory that the node which uses the directory keeps locked.
const LockFile = "lock"

// LockDataDir creates a data directory and reserves it for this process, until release is called or the process ends.
// It fails if another process has reserved it. On a file system without locks it reserves nothing.
func LockDataDir(dir string) (release func(), err error) {
	if err := os.MkdirAll(dir, 0o700); errors.Is(err, syscall.ENOTDIR) {
		return nil, param.Errorf(param.Invalid, "the data directory %s is a file, or lies below one: choose another with --data-dir", dir)
	}
	f, err := os.OpenFile(filepath.Join(dir, LockFile), os.O_RDWR|os.O_CREATE, 0o644) // NFS locks only files that are open for writing
	if err != nil {
		return nil, param.Errorf(param.Invalid, "data directory: %w", err)
	}
	if errors.Is(filelock.Exclusive(f), filelock.ErrHeld) {
		f.Close()
		holder, _ := os.ReadFile(f.Name())
		return nil, param.Errorf(param.Invalid, "the data directory %s is in use by another agent (%s): give each agent its own --data-dir",
			dir, strings.TrimSpace(string(holder)))
	}
	// The text only serves the message above, so a full disk is no reason to fail.
	host, _ := os.Hostname()
	_ = f.Truncate(0)
	fmt.Fprintf(f, "process %d on %s\n", os.Getpid(), host)
	return func() { f.Close() }, nil
}
