// Package charset turns the bytes of a text file into UTF-8. A file is in the encoding that its byte order mark shows,
// else in the one that the user has named, else in UTF-8. Nothing is guessed.
//
// [NewReader] decodes, and keeps invalid bytes invalid. [Check] finds them, in decoded text as well as in UTF-8 that is
// read in place. [Mixed] is the way in which releases up to 0.7.0 read Windows-1252. The functions have no state.
package charset

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// UTF8 is the name of the default encoding. Naming it declares that invalid bytes are damage: see [IsChecked].
const UTF8 = "utf-8"

// These texts end the messages about bytes that are not text.
const (
	// Advice is for the error of a file.
	Advice = "name the file's encoding, such as windows-1252, with data.train.encoding (or data.test.encoding) " +
		"in a job and --encoding elsewhere"
	// ShortAdvice is for a bad row.
	ShortAdvice = "correct it, or set data.train.encoding or --encoding"
	// AdviceForNUL is for what may be UTF-16 without a byte order mark.
	AdviceForNUL = "for UTF-16, set data.train.encoding or --encoding to utf-16le or utf-16be"
)

// codePages has the web's names for the code pages of East Asian Windows, which Python and iconv know by their numbers.
var codePages = map[string]string{"cp932": "shift_jis", "cp936": "gbk", "cp949": "euc-kr", "cp950": "big5"}

// lookup returns the encoding with an IANA name, or nil. Text in UTF-8 and in Mixed needs no decoder.
func lookup(name string) encoding.Encoding {
	if name == "" || name == Mixed {
		return unicode.UTF8
	}
	e, _ := ianaindex.IANA.Encoding(name)
	if e == nil {
		// The web has more names, such as cp1252. For some, such as Windows-31J and GB2312, x/text has a table only there.
		e, _ = htmlindex.Get(cmp.Or(codePages[strings.ToLower(name)], name))
	}
	if e == encoding.Replacement {
		return nil
	}
	return e
}

// Validate returns an error unless name is empty or names an encoding that can be read. The other functions require
// such a name.
func Validate(name string) error {
	if lookup(name) == nil {
		return fmt.Errorf("%q is not a supported encoding: give its IANA name, such as windows-1252, shift_jis or "+
			"utf-16le", name)
	}
	return nil
}

// IsChecked reports whether invalid bytes in a file are an error. They are unless the user has named UTF-8, since they
// usually mean that the encoding is another, in which all text beyond ASCII would be lost.
func IsChecked(name string) bool { return name == "" || lookup(name) != unicode.UTF8 }

// Of returns the name of the encoding from which a file has to be decoded, or "" if it can be read as it is. head is
// its beginning, and name what the user has named.
func Of(head []byte, name string) string {
	switch {
	case bytes.HasPrefix(head, []byte("\xFF\xFE")):
		return "utf-16le"
	case bytes.HasPrefix(head, []byte("\xFE\xFF")):
		return "utf-16be"
	case bytes.HasPrefix(head, []byte("\uFEFF")), lookup(name) == unicode.UTF8:
		return ""
	}
	return name
}

// KeepsASCII reports whether an encoding writes ASCII as UTF-8 does, so that lines and quotes can be found in its bytes.
func KeepsASCII(name string) bool {
	const probe = "\n\",~{\x1B$B" // with the escapes of HZ and ISO 2022
	text, err := lookup(name).NewDecoder().String(probe)
	return err == nil && text == probe
}

// NewReader returns the text of r in UTF-8, without a byte order mark. name is the result of [Of]. What is invalid in
// that encoding becomes invalid UTF-8.
func NewReader(r io.Reader, name string) io.Reader {
	e := lookup(name)
	return transform.NewReader(r, strictDecoder{unicode.BOMOverride(e.NewDecoder()), encodedReplacement(e)})
}

// Decode is Of and NewReader for a whole file in memory. It may return content itself.
func Decode(content []byte, name string) []byte {
	from := Of(content, name)
	if from == "" {
		return content
	}
	text, _ := io.ReadAll(NewReader(bytes.NewReader(content), from)) // decoders accept all bytes
	return text
}

// replacement is what the decoders of x/text write in place of invalid bytes.
var replacement = []byte("\uFFFD")

// encodedReplacement returns the bytes with which an encoding writes U+FFFD, or nil if it lacks that character.
func encodedReplacement(e encoding.Encoding) []byte {
	encoded, err := e.NewEncoder().Bytes(replacement)
	if err != nil {
		return nil
	}
	return bytes.TrimPrefix(encoded, []byte("\xFE\xFF")) // the encoder of UTF-16 begins with a byte order mark
}

// strictDecoder overwrites the replacement characters of a decoder with invalid UTF-8, except for as many as its input
// has itself.
type strictDecoder struct {
	transform.Transformer
	encoded []byte // as from encodedReplacement
}

// Transform implements transform.Transformer.
func (d strictDecoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	replaced := bytes.Count(dst[:nDst], replacement)
	if replaced > 0 && d.encoded != nil {
		replaced -= bytes.Count(src[:nSrc], d.encoded)
	}
	for ; replaced > 0; replaced-- {
		copy(dst[bytes.LastIndex(dst[:nDst], replacement):], "\xFF\xFF\xFF")
	}
	return nDst, nSrc, err
}

// InvalidError says that a line has bytes that are not valid in the encoding of its file.
type InvalidError struct {
	Path     string
	Line     int64  // counts from 1
	Encoding string // as from Of
}

// Error implements error.
func (e *InvalidError) Error() string {
	message := fmt.Sprintf("%s:%d: is not valid %s: %s", e.Path, e.Line, cmp.Or(e.Encoding, "UTF-8"), Advice)
	if e.Encoding == "" {
		message += "; if it is UTF-8 with some damaged bytes, name " + UTF8
	}
	return message
}

// Check returns the number of the first line of text that is not valid UTF-8, from 1, or 0 if there is none. It passes
// over lines with a NUL byte, which every format rejects as binary data.
func Check(text []byte) (line int64) {
	if utf8.Valid(text) {
		return 0
	}
	for rest := range bytes.Lines(text) {
		line++
		if !utf8.Valid(rest) && bytes.IndexByte(rest, 0) < 0 {
			return line
		}
	}
	return 0
}

// Mixed names the way in which releases up to 0.7.0 read Windows-1252: a csv cell or a document is converted unless it
// is valid UTF-8, and the rows of csv are hashed as they are stored. A job that they have begun finds its data hash,
// and so its checkpoints, only in that way.
const Mixed = "utf-8+windows-1252"

// IsWindows1252 reports whether name is one of the names of that encoding.
func IsWindows1252(name string) bool { return lookup(name) == charmap.Windows1252 }

// AppendMixed appends a text of the encoding Mixed in UTF-8.
func AppendMixed(dst, text []byte) []byte {
	if utf8.Valid(text) {
		return append(dst, text...)
	}
	for _, c := range text {
		dst = utf8.AppendRune(dst, charmap.Windows1252.DecodeByte(c))
	}
	return dst
}
