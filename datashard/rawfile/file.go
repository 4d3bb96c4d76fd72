package rawfile

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"

	"parley/internal/param"
)

// File gives random access to the bytes of one data file, which are either in Memory or read through At.
type File struct {
	Path   string      // or URL, as messages name it
	Size   int64       // in bytes
	Memory []byte      // all of the bytes, if At is nil
	At     io.ReaderAt // nil if the bytes are in Memory
	Closer io.Closer   // nil where nothing is to be closed
	Begin  int64       // the offset of the first row, after a byte order mark and a header
	Cached bool        // at is a file of the cache
}

// OpenLocal makes f read the local file at its path, which open opens.
func (f *File) OpenLocal(open func(path string) (*os.File, error)) error {
	disk, err := open(f.Path)
	if err != nil {
		return OpenError(f.Path, err)
	}
	info, err := disk.Stat()
	if err != nil {
		disk.Close()
		return OpenError(f.Path, err)
	}
	f.Size = info.Size()
	f.At = disk
	f.Closer = disk
	return nil
}

// Close releases the file.
func (f *File) Close() error {
	if f.Closer == nil {
		return nil
	}
	return f.Closer.Close()
}

// View returns the bytes [from, to), which must not be modified. They may be in *buf, which grows as needed.
func (f *File) View(buf *[]byte, from, to int64) ([]byte, error) {
	if f.At == nil {
		return f.Memory[from:to:to], nil
	}
	if int64(cap(*buf)) < to-from { // slices.Grow would copy the old contents
		*buf = make([]byte, to-from)
	}
	*buf = (*buf)[:to-from]
	n, err := f.At.ReadAt(*buf, from)
	if n == len(*buf) {
		return *buf, nil
	}
	if errors.Is(err, io.EOF) {
		return nil, param.Errorf(param.Corrupt, "%s: was truncated after it was opened: do not modify it while a job "+
			"reads it, and restart the job", f.Path)
	}
	// A remote object's error is more specific.
	if kind := param.KindOf(err); kind == param.Corrupt || kind == param.Invalid {
		return nil, err
	}
	return nil, OpenError(f.Path, err)
}

// Reader returns the whole text of a file in order.
func (f *File) Reader(ctx context.Context) io.Reader {
	if f.At == nil {
		return bytes.NewReader(f.Memory)
	}
	return bufio.NewReaderSize(WithContext(ctx, io.NewSectionReader(f.At, 0, f.Size)), 1<<20)
}

// Random returns random access to a file.
func (f *File) Random() io.ReaderAt {
	if f.At == nil {
		return bytes.NewReader(f.Memory)
	}
	return f.At
}

// ReopenedFile reads a local file without keeping it open. If it is replaced meanwhile, the CRCs of its rows differ.
type ReopenedFile func() (*os.File, error)

// ReadAt implements io.ReaderAt. Each call opens the file and closes it again.
func (open ReopenedFile) ReadAt(p []byte, offset int64) (int, error) {
	f, err := open()
	if err != nil {
		return 0, err
	}
	defer f.Close() // read only
	return f.ReadAt(p, offset)
}

// contextReader is a reader that fails once its context is done.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

// WithContext returns a reader of r that fails once ctx is done.
func WithContext(ctx context.Context, r io.Reader) io.Reader { return &contextReader{ctx, r} }

func (c *contextReader) Read(p []byte) (int, error) {
	if c.ctx.Err() != nil {
		return 0, context.Cause(c.ctx)
	}
	return c.r.Read(p)
}

// OpenError says why a path cannot be opened, naming it once.
func OpenError(path string, err error) error {
	switch {
	case param.KindOf(err) != param.Unknown:
		return err
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return param.Errorf(param.Invalid, "%s: %w: correct the path", path, syscall.ENOENT)
	case errors.Is(err, fs.ErrPermission):
		return param.Errorf(param.Invalid, "%s: %w", path, syscall.EACCES)
	}
	return param.Errorf(param.Invalid, "%s: %w", path, param.WithoutPath(err))
}
