package cell

import (
	"math"
	"slices"

	"parley/internal/parse/decimal"
)

// MissingSpellings are the spellings of a missing value in numeric and datetime columns. In categorical columns they are
// ordinary values. Encoded profiles depend on their order.
var MissingSpellings = [...]string{
	"NA", "N/A", "n/a", "#N/A", "<NA>", "NaN", "nan", "?", "NULL", "null", "None", "-",
	`\N`, "", "na", "NAN", "N.A.", "n.a.", "none", "NONE", "Null", "nil", "NaT", "#NA", "-nan", "-NaN", "--", ".", "(null)",
}

// longestMissing is the length of the longest of MissingSpellings.
const longestMissing = 6

// MissingSpelling returns the position of a text in MissingSpellings, or -1.
func MissingSpelling(text []byte) int {
	if len(text) > longestMissing {
		return -1
	}
	if len(text) > 0 {
		switch text[0] {
		case 'N', 'n', '#', '<', '?', '-', '\\', '.', '(':
		default:
			return -1
		}
	}
	return slices.Index(MissingSpellings[:], string(text))
}

// SpellsMissing reports whether a text is one of MissingSpellings.
func SpellsMissing(text []byte) bool { return MissingSpelling(text) >= 0 }

// MissingNumbers returns the numbers among the markers of data.missing. They match by value, so -999 is also -999.0
// and -9.99e2. Fractions and huge numbers are listed rounded to float32 too, for columns of that type.
func MissingNumbers(markers []string) (all []float64) {
	for _, text := range markers {
		x, ok := decimal.Float64([]byte(text))
		if !ok || IsPadded([]byte(text)) {
			continue
		}
		all = append(all, x)
		if x != math.Trunc(x) || math.Abs(x) >= 1e15 {
			all = append(all, float64(float32(x)))
		}
	}
	return all
}
