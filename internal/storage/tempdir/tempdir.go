// Package tempdir makes temporary directories that do not stay for good if their process is killed. The process locks
// each one. Whoever makes the next directory in the same place removes those that nobody has locked.
//
// Commands and nodes call it for what is too large to leave behind: models, results and copies of rows. On a file system
// that cannot lock directories, such as NFS, nothing is removed that way. The functions are safe for concurrent use.
package tempdir

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"parley/internal/storage/filelock"
	"parley/internal/storage/scratch"
)

// suffix ends the names of the directories. It has a hash of the host's name, since machines that share a directory may
// not see each other's locks.
var suffix = sync.OnceValue(func() string {
	host, _ := os.Hostname()
	return fmt.Sprintf(".%08x.parley-tmp", crc32.ChecksumIEEE([]byte(host)))
})

// locks has the open *os.File of each directory of this process, by its path.
var locks sync.Map

// Make creates a directory that only this user can read, in parent or else in scratch.TempDir. Its name begins with a
// prefix. The caller deletes it with Remove.
func Make(parent, prefix string) (string, error) {
	parent = cmp.Or(parent, scratch.TempDir())
	removeAbandoned(parent)
	for {
		dir, err := os.MkdirTemp(parent, prefix+"*"+suffix())
		if err != nil {
			return "", err
		}
		switch f, err := lock(dir); {
		case err == nil:
			locks.Store(dir, f)
			return dir, nil
		case !errors.Is(err, filelock.ErrHeld) && !errors.Is(err, fs.ErrNotExist):
			return dir, nil // no other process can lock it either
		}
		// Another process has taken the directory for an abandoned one, before it was locked.
	}
}

// Remove deletes a directory with all that is in it. It does nothing for "".
func Remove(dir string) {
	os.RemoveAll(dir) // the next Make tries again
	if f, ok := locks.LoadAndDelete(dir); ok {
		f.(*os.File).Close()
	}
}

// lock locks a directory that still exists, until the file is closed.
func lock(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err = filelock.Exclusive(f); err == nil {
		_, err = os.Lstat(dir)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func removeAbandoned(parent string) {
	entries, _ := os.ReadDir(parent) // creating a directory there reports the error
	for _, e := range entries {
		if !e.IsDir() || !strings.HasSuffix(e.Name(), suffix()) {
			continue
		}
		dir := filepath.Join(parent, e.Name())
		if f, err := lock(dir); err == nil {
			os.RemoveAll(dir)
			f.Close()
		}
	}
}
