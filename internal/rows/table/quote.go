package table

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Quote quotes a part of the data for a message, escaped and cut short.
func Quote[T string | []byte](text T) string {
	const most = 40
	if len(text) <= most {
		return strconv.Quote(string(text))
	}
	cut := most
	for cut > most-utf8.UTFMax && !utf8.RuneStart(text[cut]) {
		cut--
	}
	return strconv.Quote(string(text[:cut])) + "..."
}

// EncodingHint returns advice to append to the error about a line that is not text, if its first bytes show a
// compressed file or UTF-16. Otherwise it returns "".
func EncodingHint[T string | []byte](line T) string {
	const compressed, wide = "; if it is compressed, its name must end in ", "; it looks like UTF-16: convert it, for example with iconv -f UTF-16 -t UTF-8"
	for _, magic := range []struct{ prefix, advice string }{{"\x1F\x8B", compressed + ".gz"}, {"\x28\xB5\x2F\xFD", compressed + ".zst"}, {"\xFF\xFE", wide}, {"\xFE\xFF", wide}} {
		if strings.HasPrefix(string(line[:min(len(line), len(magic.prefix))]), magic.prefix) {
			return magic.advice
		}
	}
	return ""
}
