package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"

	"parley/internal/param"
	"parley/internal/storage/diskspace"
)

type osFileSystem struct {
	mode fs.FileMode // of new files; 0 means 0644
}

func (s osFileSystem) create(name string) (writableFile, error) {
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, cmp.Or(s.mode, 0o644))
}

func (osFileSystem) rename(from, to string) error { return os.Rename(from, to) }
func (osFileSystem) remove(name string) error     { return os.Remove(name) }

func (osFileSystem) syncDir(name string) error {
	err := diskspace.Sync(name)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) {
		return nil // some network file systems neither support nor need it
	}
	return err
}

// storageError says what failed and what to do about it. Context errors and errors with a kind keep their kind.
func storageError(what, path string, err error) error {
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case param.KindOf(err) != param.Unknown:
		return param.Errorf(param.KindOf(err), "%s %s: %w", what, path, err)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return param.Errorf(param.Retryable, "%s %s: %w: free some space, or keep fewer checkpoints (run.checkpoint.keep)", what, path, err)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return param.Errorf(param.Invalid, "%s %s: %w: allow the user that runs Parley to write there, or give another run.checkpoint.to", what, path, err)
	case errors.Is(err, syscall.ENOTDIR), errors.Is(err, syscall.EISDIR):
		return param.Errorf(param.Invalid, "%s %s: %w: set run.checkpoint.to to a directory", what, path, err)
	}
	return param.Errorf(param.Retryable, "%s %s: %w", what, path, err)
}
