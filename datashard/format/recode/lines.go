package recode

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// ByteOrderMark is that of UTF-8, with which some programs begin a file.
var ByteOrderMark = []byte("\xEF\xBB\xBF")

// OddLineEnds reports whether lines end in \r (classic Mac OS) or \r\r\n (converted twice). With quotes, a quoted \n is
// ignored.
func OddLineEnds(head []byte, quotes bool) bool {
	first := bytes.IndexByte(head, '\r')
	if first < 0 || bytes.HasPrefix(head[first:], []byte("\r\n")) {
		return false
	}
	if feed := bytes.IndexByte(head, '\n'); feed < 0 || bytes.HasPrefix(head[first:], []byte("\r\r\n")) &&
		feed == first+2 {
		return true
	} else if !quotes || bytes.IndexByte(head[:feed], '"') < 0 {
		return false
	}
	quoted := false
	for _, c := range head {
		if c == '"' {
			quoted = !quoted
		}
		if c == '\n' && !quoted {
			return false
		}
	}
	return true
}

// EndLines copies text with \n in place of \r, \r\n and \r\r\n.
func EndLines(to *bufio.Writer, from *bufio.Reader) error {
	for {
		line, err := from.ReadSlice('\r')
		if _, err := to.Write(bytes.TrimSuffix(line, []byte{'\r'})); err != nil {
			return err
		}
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		if next, _ := from.Peek(2); bytes.HasPrefix(next, []byte("\r\n")) {
			_, _ = from.Discard(2) // Peek has buffered them
		} else if bytes.HasPrefix(next, []byte("\n")) {
			_, _ = from.Discard(1)
		}
		if err := to.WriteByte('\n'); err != nil {
			return err
		}
	}
}

// RewriteLines returns a recoder that converts each line. convert appends the new line without its newline. longest
// is the limit for the new lines.
func RewriteLines(convert func(dst, line []byte) []byte, longest int64) func(*bufio.Writer, *bufio.Reader) error {
	return func(to *bufio.Writer, from *bufio.Reader) error {
		var line []byte
		for number := int64(1); ; number++ {
			var err error
			line, err = appendLine(line[:0], from, 2*longest) // the new line may be shorter
			if errors.Is(err, bufio.ErrBufferFull) {
				return LongLineError{number}
			}
			if err != nil && !errors.Is(err, io.EOF) {
				return err
			}
			if len(line) == 0 {
				return nil
			}
			converted := convert(to.AvailableBuffer(), bytes.TrimPrefix(line, ByteOrderMark))
			if _, err := to.Write(append(converted, '\n')); err != nil {
				return err
			}
		}
	}
}

// LongLineError is how a recoder, which does not know the file's name, refuses the line with a number.
type LongLineError struct{ Number int64 }

func (LongLineError) Error() string { return "the line is too long" }

// appendLine appends the next line with its newline. It stops with bufio.ErrBufferFull beyond longest bytes.
func appendLine(line []byte, from *bufio.Reader, longest int64) ([]byte, error) {
	for {
		part, err := from.ReadSlice('\n')
		line = append(line, part...)
		if !errors.Is(err, bufio.ErrBufferFull) || int64(len(line)) > longest {
			return line, err
		}
	}
}
