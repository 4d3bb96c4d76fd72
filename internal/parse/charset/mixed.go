package charset

import (
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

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
