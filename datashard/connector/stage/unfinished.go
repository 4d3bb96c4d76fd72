package stage

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/storage/filelock"
)

// unfinished ends the names of directories under construction. The process that writes one has it locked. So
// a directory without a lock was left by a process that was killed.
const unfinished = ".unfinished"

// newUnfinished makes a directory beside a place, and locks it until the file is closed.
func newUnfinished(to string) (folder string, locked *os.File, err error) {
	for {
		if folder, err = os.MkdirTemp(filepath.Dir(to), "."+filepath.Base(to)+"-*"+unfinished); err != nil {
			return "", nil, err
		}
		if locked, err = hold(folder); !errors.Is(err, fs.ErrNotExist) {
			return folder, locked, err
		}
	}
}

// hold opens a directory and locks it, where that is possible. The error is fs.ErrNotExist if Sweep of
// another process was faster.
func hold(folder string) (*os.File, error) {
	f, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	if !errors.Is(filelock.Exclusive(f), filelock.ErrHeld) {
		if _, err := os.Stat(folder); err == nil {
			return f, nil
		}
	}
	f.Close()
	return nil, fs.ErrNotExist
}

// Sweep removes the unfinished directories that killed processes have left in dir, and returns
// their names.
func Sweep(dir string) (removed []string) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil // whoever writes there says why it cannot
	}
	for _, e := range entries {
		if !e.IsDir() || !strings.HasPrefix(e.Name(), ".") || !strings.HasSuffix(e.Name(), unfinished) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		f, err := os.Open(path)
		if err != nil {
			continue
		}
		if filelock.Exclusive(f) == nil && os.RemoveAll(path) == nil {
			removed = append(removed, e.Name())
		}
		f.Close()
	}
	return removed
}
