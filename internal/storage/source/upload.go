package source

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"parley/internal/param"
)

// partSize is how much of an upload is kept in memory to be sent at a time.
const partSize = 16 << 20

// sizeOfPart returns the size of part i. Some stores require equal parts, so they grow only after 64 GB. maxParts of
// them hold 2 TB.
func sizeOfPart(i int) int { return partSize << max(0, i/1000-3) }

// maxParts is S3's limit for a multipart upload.
const maxParts = 10_000

// Upload writes an S3 object atomically: it becomes visible, and replaces an existing object, only
// when [Upload.Commit] succeeds. Only one goroutine at a time may use it.
type Upload struct {
	remote *Remote
	ctx    context.Context
	store  *s3Store
	at     location
	// exclusive says that the upload must not replace an object. Commit then fails with fs.ErrExist.
	exclusive bool

	id    string // of the multipart upload, once there is more than a part
	parts []minio.CompletePart
	part  []byte // to be sent next
	size  int64
	err   error // set once the upload is committed or has failed
}

var (
	errCommitted = errors.New("the upload is committed")
	errAborted   = errors.New("the upload was aborted")
)

// Create begins to write the object of an s3:// URL. The context bounds all of the
// upload. The caller ends it with [Upload.Commit] or [Upload.Abort], which may be
// deferred in any case.
func (r *Remote) Create(ctx context.Context, url string) (*Upload, error) {
	at, s, err := r.writable(url)
	if err != nil {
		return nil, err
	}
	return &Upload{remote: r, ctx: ctx, store: s, at: at}, nil
}

func (r *Remote) writable(url string) (location, *s3Store, error) {
	at, store, err := r.open(url)
	if err != nil {
		return at, nil, err
	}
	s, ok := store.(*s3Store)
	if !ok {
		return at, nil, readOnlyStore(at, "a file or s3://bucket/key")
	}
	if at.key == "" || strings.HasSuffix(at.key, "/") {
		return at, nil, param.Errorf(param.Invalid, "%s: names no object to write: give a key that does not end with /", at.name)
	}
	return at, s, nil
}

// readOnlyStore is the error for a write to a store other than S3.
func readOnlyStore(at location, instead string) error {
	if at.url != nil {
		return param.Errorf(param.Invalid, "%s: cannot write to http and https: use %s", at.name, instead)
	}
	return param.Errorf(param.Invalid, "%s: %s:// is read-only: use %s", at.name, at.scheme(), instead)
}

// Write implements [io.Writer]. It keeps what it gets until there is a part to send;
// then it returns when that was sent. An error ends the upload.
func (u *Upload) Write(p []byte) (int, error) {
	if u.err != nil {
		return 0, u.err
	}
	written := 0
	for written < len(p) {
		full := sizeOfPart(len(u.parts))
		if len(u.part) == full {
			if u.err = u.send(); u.err != nil {
				return written, u.err
			}
			continue
		}
		n := min(len(p)-written, full-len(u.part))
		u.part = append(u.part, p[written:written+n]...)
		written += n
	}
	u.size += int64(written)
	return written, nil
}

func (u *Upload) send() error {
	if len(u.parts) == maxParts {
		return param.Errorf(param.Invalid, "%s: the object exceeds the limit of %d bytes: split it into several", u.at.name, u.size)
	}
	if u.id == "" {
		if err := u.retry(func() (err error) {
			u.id, err = u.store.of(u.at.bucket).NewMultipartUpload(u.ctx, u.at.bucket, u.at.key, u.store.writing)
			return err
		}); err != nil {
			return err
		}
	}
	number, sum := len(u.parts)+1, sum(u.part)
	return u.retry(func() error {
		done, err := u.store.of(u.at.bucket).PutObjectPart(u.ctx, u.at.bucket, u.at.key, u.id, number, bytes.NewReader(u.part), int64(len(u.part)),
			minio.PutObjectPartOptions{Md5Base64: sum})
		if err == nil {
			u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: done.ETag})
			u.part = u.part[:0]
		}
		return err
	})
}

// sum returns the Content-MD5 of p.
func sum(p []byte) string {
	s := md5.Sum(p)
	return base64.StdEncoding.EncodeToString(s[:])
}

// retry makes a request until it succeeds.
func (u *Upload) retry(do func() error) error {
	return u.remote.retry(u.ctx, u.at.name, func() error { return u.store.explain(u.at, do()) })
}

// Commit sends what is left and makes the object appear. If it fails, the upload is
// given up and nothing has changed, unless the error is Retryable: then the response
// may have been lost, and the object may be there. Only the first call does
// anything; others return what it did.
func (u *Upload) Commit() error {
	switch {
	case errors.Is(u.err, errCommitted):
		return nil
	case u.err != nil: // a write has failed, or the upload was aborted
	case u.id == "":
		u.err = u.whole()
	default:
		if u.err = u.send(); u.err == nil {
			u.err = u.complete()
		}
	}
	if u.err != nil {
		u.forget() // err says more
		return u.err
	}
	u.err, u.part = errCommitted, nil
	return nil
}

