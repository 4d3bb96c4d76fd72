package source

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"strings"

	"parley/internal/param"
)

// rangeResponse is a server's response to a range request.
type rangeResponse struct {
	body  io.ReadCloser
	whole bool // the server has ignored the range
	// The body has the bytes [first, last] of total. They are -1 if unknown, and first and last also for an empty object.
	first, last, total int64
	tag                string
	encoding           string // the header Content-Encoding
}

// newRangeResponse parses the header of a data response. Without Content-Range, the body is the whole object.
func newRangeResponse(name string, header http.Header, body io.ReadCloser) (*rangeResponse, error) {
	a := &rangeResponse{body: body, tag: tagOf(header), encoding: header.Get("Content-Encoding")}
	if value := header.Get("Content-Range"); value != "" {
		var ok bool
		if a.first, a.last, a.total, ok = contentRange(value); !ok {
			body.Close()
			return nil, param.Errorf(param.Corrupt, "%s: the server sent a malformed Content-Range %q: it violates HTTP, so copy the file to another server", name, value)
		}
		return a, nil
	}
	a.whole = true
	a.total = number(header.Get("Content-Length"))
	a.last = a.total - 1
	return a, nil
}

// ranged reads the status and header of a response to a request for a range, whose status is
// 200, 206 or 416.
func ranged(name string, resp *http.Response) (*rangeResponse, error) {
	if resp.StatusCode == http.StatusOK {
		resp.Header.Del("Content-Range")
		return newRangeResponse(name, resp.Header, resp.Body)
	}
	if resp.Header.Get("Content-Range") == "" {
		return nil, param.Errorf(param.Corrupt, "%s: the server returned %s without a Content-Range: it violates HTTP, so copy the file to another server", name, resp.Status)
	}
	a, err := newRangeResponse(name, resp.Header, resp.Body)
	if err == nil && (resp.StatusCode == http.StatusPartialContent) != (a.first >= 0) {
		err = param.Errorf(param.Corrupt, "%s: the server returned %d with the Content-Range %q: it violates HTTP, so copy the file to another server", name, resp.StatusCode, resp.Header.Get("Content-Range"))
	}
	return a, err
}

// isUnsatisfiable reports whether a range was beyond the end of its object, which is then empty or has shrunk. For an empty
// object, emulators send the malformed Content-Range "bytes 0--1/0".
func isUnsatisfiable(resp *http.Response) bool {
	return resp.StatusCode == http.StatusRequestedRangeNotSatisfiable || strings.HasSuffix(resp.Header.Get("Content-Range"), "/0")
}

// tagOf returns what identifies a version.
func tagOf(header http.Header) string {
	return cmp.Or(header.Get("ETag"), header.Get("Last-Modified"))
}

// contentRange parses "bytes 0-9/100", where the total may be *, and "bytes */100",
// whose first and last are -1.
func contentRange(value string) (first, last, total int64, ok bool) {
	value, ok = strings.CutPrefix(value, "bytes ")
	span, size, found := strings.Cut(value, "/")
	if total = number(size); !ok || !found || total < 0 && size != "*" {
		return 0, 0, 0, false
	}
	if span == "*" {
		return -1, -1, total, total >= 0
	}
	from, to, found := strings.Cut(span, "-")
	first, last = number(from), number(to)
	return first, last, total, found && first >= 0 && last >= first && (total < 0 || last < total)
}

// number parses a decimal number, or returns -1.
func number(s string) int64 {
	n, err := strconv.ParseUint(s, 10, 63)
	if err != nil {
		return -1
	}
	return int64(n)
}

// changed says that the object is not the one that was listed.
func changed(name, was, is string) error {
	return param.Errorf(param.Corrupt, "%s: the object changed since it was listed (it was %s, now it is %s): do not modify data that is in use; start again to use the new version", name, was, is)
}

// check verifies that the response is for the bytes [from, to) of o.
func (a *rangeResponse) check(o Object, name string, from, to int64) error {
	switch {
	case o.Tag != "" && a.tag != o.Tag:
		return retagged(name, "version "+o.Tag, "version "+cmp.Or(a.tag, "none"))
	case a.total >= 0 && a.total != o.Size:
		return changed(name, strconv.FormatInt(o.Size, 10)+" bytes", strconv.FormatInt(a.total, 10)+" bytes")
	case !a.whole && (a.first != from || a.last >= to):
		return param.Errorf(param.Corrupt, "%s: the server sent bytes %d to %d instead of %d to %d: it violates HTTP, so copy the file to another server", name, a.first, a.last, from, to-1)
	}
	return nil
}

// missing returns an Invalid error that is fs.ErrNotExist too.
func missing(format string, args ...any) error {
	return &param.Error{Kind: param.Invalid, Err: &notExistError{param.Errorf(param.Invalid, format, args...)}}
}

type notExistError struct{ error }

func (a *notExistError) Is(target error) bool { return target == fs.ErrNotExist }

func isMissing(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// probe requests the first byte of an object. On any server, this one request shows whether the object exists and is
// readable, its size and version, and whether range requests work. A HEAD request would not show the last, and signed
// URLs reject it.
func (r *Remote) probe(ctx context.Context, store store, at location) (Object, error) {
	var o Object
	err := r.retry(ctx, at.name, func() error {
		a, err := store.get(ctx, at, "", 0, 1)
		if err != nil {
			return err
		}
		defer a.body.Close()
		o, err = a.describeObject(at)
		return err
	})
	return o, err
}

// describeObject interprets the response to a probe.
func (a *rangeResponse) describeObject(at location) (Object, error) {
	if a.total < 0 {
		return Object{}, param.Errorf(param.Invalid, "%s: the server does not report its size: download it and give the file", at.name)
	}
	if !a.whole && a.total > 0 && (a.first != 0 || a.last != 0) {
		return Object{}, param.Errorf(param.Corrupt, "%s: the server sent bytes %d to %d instead of the first byte: it violates HTTP, so copy the file to another server", at.name, a.first, a.last)
	}
	packed, err := isPacked(at.name, a.encoding)
	return Object{Name: at.name, Size: a.total, Tag: a.tag, Sequential: packed || a.whole && a.total > 0, Packed: packed, address: at.address()}, err
}
