package fileheader

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/recode"
	"parley/datashard/rawfile"
	"parley/internal/param"
	"parley/internal/parse/charset"
)

// HeadBytes is how much of a file is read to find its columns.
const HeadBytes = 1 << 20

// Reader finds the Header of a file in its first bytes or in its schema. It is immutable.
type Reader struct {
	Policy   *columnuse.Policy // which columns are wanted, and under which names
	Stored   *format.Spec      // the format of the files
	Sizes    *rawfile.Limits   // bound the length of a line
	Encoding string            // of the files, as in datashard.Source
}

// Head reads the first HeadBytes of a file, or the whole first line of jsonl if that is longer.
func (hr *Reader) Head(f *rawfile.File, buffer *[]byte) ([]byte, error) {
	for n := int64(HeadBytes); ; n *= 2 {
		head, err := f.View(buffer, 0, min(f.Size, n))
		if err != nil || n >= min(f.Size, hr.Sizes.Line) || hr.Stored.Name != "jsonl" ||
			bytes.IndexByte(head, '\n') >= 0 {
			return head, err
		}
	}
}

// IsUTF8 reports whether a file that begins with head needs no decoding.
func (hr *Reader) IsUTF8(head []byte) bool { return charset.Of(head, hr.Encoding) == "" }

// Recoder returns a function that normalizes UTF-8 text, or nil if it needs none. It handles unusual line endings,
// multi-line JSON, libffm and "::" separators, and notes the last two in h.
func (hr *Reader) Recoder(head []byte, h *Header) func(to *bufio.Writer, from *bufio.Reader) error {
	text := bytes.TrimPrefix(head, recode.ByteOrderMark)
	switch {
	case hr.Stored.Name == "jsonl" && jsonl.IsMultiline(text):
		return jsonl.Lines
	case recode.OddLineEnds(head, hr.Stored.Quotes):
		return recode.EndLines
	case hr.Stored.Name == "libsvm" && libsvm.IsFFM(text):
		h.FFM = true
		h.SharedIDs = libsvm.SharesIDs(text)
		return recode.RewriteLines(libsvm.AppendWithoutFields, hr.Sizes.Line)
	case hr.Stored.Name == "csv" && csv.HasColons(text, len(hr.Policy.Columns)):
		h.Colons = true
		return recode.RewriteLines(csv.AppendFromColons, hr.Sizes.Line)
	}
	return nil
}

// Read completes h from head, the first bytes of the UTF-8 text f, and makes f begin at its first row. separator is
// that of the dataset's csv files, or 0 to detect it. isPart says that the dataset has other files. The error is a
// InvalidError.
func (hr *Reader) Read(h *Header, f *rawfile.File, head []byte, separator byte, isPart bool) error {
	if bytes.HasPrefix(head, recode.ByteOrderMark) {
		f.Begin = int64(len(recode.ByteOrderMark))
		head = head[f.Begin:]
	}
	if isPart && h.Unpacked.FormatOfRows(hr.Stored).Quotes && len(bytes.TrimLeft(head, "\r\n ")) == 0 {
		f.Begin = f.Size
		h.Blank = true // jobs that write partitioned output often leave empty files
	} else if err := hr.readColumns(f, h, head, separator); err != nil {
		return InvalidError{param.Errorf(param.Invalid, "%s: %w", h.position(f.Path, head), err)}
	}
	return nil
}

// InvalidError says that the header of a text file is invalid.
type InvalidError struct{ error }

// Unwrap returns the error that says what is wrong with the header.
func (e InvalidError) Unwrap() error { return e.error }

// position says where a file's header is, for messages.
func (h *Header) position(path string, head []byte) string {
	blank := len(head) - len(bytes.TrimLeft(head, "\r\n"))
	if h.Unpacked.Format != "" || blank == len(head) {
		return path
	}
	return fmt.Sprintf("%s:%d", path, 1+bytes.Count(head[:blank], []byte{'\n'}))
}

// readColumns finds the columns of a file; head is its beginning.
func (hr *Reader) readColumns(f *rawfile.File, h *Header, head []byte, separator byte) error {
	switch format := h.Unpacked.FormatOfRows(hr.Stored); {
	case format.Name == "text":
		h.Names = []string{cmp.Or(hr.Policy.LineColumn, "text")}
	case format.Name == "jsonl":
		return hr.readFirstFields(f, h, head)
	case format.Quotes:
		return hr.readLayout(f, h, head, cmp.Or(separator, hr.ExpectedSeparator(head)))
	}
	return nil
}

// IsDivisible reports whether a text file can be read from any of its lines on, as far as its first bytes tell. That is
// not so if it has quotes, or has to be converted.
func (hr *Reader) IsDivisible(f *rawfile.File) bool {
	head, err := hr.Head(f, new([]byte))
	isQuoted := hr.Stored.Quotes && bytes.IndexByte(head, '"') >= 0
	return err == nil && hr.IsUTF8(head) && hr.Recoder(head, new(Header)) == nil && !isQuoted && !hr.mayHaveWideText(head)
}