// whole uploads an object that fits into one part.
func (u *Upload) whole() error {
	sum := sum(u.part)
	return u.finish(u.store.writing, func(options minio.PutObjectOptions) error {
		_, err := u.store.of(u.at.bucket).PutObject(u.ctx, u.at.bucket, u.at.key, bytes.NewReader(u.part), int64(len(u.part)), sum, "", options)
		return err
	})
}

// complete assembles the object from its uploaded parts.
func (u *Upload) complete() error {
	return u.finish(minio.PutObjectOptions{}, func(options minio.PutObjectOptions) error {
		_, err := u.store.of(u.at.bucket).CompleteMultipartUpload(u.ctx, u.at.bucket, u.at.key, u.id, u.parts, options)
		return err
	})
}

// finish makes the request by which the object appears, until it succeeds. If its response is lost, the retry is refused,
// since the parts are gone or the object exists. That counts as success if the object is the upload's.
func (u *Upload) finish(options minio.PutObjectOptions, request func(minio.PutObjectOptions) error) error {
	isRetry := false
	return u.remote.retry(u.ctx, u.at.name, func() error {
		err := u.conditionally(options, request)
		refusal, _ := errors.AsType[minio.ErrorResponse](err)
		exists := u.exclusive && refusal.StatusCode == http.StatusPreconditionFailed
		mayBeOwn := isRetry && (exists || refusal.Code == minio.NoSuchUpload)
		isRetry = true
		switch {
		case mayBeOwn && u.isThere():
			return nil
		case exists:
			return param.Errorf(param.Retryable, "%s: %w", u.at.name, fs.ErrExist)
		case u.exclusive && refusal.StatusCode == http.StatusConflict: // S3 asks to retry after concurrent requests
			return &transientError{err: param.Errorf(param.Retryable, "the server returned 409 (%s)", refusal.Code)}
		}
		return u.store.explain(u.at, err)
	})
}

// conditionally makes a request, with If-None-Match if the upload is exclusive. If the store does not implement that
// header, it looks for the object first, which is not atomic.
func (u *Upload) conditionally(options minio.PutObjectOptions, request func(minio.PutObjectOptions) error) error {
	if !u.exclusive {
		return request(options)
	}
	conditional := options
	conditional.SetMatchETagExcept("*")
	err := request(conditional)
	if minio.ToErrorResponse(err).StatusCode != http.StatusNotImplemented {
		return err
	}
	_, err = u.store.of(u.at.bucket).StatObject(u.ctx, u.at.bucket, u.at.key, u.store.reading())
	switch {
	case err == nil:
		return minio.ErrorResponse{StatusCode: http.StatusPreconditionFailed, Code: minio.PreconditionFailed}
	case minio.ToErrorResponse(err).StatusCode != http.StatusNotFound:
		return err
	}
	return request(options)
}

// isThere reports whether the object exists with the upload's content. Of a multipart upload it compares only the size and
// the number of parts.
func (u *Upload) isThere() bool {
	client := u.store.of(u.at.bucket)
	if u.id != "" {
		info, err := client.StatObject(u.ctx, u.at.bucket, u.at.key, u.store.reading())
		return err == nil && info.Size == u.size && strings.HasSuffix(info.ETag, fmt.Sprintf("-%d", len(u.parts)))
	}
	var stored []byte // the ETag would not do: that of an encrypted object is no hash of its content
	err := u.retry(func() error {
		body, _, _, err := client.GetObject(u.ctx, u.at.bucket, u.at.key, u.store.reading())
		if err != nil {
			return err
		}
		defer body.Close() // read only
		stored, err = io.ReadAll(io.LimitReader(body, u.size+1))
		return err
	})
	return err == nil && bytes.Equal(stored, u.part)
}

// Abort cancels the upload unless it was committed, and deletes its parts even if the context has ended. After an
// error, the parts stay until the bucket's lifecycle rules remove them.
func (u *Upload) Abort() error {
	if errors.Is(u.err, errCommitted) {
		return nil
	}
	u.err = cmp.Or(u.err, errAborted)
	return u.forget()
}

// forget removes the parts.
func (u *Upload) forget() error {
	id := u.id
	u.id, u.part = "", nil
	if id == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), u.remote.options.Timeout)
	defer cancel()
	return u.remote.retry(ctx, u.at.name, func() error {
		return u.store.explain(u.at, u.store.of(u.at.bucket).AbortMultipartUpload(ctx, u.at.bucket, u.at.key, id))
	})
}

// Delete removes the object of an s3:// URL. A missing object is not an error.
func (r *Remote) Delete(ctx context.Context, url string) error {
	at, s, err := r.writable(url)
	if err != nil {
		return err
	}
	err = r.retry(ctx, at.name, func() error {
		return s.explain(at, s.of(at.bucket).RemoveObject(ctx, at.bucket, at.key, minio.RemoveObjectOptions{}))
	})
	if isMissing(err) {
		return nil
	}
	return err
}
