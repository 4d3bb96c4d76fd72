// Package dirswap replaces a directory by another, so that neither a reader nor a crash finds a mixture of the two. Saved
// models, staged rows and the jobs of a coordinator are replaced with it. It has no state, and takes no locks.
package dirswap

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"parley/internal/storage/diskspace"
)

// Replace renames the directory next to dir, syncs their parent, and deletes what dir held before, if it existed. The
// caller syncs the files in next. All three paths must have the same parent.
//
// Where the file system can exchange two names, dir is never missing. Elsewhere the old directory is first renamed to
// aside, and is there if the process dies at that moment.
//
// If next cannot be moved, dir is unchanged. An old directory that cannot be deleted is no error, since NFS keeps the files
// that readers have open. It stays at next or at aside, as it may after a crash, for the caller's next cleanup.
func Replace(next, dir, aside string) error { return replace(next, dir, aside, exchange) }

// replace is Replace with a function that exchanges two names, or returns errors.ErrUnsupported.
func replace(next, dir, aside string, exchange func(a, b string) error) error {
	old := next
	err := exchange(next, dir)
	if errors.Is(err, errors.ErrUnsupported) {
		old = aside
		err = renameBoth(next, dir, aside)
	}
	if errors.Is(err, fs.ErrNotExist) { // there is nothing to replace
		err = os.Rename(next, dir)
	}
	if err != nil {
		return err
	}
	if err := diskspace.Sync(filepath.Dir(dir)); err != nil {
		return err
	}
	_ = os.RemoveAll(old)
	return nil
}

// renameBoth renames dir to aside, and next to dir. If the second step fails, it undoes the first.
func renameBoth(next, dir, aside string) error {
	if err := os.RemoveAll(aside); err != nil {
		return err
	}
	if err := os.Rename(dir, aside); err != nil {
		return err
	}
	if err := os.Rename(next, dir); err != nil {
		return errors.Join(err, os.Rename(aside, dir))
	}
	return nil
}
