package cell

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/internal/parse/decimal"
)

// A measure is a number followed by a unit of measurement, such as 74 bhp or 1,248cc. The reading of a column of
// measures is PointNumber or CommaNumber, a space, and the column's unit: "point bhp".

// WithUnit returns the reading of measures in a unit, whose numbers have the notation r.
func (r Reading) WithUnit(unit string) Reading { return r + " " + Reading(unit) }

// CutUnit is the inverse of WithUnit. For other readings it returns r and "". The notation has no limits.
func (r Reading) CutUnit() (notation Reading, unit string) {
	const n = len(PointNumber) // and of CommaNumber
	r, _ = r.CutLimits()
	if len(r) > n+1 && r[n] == ' ' && (r[:n] == PointNumber || r[:n] == CommaNumber) {
		return r[:n], string(r[n+1:])
	}
	return r, ""
}

// IsMissing reports whether a text that is no number stands for a missing one. A unit without a number does.
func (r Reading) IsMissing(text []byte) bool {
	_, unit := r.CutUnit()
	return SpellsMissing(text) || unit != "" && string(trimBlanks(text)) == unit
}

// parseMeasure parses a number with the given unit or with none. Units match exactly, since mW is not MW. A currency or
// a percent sign is another unit.
func parseMeasure(text []byte, unit string, comma bool) (float64, bool) {
	text = trimBlanks(bytes.TrimSuffix(trimBlanks(text), []byte(unit)))
	x, s, ok := ParseAmount(text, comma, false)
	if !ok && !comma { // it may have an exponent
		return decimal.Float64(text)
	}
	return x, ok && s == NoUnit
}

// SplitMeasure divides a text that may be a measure into what precedes its unit, and the unit. A unit is one word, such
// as kg, km/h, m² or °C, or two if the first is sq or cu. It returns nil for other texts, such as 5 Main St.
func SplitMeasure(text []byte) (number, unit []byte) {
	if len(text) == 0 || len(text) > longestNumber || text[0] > '9' && text[0] < utf8.RuneSelf {
		return nil, nil
	}
	text = trimBlanks(text)
	at := bytes.IndexFunc(text, func(r rune) bool { return unicode.IsLetter(r) || r == '°' })
	if at <= 0 {
		return nil, nil
	}
	number, unit = trimBlanks(text[:at]), text[at:]
	word := unit
	if first, rest, found := bytes.Cut(unit, []byte(" ")); found && isPower(string(first)) {
		word = rest
	}
	if word = bytes.TrimRight(word, "23"); bytes.ContainsFunc(word, isNotInUnit) || IsPadded(number) {
		return nil, nil
	}
	return number, unit
}

// isPower reports whether a word squares or cubes the unit that follows it.
func isPower(word string) bool {
	word = strings.TrimSuffix(word, ".")
	return strings.EqualFold(word, "sq") || strings.EqualFold(word, "cu")
}

func isNotInUnit(r rune) bool { return !unicode.IsLetter(r) && !strings.ContainsRune("°/.²³", r) }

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
