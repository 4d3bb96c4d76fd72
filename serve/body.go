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
	freeBytes  = 8 << 10   // a call with up to so much memory is not counted: the limit of connections bounds these
	smallBytes = 32 << 10  // a call with such a body never waits for others
	keptBytes  = 256 << 10 // a call with up to so much keeps it for the next request
	largeBytes = 1 << 20   // a call with more is large
	smallRoom  = 64 << 20  // a part of the budget that large calls cannot take
)

// budget bounds the memory of all bodies and answers together.
type budget struct {
	most int64 // for large calls
	used atomic.Int64
}

// hold says that the call has so many bytes now. It is refused if the server has no room for them.
func (c *call) hold(bytes int) error {
	if bytes <= max(c.held, freeBytes) {
		return nil
	}
	b, more := &c.server.memory, int64(bytes-c.held)
	most := max(b.most, smallRoom)
	if bytes <= largeBytes {
		most += smallRoom
	}
	if b.used.Add(more) > most {
		b.used.Add(-more)
		return refuse(http.StatusServiceUnavailable, "the server has no memory left for large requests just now: try again, or send fewer rows at a time")
	}
	c.held = bytes
	return nil
}

// readBody reads and unpacks the body. Its memory grows with what has come, and not with what was announced. One
// byte is free behind it.
func (c *call) readBody(q *http.Request) error {
	limits := &c.server.config.Limits
	if q.ContentLength > int64(limits.Body) {
		return c.tooLarge("body")
	}
	from, err := unpacked(q)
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
		return c.tooLarge("body")
	case err == io.EOF:
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return refuse(http.StatusRequestTimeout, "the body has not arrived within %v (--timeout): send it faster, or in several requests", limits.Time)
	}
	return fmt.Errorf("the body cannot be read: %w", err)
}

func (c *call) growBody(announced int) error {
	const spare = 2 // one byte to see the end, and the free one
	size := min(max(4<<10, 4*cap(c.body)), c.server.config.Limits.Body+spare)
	if size > keptBytes && announced >= len(c.body) {
		size = min(size, announced+spare)
	}
	if err := c.hold(c.bytes() - cap(c.body) + size); err != nil {
		return err
	}
	c.body = append(make([]byte, 0, size), c.body...)
	return nil
}

func (c *call) tooLarge(what string) error {
	return refuse(http.StatusRequestEntityTooLarge, "the %s has more than %d bytes (--max-body): send fewer rows at a time", what, c.server.config.Limits.Body)
}

func unpacked(q *http.Request) (io.Reader, error) {
	switch encoding := strings.ToLower(q.Header.Get("Content-Encoding")); encoding {
	case "", "identity":
		return q.Body, nil
	case "gzip":
		return gzip.NewReader(q.Body)
	case "deflate":
		return zlib.NewReader(q.Body)
	default:
		return nil, refuse(http.StatusUnsupportedMediaType, "the Content-Encoding %.20q is not known: use gzip, deflate or none", encoding)
	}
}

// text returns the body as the parsers want it: without a byte order mark, and with a newline at its end.
func (c *call) text() []byte {
	text := bytes.TrimPrefix(c.body, []byte("\xEF\xBB\xBF"))
	if !bytes.HasSuffix(text, []byte("\n")) {
		text = append(text, '\n')
	}
	return text
}
