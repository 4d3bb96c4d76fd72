package serve

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
)

const (
	freeBytes     = 8 << 10   // calls up to this size are not counted: the connection limit bounds them
	smallBytes    = 32 << 10  // calls with a body up to this size never queue, unless they ask for long lists
	keptBytes     = 256 << 10 // buffers up to this size are reused
	largeBytes    = 1 << 20   // calls above this size are large
	reservedBytes = 64 << 20  // the extra budget that large calls cannot use
)

// memoryBudget bounds the total memory of all request and response bodies.
type memoryBudget struct {
	most int64 // the limit for large calls; others may exceed it by reservedBytes
	used atomic.Int64
}

// reserve grows the call's share of the memory budget to bytes, or fails if the budget is exhausted.
func (c *call) reserve(bytes int) error {
	if bytes <= max(c.reserved, freeBytes) {
		return nil
	}
	b, more := &c.server.memory, int64(bytes-c.reserved)
	most := max(b.most, reservedBytes)
	if bytes <= largeBytes {
		most += reservedBytes
	}
	if b.used.Add(more) > most {
		b.used.Add(-more)
		return httpErrorf(http.StatusServiceUnavailable, "the server currently has no memory for large requests: retry, or send fewer rows per request")
	}
	c.reserved = bytes
	return nil
}

// readBody reads and decompresses the body. The buffer grows with the bytes received, not with Content-Length, and
// keeps one spare byte at its end.
func (c *call) readBody(q *http.Request) error {
	limits := &c.server.config.Limits
	if q.ContentLength > int64(limits.Body) {
		return c.tooLarge("body", fewerRows)
	}
	from, err := decompress(q)
	for err == nil && len(c.body) <= limits.Body {
		if len(c.body)+1 >= cap(c.body) {
			err = c.growBody(int(q.ContentLength))
			continue
		}
		var n int
		n, err = from.Read(c.body[len(c.body) : cap(c.body)-1])
		c.body = c.body[:len(c.body)+n]
	}
	switch {
	case len(c.body) > limits.Body:
		return c.tooLarge("body", fewerRows)
	case err == io.EOF:
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return httpErrorf(http.StatusRequestTimeout, "the request body did not arrive within %v (--timeout): send it faster, or split it into several requests", limits.Time)
	}
	return fmt.Errorf("cannot read the request body: %w", err)
}

func (c *call) growBody(announced int) error {
	const spare = 2 // one byte to detect the end, and the spare one
	size := min(max(4<<10, 4*cap(c.body)), c.server.config.Limits.Body+spare)
	if size > keptBytes && announced >= len(c.body) {
		size = min(size, announced+spare)
	}
	if err := c.reserve(c.bytes() - cap(c.body) + size); err != nil {
		return err
	}
	c.body = append(make([]byte, 0, size), c.body...)
	return nil
}

const fewerRows = "send fewer rows per request"

func (c *call) tooLarge(what, advice string) error {
	return httpErrorf(http.StatusRequestEntityTooLarge, "the %s exceeds %d bytes (--max-body): %s", what, c.server.config.Limits.Body, advice)
}

func decompress(q *http.Request) (io.Reader, error) {
	switch encoding := strings.ToLower(q.Header.Get("Content-Encoding")); encoding {
	case "", "identity":
		return q.Body, nil
	case "gzip":
		return gzip.NewReader(q.Body)
	case "deflate":
		return zlib.NewReader(q.Body)
	default:
		return nil, httpErrorf(http.StatusUnsupportedMediaType, "unsupported Content-Encoding %.20q: use gzip, deflate or none", encoding)
	}
}

// text returns the body as the parsers expect it: without a byte order mark, and ending in a newline.
func (c *call) text() []byte {
	text := bytes.TrimPrefix(c.body, []byte("\xEF\xBB\xBF"))
	if !bytes.HasSuffix(text, []byte("\n")) {
		text = append(text, '\n')
	}
	return text
}
