package artifact

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"parley/internal/param"
)

// CheckOutput checks before training that a job can write its results to output. It returns param.Invalid if output
// already holds a finished model (unless force is set), has a user's file in the place of a result, cannot be written,
// or is or lies below a file that is not a directory. It does not create the directory, and leaves nothing behind.
func CheckOutput(output string, force bool) error {
	if output == "" {
		return param.Errorf(param.Invalid, "output: no directory is given")
	}
	if err := checkDestination(filepath.Join(output, ModelDir), force); err != nil {
		return err
	}
	if err := CheckOwnFiles(output, nil, ResultFiles...); err != nil {
		return err
	}
	dir, err := existingAncestor(output)
	if err != nil {
		return err
	}
	probe := filepath.Join(dir, tempPrefix+rand.Text()+tempSuffix)
	if err := os.Mkdir(probe, 0o700); err != nil {
		return param.Errorf(param.Invalid, "output %s: cannot write to %s: %w: choose another output", output, dir, errors.Unwrap(err))
	}
	return os.Remove(probe)
}

// checkDestination returns an error if a model cannot be saved at the path final.
func checkDestination(final string, force bool) error {
	_, err := os.Lstat(final)
	if errors.Is(err, fs.ErrNotExist) || notDir(err) { // existingAncestor has a better message for the latter
		return nil
	}
	if err != nil {
		return param.Errorf(param.Invalid, "output: %w", err)
	}
	if _, err := os.Stat(filepath.Join(final, ModelFile)); err != nil {
		return param.Errorf(param.Invalid, "%s is in the way: it is not a finished model, so Parley does not replace it: remove it or choose another output", final)
	}
	if !force {
		return param.Errorf(param.Invalid, "%s already holds a finished model: choose another output, or replace it with --force", final)
	}
	return nil
}

// existingAncestor returns the deepest directory on the way to path that exists: path
// itself or an ancestor.
func existingAncestor(path string) (string, error) {
	for dir := filepath.Clean(path); ; dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if err == nil && !info.IsDir() {
			return "", param.Errorf(param.Invalid, "output %s: %s is a file, not a directory: choose another output", path, dir)
		}
		if err == nil {
			return dir, nil
		}
		if _, lerr := os.Lstat(dir); lerr == nil {
			return "", param.Errorf(param.Invalid, "output %s: %s is a broken symbolic link", path, dir)
		}
		if !errors.Is(err, fs.ErrNotExist) && !notDir(err) || dir == filepath.Dir(dir) {
			return "", param.Errorf(param.Invalid, "output %s: %w", path, err)
		}
	}
}

// makeOutput creates the directory output and its missing parents. undo removes the created directories that are still
// empty.
func makeOutput(output string) (undo func(), err error) {
	top, err := existingAncestor(output)
	if err != nil {
		return nil, err
	}
	undo = func() {
		for dir := filepath.Clean(output); dir != top; dir = filepath.Dir(dir) {
			os.Remove(dir)
		}
	}
	if err := os.MkdirAll(output, 0o755); err != nil {
		undo()
		return nil, err
	}
	return undo, nil
}

// notDir reports whether err says that a component of a path is a file instead of a directory.
func notDir(err error) bool { return errors.Is(err, syscall.ENOTDIR) }
