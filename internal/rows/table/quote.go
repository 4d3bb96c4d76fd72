package table

import (
	"fmt"
	"regexp"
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

var (
	// DecimalSyntax matches the numbers of the sparse text formats.
	DecimalSyntax = regexp.MustCompile(`^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?$`)
	isNaNInf      = regexp.MustCompile(`(?i)^[+-]?(nan|inf|infinity)$`)
)

// ExplainNumber returns why a token is no finite float32, or "". what names the token, such as "label".
// advice is added to the message for a token that is no number at all.
func ExplainNumber(what, token, advice string) string {
	switch {
	case isNaNInf.MatchString(token):
		return fmt.Sprintf("%s %s is not finite: remove the row or the feature", what, Quote(token))
	case !DecimalSyntax.MatchString(token):
		return fmt.Sprintf("%s %s is not a number: write it in plain decimal digits%s", what, Quote(token), advice)
	}
	if _, err := strconv.ParseFloat(token, 32); err != nil {
		return fmt.Sprintf("%s %s is outside the range of 32-bit floats", what, Quote(token))
	}
	return ""
}
