package columnar

import (
	"errors"
	"fmt"
	"io"

	"parley/internal/param"
)

// inputFile is what a file is read from. It keeps the first I/O error, so that a failing disk is
// not mistaken for a corrupt file.
type inputFile struct {
	r    io.ReaderAt
	name string // for messages
	size int64
	err  error
	// bound is the limit on decompressed bytes that OpenBounded was given, or 0 for none. taken counts the bytes so
	// far.
	bound, taken int64
}

// charge adds to the count of decompressed bytes, and returns an error if that exceeds the bound.
func (in *inputFile) charge(bytes int64) error {
	if in.taken += bytes; in.bound > 0 && in.taken > in.bound {
		return param.Errorf(param.Full, "the Parquet file decompresses to more than %d bytes: send fewer rows at a time", in.bound)
	}
	return nil
}

// ReadAt reads within the size that the file was opened with.
func (in *inputFile) ReadAt(p []byte, at int64) (int, error) {
	if at < 0 || at >= in.size {
		return 0, io.EOF
	}
	short := int64(len(p)) > in.size-at
	if short {
		p = p[:in.size-at]
	}
	n, err := in.r.ReadAt(p, at)
	switch {
	case n == len(p) && short:
		return n, io.EOF
	case n == len(p):
		return n, nil
	case err != nil && !errors.Is(err, io.EOF) && in.err == nil:
		in.err = err
	}
	return n, err
}

// bytes reads exactly n bytes, which must lie within the file.
func (in *inputFile) bytes(at, n int64) ([]byte, error) {
	if at < 0 || n < 0 || at > in.size || n > in.size-at {
		return nil, corruptf("refers to %d bytes at %d, but the file has %d", n, at, in.size)
	}
	p := make([]byte, n)
	_, err := in.ReadAt(p, at)
	return p, err
}

// corruptError reports invalid bytes in a file.
type corruptError struct{ reason string }

func (d corruptError) Error() string { return d.reason }

// corruptf returns a corruptError.
func corruptf(format string, args ...any) error { return corruptError{fmt.Sprintf(format, args...)} }

// guard runs a step of reading and turns failures into messages. Errors of this package are kept;
// all others, and panics, are attributed to corrupt bytes. The libraries index what they read
// before they check it, so panics are expected.
func (f *File) guard(step func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = corruptf("%v", p)
		}
		err = f.explain(err)
	}()
	return step()
}

func (f *File) explain(err error) error {
	switch {
	case err == nil, err == io.EOF, errors.As(err, new(*param.Error)):
		return err
	case f.in.err != nil:
		return fmt.Errorf("%s: %w", f.name, f.in.err)
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		return param.Errorf(param.Corrupt, "%s: the file is truncated: copy or download it again", f.name)
	}
	return param.Errorf(param.Corrupt, "%s: the file is corrupt: copy or write it again (%w)", f.name, err)
}

// invalid is the error of a row. Rows are counted from 1 in messages.
func (f *File) invalid(row int64, format string, args ...any) error {
	return param.Errorf(param.Invalid, "%s: row %d: %s", f.name, row+1, fmt.Sprintf(format, args...))
}

// unexpected converts io.EOF to io.ErrUnexpectedEOF, for places where the data must not end.
func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}
