package source

import (
	"context"
	"errors"
	"io"

	"parley/internal/param"
)

// File reads one object. It is safe for concurrent use.
type File struct {
	remote *Remote
	object Object
	at     location
	store  store
	ctx    context.Context // bounds all reads; ended by Close
	cancel context.CancelCauseFunc
}

var errClosed = errors.New("the file is closed")

// Object returns the object that the file reads.
func (f *File) Object() Object { return f.object }

// Close cancels all reads. It returns nil.
func (f *File) Close() error {
	f.cancel(errClosed)
	f.remote.readAhead.forget(f)
	return nil
}

// ReadAt implements [io.ReaderAt] with one request for a range at most, and more if it
// fails. Small reads that follow each other share requests. Errors are Corrupt if
// the object changed or the server breaks the rules, Invalid if it cannot send
// ranges or denies access, Retryable if it could not be reached; an ended context
// gives its cause.
func (f *File) ReadAt(p []byte, off int64) (int, error) {
	switch {
	case off < 0:
		return 0, param.Errorf(param.Invalid, "%s: read at the negative offset %d", f.at.name, off)
	case off >= f.object.Size && len(p) > 0:
		return 0, io.EOF
	case f.object.Packed:
		return 0, param.Errorf(param.Invalid, "%s: is stored compressed (Content-Encoding), so it can only be read sequentially", f.at.name)
	case f.object.Sequential:
		return 0, noRanges(f.at.name)
	}
	there := p[:min(int64(len(p)), max(f.object.Size-off, 0))]
	var n int
	var err error
	if len(there) <= smallRead && f.ctx.Err() == nil {
		x := f.remote.readAhead.acquire(f, off)
		n, err = x.read(there, off)
		f.remote.readAhead.release(x)
	} else {
		n, err = f.request(there, off)
	}
	if err == nil && n < len(p) {
		err = io.EOF
	}
	return n, err
}

// request fills p from off, bypassing the read-ahead cache. The range must lie within the file.
func (f *File) request(p []byte, off int64) (int, error) {
	s := f.section(f.ctx, off, off+int64(len(p)))
	defer s.drop()
	n, err := io.ReadFull(s, p)
	if err == nil {
		err = s.finish()
	}
	return n, err
}

func noRanges(name string) error {
	return param.Errorf(param.Invalid, "%s: the server does not support range requests: the file can only be read sequentially, so download it and give the file, or use a server that supports ranges", name)
}

// Stream returns a reader of the whole object, decompressed if it is Packed. It needs no range requests, and ends with
// ctx or the file's context. Errors are those of [File.ReadAt]. The caller closes it.
func (f *File) Stream(ctx context.Context) io.ReadCloser {
	ctx, cancel := context.WithCancelCause(ctx)
	unbind := context.AfterFunc(f.ctx, func() { cancel(context.Cause(f.ctx)) })
	s := f.section(ctx, 0, f.object.Size)
	s.skips = true
	var r io.ReadCloser = &objectStream{rangeReader: s, end: func() { unbind(); cancel(errClosed) }}
	if f.object.Packed {
		r = &gzipStream{ReadCloser: r, name: f.at.name}
	}
	return r
}

type objectStream struct {
	*rangeReader
	end func()
}

// Close implements [io.Closer]. It returns nil.
func (s *objectStream) Close() error {
	s.end()
	s.drop()
	return nil
}

// rangeReader reads the bytes [pos, end) of an object, and resumes with a new request after a
// failure.
type rangeReader struct {
	*File
	ctx      context.Context
	pos, end int64
	skips    bool // discard the bytes before pos if the server ignores the range
	body     io.ReadCloser
	whole    bool  // the body is the whole object
	failure  error // of the body, to be dealt with at the next read
}

func (f *File) section(ctx context.Context, pos, end int64) *rangeReader {
	return &rangeReader{File: f, ctx: ctx, pos: pos, end: end}
}

