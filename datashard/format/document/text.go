package document

import (
	"bufio"
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"parley/datashard/format/recode"
)

// decodeText returns the content of a file in UTF-8, or nil if it is not text. note is a key of Notes, or empty.
func decodeText(content []byte) (text []byte, note string) {
	if len(content) > MaxBytes {
		return nil, "larger than 64 MiB"
	}
	if order := recode.UTF16ByteOrder(content); order != nil {
		var converted bytes.Buffer // writing to it cannot fail
		w := bufio.NewWriter(&converted)
		_ = recode.FromUTF16(w, bufio.NewReader(bytes.NewReader(content)), order)
		_ = w.Flush()
		content = converted.Bytes()
	}
	content = bytes.TrimPrefix(content, recode.ByteOrderMark)
	switch {
	case len(bytes.TrimSpace(content)) == 0:
		return nil, "empty"
	case bytes.HasPrefix(content, []byte("%PDF-")):
		return nil, "PDF documents (extract their text first, for example with pdftotext)"
	case bytes.IndexByte(content, 0) >= 0:
		return nil, "binary"
	case utf8.Valid(content):
		return content, ""
	}
	return guessEncoding(content)
}

// guessEncoding is decodeText for content that is not valid UTF-8.
func guessEncoding(content []byte) (text []byte, note string) {
	valid, invalid := 0, 0 // characters beyond ASCII
	for _, c := range string(content) {
		if c == utf8.RuneError {
			invalid++
		} else if c >= utf8.RuneSelf {
			valid++
		}
	}
	switch {
	case valid > 2*invalid: // damaged UTF-8
		return bytes.ToValidUTF8(content, []byte("\uFFFD")), ""
	case 4*invalid > len(content): // western languages have fewer accents
		return nil, "in an unknown encoding (convert them to UTF-8, for example with iconv)"
	}
	text, _ = charmap.Windows1252.NewDecoder().Bytes(content) // it maps every byte
	return text, windows1252
}
