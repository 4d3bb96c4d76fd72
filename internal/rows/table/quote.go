package table

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/internal/parse/charset"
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
// compressed file, or ASCII in UTF-16. Otherwise it returns "".
func EncodingHint[T string | []byte](line T) string {
	const compressed = "; if it is compressed, its name must end in "
	start := string(line[:min(len(line), 4)])
	switch {
	case strings.HasPrefix(start, "\x1F\x8B"):
		return compressed + ".gz"
	case start == "\x28\xB5\x2F\xFD":
		return compressed + ".zst"
	case len(start) == 4 && strings.Count(start, "\x00") == 2 && (start[0] == 0) == (start[2] == 0):
		return "; " + charset.AdviceForNUL
	}
	return ""
}
