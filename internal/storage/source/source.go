// Package source reads remote files: from web servers, S3, Google Cloud Storage, Azure Blob Storage
// and HDFS. It also writes results to S3.
//
// [Remote] is the main type. [Remote.List] expands a URL into objects, each pinned to its current
// version. [Remote.Open] returns a [File], which reads a range of an object or all of it. Transient
// failures are retried, and an interrupted download is resumed, so callers get either the right
// bytes or an error that says what is wrong. [Remote.Create] and [Remote.Put] write an S3 object
// atomically.
//
// node and cmd/parley pass a Remote to datashard, which declares the small interface that it needs.
// URLs may contain credentials, but names, errors and logs never do. Many goroutines may use a
// Remote and a File at once, but only one at a time a stream or an [Upload]. No goroutine
// outlives a call. [Remote.Close] ends those of idle connections.
package source

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"sync"
	"time"

	"parley/internal/param"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// Object is one file of a remote dataset, at the version that was listed.
type Object struct {
	// Name is the URL as it may be shown: without user, password, query and
	// fragment. Names of one listing are unique and sorted.
	Name string
	// Size is in bytes.
	Size int64
	// Tag identifies the version of the content: the ETag, else the date of Last-Modified, else empty. Reads fail if
	// the object has changed to another version. Without a tag, only a change of length is detected.
	Tag string
	// Modified is when it was written. It is known for objects below a prefix or of a glob.
	Modified time.Time
	// Sequential says that the server cannot send parts: [File.Stream] works,
	// [File.ReadAt] does not.
	Sequential bool
	// Packed says that the object is stored compressed, though its name does not say so:
	// [File.Stream] unpacks it, and Size is what is stored. Such an object is Sequential.
	// Only an object that was asked for by its name is known to be packed.
	Packed bool
	// Commit says whether its writer has finished its directory. It is known for objects below a prefix or of a glob.
	Commit datafile.Commit

	address string // the full URL, which may hold credentials
}

// String returns the name, so that no log shows the credentials of an address.
func (o Object) String() string { return o.Name }

// GoString returns the name too.
func (o Object) GoString() string { return o.Name }

// Options are those of a [Remote]; the zero value has the defaults.
type Options struct {
	// Logger gets a line for every failure that is tried again; default: none.
	Logger *slog.Logger
	// Timeout is how long a request may make no progress, neither sending nor
	// receiving a byte: longer for slow stores, shorter to notice dead ones
	// sooner. Default 30 s.
	Timeout time.Duration
	// Tries is how many attempts in a row may fail without any progress before
	// an operation does. Default 5.
	Tries int
	// Patience replaces Tries for a store that is throttling: it is how long an operation keeps trying. Default 5 minutes.
	Patience time.Duration
	// Waits, if set, is called with the reason and length of each pause for a throttling store, from many goroutines.
	Waits func(why string, pause time.Duration)
	// Backoff is the pause after a first failure. It doubles with every further
	// one, up to the Timeout, and is shortened at random by up to half so that
	// many nodes do not come back at once. Default 500 ms.
	Backoff time.Duration
	// Getenv reads the environment, which says how to reach S3 (see docs/guides/sources.md).
	// Default os.Getenv.
	Getenv func(string) string
}

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.Timeout = cmp.Or(o.Timeout, 30*time.Second)
	o.Tries = cmp.Or(o.Tries, 5)
	o.Patience = cmp.Or(o.Patience, 5*time.Minute)
	o.Backoff = cmp.Or(o.Backoff, 500*time.Millisecond)
	if o.Waits == nil {
		o.Waits = func(string, time.Duration) {}
	}
	if o.Getenv == nil {
		o.Getenv = os.Getenv
	}
	return o
}

// Remote opens URLs. It is safe for concurrent use.
type Remote struct {
	options   Options
	transport *IdleTimeoutTransport
	s3        *IdleTimeoutTransport // apart, since only S3 trusts AWS_CA_BUNDLE
	web       *webStore
	readAhead readAheadCache
	buckets   map[string]func() (listableStore, error) // by scheme; made when the first URL comes
}

