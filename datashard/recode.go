package datashard

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/libsvm"
)

// recoder returns a function that normalizes a file, or nil if it needs none. It handles UTF-16, unusual line endings,
// multi-line JSON, libffm and "::" separators, and notes the last two in h.
func (hr *headReader) recoder(head []byte, h *fileHeader) func(to *bufio.Writer, from *bufio.Reader) error {
	order := utf16ByteOrder(head)
	text := bytes.TrimPrefix(head, byteOrderMark)
	switch {
	case order != nil:
		return func(to *bufio.Writer, from *bufio.Reader) error { return fromUTF16(to, from, order) }
	case hr.stored.name == "jsonl" && jsonl.IsMultiline(text):
		return jsonl.Lines
	case oddLineEnds(head, hr.stored.quotes):
		return endLines
	case hr.stored.name == "libsvm" && libsvm.IsFFM(text):
		h.FFM, h.SharedIDs = true, libsvm.SharesIDs(text)
		return rewriteLines(libsvm.AppendWithoutFields, hr.sizes.line)
	case hr.stored.name == "csv" && csv.HasColons(text, len(hr.policy.Columns)):
		h.Colons = true
		return rewriteLines(csv.AppendFromColons, hr.sizes.line)
	}
	return nil
}

// recode returns a file as normalized text, and its first bytes. It closes f if it replaces it or fails.
func (d *decoder) recode(ctx context.Context, f *textFile, h *fileHeader) (*textFile, []byte, error) {
	converted := h.Unpacked.Format != ""
	head, err := d.heads.head(f, new([]byte))
	if err == nil && !converted {
		err = d.checkType(f, head)
	}
	if err != nil {
		_ = f.close() // read only
		return nil, nil, err
	}
	if converted {
		return f, head, nil
	}
	change := d.heads.recoder(head, h)
	if change == nil {
		return f, head, nil
	}
	defer f.close() // read only
	text, err := d.spooler.spool(f.path, f.size, func(to *bufio.Writer) error { return change(to, bufio.NewReaderSize(f.reader(ctx), 128<<10)) })
	if long, ok := errors.AsType[longLineError](err); ok {
		err = errLongRow(f.path, long.number, d.sizes.line, false)
	}
	if err != nil {
		return nil, nil, err
	}
	return d.recode(ctx, text, h)
}

// utf16ByteOrder returns the order of the bytes of UTF-16 text, nil for other text. Without a byte
// order mark, every second byte of western text is 0.
func utf16ByteOrder(head []byte) binary.ByteOrder {
	switch {
	case bytes.HasPrefix(head, []byte("\xFF\xFE")) && !bytes.HasPrefix(head, []byte("\xFF\xFE\x00\x00")): // which is UTF-32
		return binary.LittleEndian
	case bytes.HasPrefix(head, []byte("\xFE\xFF")):
		return binary.BigEndian
	}
	head = head[:min(len(head), 1000)&^1]
	var zeros [2]int
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	switch {
	case len(head) < 4:
	case zeros[0] == 0 && 4*zeros[1] > len(head):
		return binary.LittleEndian
	case zeros[1] == 0 && 4*zeros[0] > len(head):
		return binary.BigEndian
	}
	return nil
}

// fromUTF16 copies text without its byte order mark.
func fromUTF16(to *bufio.Writer, from *bufio.Reader, order binary.ByteOrder) error {
	var pair [2]byte
	var first rune // of a surrogate pair, 0 for none
	for begin := true; ; begin = false {
		_, err := io.ReadFull(from, pair[:])
		r := rune(order.Uint16(pair[:]))
		if err != nil {
			r = utf8.RuneError
		}
		if errors.Is(err, io.EOF) && first == 0 {
			return nil
		}
		if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		if first != 0 {
			if both := utf16.DecodeRune(first, r); both != utf8.RuneError {
				r = both
			} else {
				_, _ = to.WriteRune(utf8.RuneError) // Flush returns the errors
			}
			first = 0
		}
		switch {
		case err != nil:
			_, err = to.WriteRune(r)
			return err
		case 0xD800 <= r && r < 0xDC00:
			first = r
		case !begin || r != '\uFEFF':
			if _, err := to.WriteRune(r); err != nil {
				return err
			}
		}
	}
}

// oddLineEnds reports whether lines end in \r (classic Mac OS) or \r\r\n (converted twice). With quotes, a quoted \n is
// ignored.
func oddLineEnds(head []byte, quotes bool) bool {
	first := bytes.IndexByte(head, '\r')
	if first < 0 || bytes.HasPrefix(head[first:], []byte("\r\n")) {
		return false
	}
	if feed := bytes.IndexByte(head, '\n'); feed < 0 || bytes.HasPrefix(head[first:], []byte("\r\r\n")) && feed == first+2 {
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

// endLines copies text with \n in place of \r, \r\n and \r\r\n.
func endLines(to *bufio.Writer, from *bufio.Reader) error {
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

// rewriteLines returns a recoder that converts each line. convert appends the new line without its newline. longest
// is the limit for the new lines.
func rewriteLines(convert func(dst, line []byte) []byte, longest int64) func(*bufio.Writer, *bufio.Reader) error {
	return func(to *bufio.Writer, from *bufio.Reader) error {
		var line []byte
		for number := int64(1); ; number++ {
			var err error
			line, err = appendLine(line[:0], from, 2*longest) // the new line may be shorter
			if errors.Is(err, bufio.ErrBufferFull) {
				return longLineError{number}
			}
			if err != nil && !errors.Is(err, io.EOF) {
				return err
			}
			if len(line) == 0 {
				return nil
			}
			converted := convert(to.AvailableBuffer(), bytes.TrimPrefix(line, byteOrderMark))
			if _, err := to.Write(append(converted, '\n')); err != nil {
				return err
			}
		}
	}
}

// longLineError is how a recoder, which does not know the file's name, refuses the line with a number.
type longLineError struct{ number int64 }

func (longLineError) Error() string { return "the line is too long" }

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