// Read implements [io.Reader]. It gives [io.EOF] when all bytes were read, never
// before.
func (s *rangeReader) Read(p []byte) (int, error) {
	if s.pos == s.end {
		if err := s.finish(); err != nil {
			return 0, err
		}
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), s.end-s.pos)]
	n := 0
	for n == 0 && len(p) > 0 {
		if s.ctx.Err() != nil {
			return 0, context.Cause(s.ctx)
		}
		err := s.remote.retry(s.ctx, s.at.name, func() (err error) {
			begun := s.body != nil
			n, err = s.try(p)
			if n > 0 {
				s.failure = err
				return nil
			}
			if err != nil {
				s.drop()
			}
			if begun {
				return afterProgress(err)
			}
			return err
		})
		if err != nil {
			return 0, s.whyChanged(err)
		}
	}
	return n, nil
}

// try reads once from the body, which it requests if necessary.
func (s *rangeReader) try(p []byte) (int, error) {
	if err := s.failure; err != nil {
		s.failure = nil
		return 0, err
	}
	if s.body == nil {
		if err := s.request(); err != nil {
			return 0, err
		}
	}
	n, err := s.body.Read(p)
	s.pos += int64(n)
	switch {
	case errors.Is(err, io.EOF) && s.pos < s.end:
		err = &transientError{err: io.ErrUnexpectedEOF}
	case errors.Is(err, io.EOF):
		err = nil
	case err != nil:
		err = classifyConnError(s.at.name, err)
	}
	return n, err
}

func (s *rangeReader) request() error {
	a, err := s.store.get(s.ctx, s.at, s.object.Tag, s.pos, s.end)
	if err != nil {
		return err
	}
	s.body, s.whole = a.body, a.whole
	if err := a.check(s.object, s.at.name, s.pos, s.end); err != nil {
		return err // the caller drops the body
	}
	if !a.whole || s.pos == 0 {
		return nil
	}
	if !s.skips {
		return noRanges(s.at.name)
	}
	if _, err = io.CopyN(io.Discard, s.body, s.pos); err != nil {
		return classifyConnError(s.at.name, err)
	}
	return nil
}

// finish makes sure that the server sends no more than it was asked for, and gives
// the connection back.
func (s *rangeReader) finish() error {
	if s.body == nil || s.whole && s.end < s.object.Size {
		return nil
	}
	var more [1]byte
	n, _ := s.body.Read(more[:]) // all bytes were read, so an error does not matter
	s.drop()
	if n > 0 {
		return param.Errorf(param.Corrupt, "%s: the server sent more bytes than requested: it violates HTTP, so copy the file to another server", s.at.name)
	}
	return nil
}

func (s *rangeReader) drop() {
	if s.body != nil {
		s.body.Close()
		s.body = nil
	}
}

// errRetagged marks errors that say that an object has another ETag than when it was listed.
var errRetagged = errors.New("another ETag")

// retagged is like changed, but the error also matches errRetagged.
func retagged(name, was, is string) error {
	return &param.Error{Kind: param.Corrupt, Err: &etagChangedError{changed(name, was, is)}}
}

type etagChangedError struct{ error }

func (m *etagChangedError) Is(target error) bool { return target == errRetagged }
func (m *etagChangedError) Unwrap() error        { return m.error }

// mirrorTries is how many times whyChanged requests the ETag before it accepts that the object has changed. If two
// mirrors answer at random, the chance that all responses come from the same one is 1/16.
const mirrorTries = 5

// whyChanged replaces an ETag mismatch by a better error if its cause is mirrors that give one file different ETags.
func (s *rangeReader) whyChanged(err error) error {
	if !errors.Is(err, errRetagged) || s.object.Tag == "" {
		return err
	}
	before := ""
	for range mirrorTries {
		a, failed := s.store.get(s.ctx, s.at, "", 0, 1)
		if failed != nil {
			return err
		}
		a.body.Close()
		if a.total != s.object.Size {
			return err
		}
		if a.tag == s.object.Tag || before != "" && a.tag != before {
			return param.Errorf(param.Invalid, "%s: the server returns a different ETag for the same file from request to request, as mirrors behind one host name do, so changes cannot be detected: name one of these servers, or download the file", s.at.name)
		}
		before = a.tag
	}
	return err
}