// New returns a Remote. It makes no request and reads no environment yet.
func New(o Options) *Remote {
	r := &Remote{options: o.withDefaults(), buckets: map[string]func() (listableStore, error){}}
	r.transport = NewIdleTimeoutTransport(r.options.Timeout)
	r.web = newWebStore(r.transport)
	r.s3 = NewIdleTimeoutTransport(r.options.Timeout)
	r.s3.limit = maxResponseBytes
	for scheme, kind := range buckets {
		r.buckets[scheme] = sync.OnceValues(func() (listableStore, error) { return kind.make(r) })
	}
	return r
}

// Close ends idle connections. It does not wait for open files.
func (r *Remote) Close() {
	r.transport.CloseIdleConnections()
	r.s3.CloseIdleConnections()
}

// store reads byte ranges from one kind of server.
type store interface {
	// get asks for the bytes [from, to) of the version tag, or of any if it is
	// empty. Errors are transient or final.
	get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error)
}

// open parses a URL and returns its store.
func (r *Remote) open(url string) (location, store, error) {
	at, err := parse(url)
	if err != nil {
		return at, nil, err
	}
	if at.bucket == "" {
		return at, r.web, nil
	}
	s, err := r.buckets[at.scheme()]()
	return at, s, err
}

// List returns the objects that a URL stands for, sorted by name; there is at
// least one. s3://bucket/key is one object; s3://bucket/prefix/ is all below it but
// for those with a path part that begins with "." or "_"; in
// s3://bucket/pre*fix/*.csv the patterns *, ? and [a-z] match within a path part. All
// schemes but http and https have these forms.
// http and https URLs are one object. Errors are Invalid if the URL, the
// credentials or the server are at fault and Retryable if the server cannot be
// reached. If there is nothing, errors.Is(err, fs.ErrNotExist).
func (r *Remote) List(ctx context.Context, url string) ([]Object, error) {
	return r.ListPartitions(ctx, url, nil)
}

// ListPartitions is List without any request below a key=value directory that is not selected. As with partition.Walk,
// it may return more than is selected.
func (r *Remote) ListPartitions(ctx context.Context, url string, selected *partition.Selector) ([]Object, error) {
	at, store, err := r.open(url)
	if err != nil {
		return nil, err
	}
	if s, ok := store.(listableStore); ok {
		return r.listBucket(ctx, s, at, selected)
	}
	o, err := r.probe(ctx, store, at)
	if err != nil {
		return nil, err
	}
	return []Object{o}, nil
}

// Exists reports whether there is an object of exactly this URL.
func (r *Remote) Exists(ctx context.Context, url string) (bool, error) {
	at, store, err := r.open(url)
	if err != nil {
		return false, err
	}
	_, err = r.probe(ctx, store, at)
	if isMissing(err) {
		return false, nil
	}
	return err == nil, err
}

// Open returns a file that reads the object; it makes no request. The context
// bounds all reads of the file. The object comes from [Remote.List]; one that was
// made by hand is read from its Name.
func (r *Remote) Open(ctx context.Context, o Object) (*File, error) {
	at, store, err := r.open(cmp.Or(o.address, o.Name))
	if err != nil {
		return nil, err
	}
	if o.Size < 0 {
		return nil, param.Errorf(param.Invalid, "%s: an object of %d bytes", at.name, o.Size)
	}
	f := &File{remote: r, object: o, at: at, store: store}
	f.ctx, f.cancel = context.WithCancelCause(ctx)
	return f, nil
}

// Put writes size bytes of body, or all of it if size is negative, as the object
// of an s3:// URL. Either all of it is there afterwards or nothing has changed.
func (r *Remote) Put(ctx context.Context, url string, body io.Reader, size int64) error {
	u, err := r.Create(ctx, url)
	if err != nil {
		return err
	}
	n, err := io.Copy(u, body)
	if err == nil && size >= 0 && n != size {
		err = param.Errorf(param.Invalid, "%s: expected %d bytes to write, but got %d", u.at.name, size, n)
	}
	if err != nil {
		u.Abort() // err says more
		return err
	}
	return u.Commit()
}
