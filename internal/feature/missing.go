package feature

import "slices"

// usualMissing are the spellings of a missing value in numeric and datetime columns. In categorical columns they are
// ordinary values. Encoded profiles depend on their order.
var usualMissing = [...]string{
	"NA", "N/A", "n/a", "#N/A", "<NA>", "NaN", "nan", "?", "NULL", "null", "None", "-",
	`\N`, "", "na", "NAN", "N.A.", "n.a.", "none", "NONE", "Null", "nil", "NaT", "#NA", "-nan", "-NaN", "--", ".", "(null)",
}

// longestMissing is the length of the longest of usualMissing.
const longestMissing = 6

// spelledMissing returns the position of a text in usualMissing, or -1.
func spelledMissing(cell []byte) int {
	if len(cell) > longestMissing {
		return -1
	}
	if len(cell) > 0 {
		switch cell[0] {
		case 'N', 'n', '#', '<', '?', '-', '\\', '.', '(':
		default:
			return -1
		}
	}
	return slices.Index(usualMissing[:], string(cell))
}

// SpellsMissing reports whether a text is one of usualMissing.
func SpellsMissing(cell []byte) bool { return spelledMissing(cell) >= 0 }
