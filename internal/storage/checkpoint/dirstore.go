package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"parley/internal/param"
	"parley/internal/storage/diskspace"
)

// Folder returns the store that is a directory, made when the first file is written.
// Errors are Invalid where the directory cannot be used as it is (it is a file, or
// access is denied) and Retryable otherwise; that of a full disk is syscall.ENOSPC.
func Folder(dir string) Store { return &dirStore{dir: dir, disk: osFileSystem{}} }

// UsingReserve returns a store that may also fill the end of a disk, which a Folder leaves free: see
// diskspace.NewWriter. It is for what a user cannot do without, such as a rollback. Other stores are returned as they are.
func UsingReserve(s Store) Store {
	f, ok := s.(*dirStore)
	if !ok {
		return s
	}
	return &dirStore{dir: f.dir, disk: f.disk, usesReserve: true}
}

// WithMode returns a store with the same files, which gives this mode to those that it writes. An object store is
// returned as it is, since its bucket decides who can read.
func WithMode(s Store, mode fs.FileMode) Store {
	if f, ok := s.(*dirStore); ok {
		return &dirStore{dir: f.dir, disk: osFileSystem{mode: mode}, usesReserve: f.usesReserve}
	}
	return s
}

// dirStore is a Store in a directory.
type dirStore struct {
	dir         string
	disk        fileSystem
	usesReserve bool
}

// fileSystem has the file operations whose failures tests inject.
type fileSystem interface {
	create(name string) (writableFile, error)
	rename(from, to string) error
	remove(name string) error
	syncDir(name string) error
}

type writableFile interface {
	io.WriteCloser
	Sync() error
}

// temporary is the suffix of unfinished files.
const temporary = ".tmp"

// String returns the directory's name.
func (f *dirStore) String() string { return f.dir }

func (f *dirStore) path(name string) (string, error) {
	local := filepath.FromSlash(name)
	if !filepath.IsLocal(local) || filepath.Clean(local) != local {
		return "", param.Errorf(param.Invalid, "%q is not the name of a file below %s", name, f.dir)
	}
	return filepath.Join(f.dir, local), nil
}

// Write implements Store: the file is written under another name, made durable,
// renamed, and then its directory is made durable. A marker is only renamed.
func (f *dirStore) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	path, err := f.path(name)
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return storageError("write", path, context.Cause(ctx))
	}
	temp := filepath.Join(filepath.Dir(path), fmt.Sprintf(".%s.%016x%s", filepath.Base(path), rand.Uint64(), temporary))
	out, err := f.createTemporary(temp, path)
	if err != nil {
		return err
	}
	renamed := false
	defer func() { // also if write panics
		if !renamed {
			f.disk.remove(temp) // the first error says more
		}
	}()
	if err := f.fill(ctx, temp, out, write, !isMarker(name)); err != nil {
		return storageError("write", path, err)
	}
	if err := f.disk.rename(temp, path); err != nil {
		return storageError("write", path, err)
	}
	renamed = true
	if isMarker(name) {
		return nil
	}
	if err := f.disk.syncDir(filepath.Dir(path)); err != nil {
		return storageError("sync", path, err)
	}
	return nil
}

// isMarker reports whether a file is a probe file. These mean nothing once their job has ended,
// so they need not survive a crash, and syncing them would be a large part of a short job's time.
func isMarker(name string) bool {
	return strings.HasPrefix(name, probePrefix)
}

// createTemporary creates the file temp that is to become path, and its directory. Remove deletes a directory with its
// last file, so another process may do that between the two steps, which are then repeated.
func (f *dirStore) createTemporary(temp, path string) (out writableFile, err error) {
	const attempts = 10
	for range attempts {
		action := "create a directory for"
		err = diskspace.Retry(path, func() error { return f.makeDir(filepath.Dir(path)) })
		if err == nil {
			action = "write"
			out, err = f.disk.create(temp)
		}
		if err == nil {
			return out, nil
		}
		wasRemoved := errors.Is(err, fs.ErrNotExist)
		err = storageError(action, path, err)
		if !wasRemoved {
			break
		}
	}
	return nil, err
}

// fill writes the new file out, whose name is temp, and closes it. It makes the bytes durable if asked to.
func (f *dirStore) fill(ctx context.Context, temp string, out writableFile, write func(io.Writer) error, durable bool) error {
	w := diskspace.NewWriter(temp, out)
	if f.usesReserve {
		w = diskspace.NewResultWriter(temp, out)
	}
	err := write(&contextWriter{ctx, w})
	if err == nil && durable {
		err = out.Sync()
	}
	return cmp.Or(err, out.Close())
}

// contextWriter fails once its context is done.
type contextWriter struct {
	ctx context.Context
	out io.Writer
}

func (w *contextWriter) Write(p []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	return w.out.Write(p)
}

// makeDir makes a directory and those above it, durably.
func (f *dirStore) makeDir(dir string) error {
	err := os.Mkdir(dir, 0o755)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(dir) != dir {
		if err := f.makeDir(filepath.Dir(dir)); err != nil {
			return err
		}
		err = os.Mkdir(dir, 0o755)
	}
	if err == nil {
		return f.disk.syncDir(filepath.Dir(dir))
	}
	info, found := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrExist) && found != nil: // it has been removed again
		return found
	case found != nil:
		return err
	case !info.IsDir():
		return &fs.PathError{Op: "mkdir", Path: dir, Err: syscall.ENOTDIR}
	}
	return nil
}

// Open implements Store.
func (f *dirStore) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	path, err := f.path(name)
	if err != nil {
		return nil, err
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	in, err := os.Open(path)
	if err != nil {
		return nil, storageError("read", path, err)
	}
	return &contextReader{ctx, in}, nil
}

// contextReader fails once its context is done.
type contextReader struct {
	ctx context.Context
	*os.File
}

func (r *contextReader) Read(p []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.File.Read(p)
}

// List implements Store. A directory that was not made yet has no files.
func (f *dirStore) List(ctx context.Context, prefix string) ([]string, error) {
	var names []string
	err := filepath.WalkDir(f.dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, fs.ErrNotExist): // removed while we look
			return nil
		case err != nil:
			return err
		case path == f.dir && d.IsDir():
			return nil
		case path == f.dir:
			return syscall.ENOTDIR
		}
		return f.visit(path, d, prefix, &names)
	})
	if err != nil {
		return nil, storageError("list", f.dir, err)
	}
	slices.Sort(names)
	return names, nil
}

// visit collects a file that has the prefix, and skips directories that cannot contain one.
func (f *dirStore) visit(path string, d fs.DirEntry, prefix string, names *[]string) error {
	rel, err := filepath.Rel(f.dir, path)
	if err != nil {
		return err
	}
	name := filepath.ToSlash(rel)
	if d.IsDir() {
		if below := name + "/"; !strings.HasPrefix(below, prefix) && !strings.HasPrefix(prefix, below) {
			return fs.SkipDir
		}
		return nil
	}
	if strings.HasPrefix(name, prefix) {
		*names = append(*names, name)
	}
	return nil
}

// Remove implements Store. A directory below the store's goes with its last file.
func (f *dirStore) Remove(ctx context.Context, name string) error {
	path, err := f.path(name)
	if err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	dir := filepath.Dir(path)
	err = f.disk.remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && !isMarker(name) {
		// Removals must be durable in order: a manifest goes before its parts.
		err = f.disk.syncDir(dir)
	}
	if err != nil {
		return storageError("remove", path, err)
	}
	for ; dir != filepath.Clean(f.dir) && os.Remove(dir) == nil; dir = filepath.Dir(dir) {
		continue // one that is not empty stays
	}
	return nil
}
