package source

import (
	"context"
	"io"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Prefix reads and writes the objects under an s3:// prefix by their relative names, as
// internal/storage/checkpoint requires of a store. It is safe for concurrent use.
type Prefix struct {
	remote *Remote
	store  *s3Store
	at     location // its key is empty or ends with /
}

// Prefix returns the store under an s3:// URL, with or without a trailing slash. It makes no request. Errors are Invalid.
func (r *Remote) Prefix(url string) (*Prefix, error) {
	at, store, err := r.open(url)
	if err != nil {
		return nil, err
	}
	s, ok := store.(*s3Store)
	if !ok {
		return nil, readOnlyStore(at, "a directory or s3://bucket/prefix")
	}
	if at.key != "" && !strings.HasSuffix(at.key, "/") {
		at = at.with(at.key + "/")
	}
	return &Prefix{remote: r, store: s, at: at}, nil
}

// String returns the URL, without a / at its end.
func (p *Prefix) String() string { return strings.TrimSuffix(p.at.name, "/") }

func (p *Prefix) object(name string) location { return p.at.with(p.at.key + name) }

// Write creates an object atomically, buffering 16 MB at a time. After an error it may exist all the same, if the last
// response was lost.
func (p *Prefix) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	return p.upload(ctx, name, false, write)
}

// Create is Write, but never replaces an object: the error is then fs.ErrExist. It is a conditional write.
func (p *Prefix) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	return p.upload(ctx, name, true, write)
}

func (p *Prefix) upload(ctx context.Context, name string, exclusive bool, write func(io.Writer) error) error {
	u, err := p.remote.Create(ctx, p.object(name).name)
	if err != nil {
		return err
	}
	u.exclusive = exclusive
	if err := write(u); err != nil {
		u.Abort() // err says more
		return param.Errorf(param.KindOf(err), "write %s: %w", p.object(name).name, err)
	}
	return u.Commit()
}

// Open returns a reader of an object at the version that it has now; the context
// bounds its reads. If there is none, errors.Is(err, fs.ErrNotExist).
func (p *Prefix) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	o, err := p.remote.probe(ctx, p.store, p.object(name))
	if err != nil {
		return nil, err
	}
	f, err := p.remote.Open(ctx, o)
	if err != nil {
		return nil, err
	}
	return &owningStream{f.Stream(ctx), f}, nil
}

// owningStream is a stream that closes its file when it is closed.
type owningStream struct {
	io.ReadCloser
	file *File
}

// Close implements [io.Closer]. It returns nil.
func (w *owningStream) Close() error {
	w.ReadCloser.Close() // it returns nil too
	return w.file.Close()
}

// List returns the names that begin with the given one, sorted; it is no error if
// there are none.
func (p *Prefix) List(ctx context.Context, prefix string) ([]string, error) {
	at := p.object(prefix)
	objects, err := p.remote.list(ctx, p.store, at, at.key, true, func(string) bool { return true })
	return buffer.Map(objects, func(o Object) string { return strings.TrimPrefix(o.Name, p.at.name) }), err
}

// Remove removes an object. It is no error if there is none.
func (p *Prefix) Remove(ctx context.Context, name string) error {
	return p.remote.Delete(ctx, p.object(name).name)
}
