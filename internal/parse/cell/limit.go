package cell

import (
	"bytes"
	"strings"
)

// A limit is a number behind a comparison sign, as laboratories report a value beyond what they can measure: <1 or
// >=500. It counts as that number. The reading of a column with limits is its notation with a suffix: "point+limit".

const limitSuffix = "+limit"

// LimitSigns are the signs of limits, each before its own prefixes.
var LimitSigns = [...]string{"<=", ">=", "<", ">", "≤", "≥"}

// WithLimits returns the reading of numbers in the notation r, of which some may be limits.
func (r Reading) WithLimits() Reading { return r + limitSuffix }

// CutLimits is the inverse of WithLimits. For other readings it returns r and false.
func (r Reading) CutLimits() (notation Reading, found bool) {
	text, found := strings.CutSuffix(string(r), limitSuffix)
	return Reading(text), found
}

// CutLimitSign returns a text without its comparison sign, and whether it has one.
func CutLimitSign(text []byte) (number []byte, found bool) {
	if len(text) == 0 || text[0] != '<' && text[0] != '>' && text[0] != "≤"[0] {
		return text, false
	}
	for _, sign := range LimitSigns {
		if number, found = bytes.CutPrefix(text, []byte(sign)); found {
			return trimBlanks(number), true
		}
	}
	return text, false
}
