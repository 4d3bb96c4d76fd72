package condition

import (
	"bytes"
	"cmp"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"parley/internal/rows/table"
)

// Kind is how the values of a column compare.
type Kind string

// The kinds of columns. A condition cannot refer to a column of any other type.
const (
	Exact     Kind = "numbers"       // integers and decimals
	Float     Kind = "floats"        // the literal is rounded to a float before the comparison
	Float32   Kind = "32-bit floats" // it is rounded to one of these, so that 4.1 equals the cells that are shown as 4.1
	Text      Kind = "strings"       // compared byte by byte
	Bool      Kind = "booleans"      // false is less than true
	Date      Kind = "dates"         //
	Time      Kind = "times"         // instants, with a time zone
	LocalTime Kind = "local times"   // without a zone
	Bytes     Kind = "bytes"         // binary data, which can only be tested for null
)

func (k Kind) isNumber() bool { return k == Exact || k == Float || k == Float32 }

// literal is a value that a condition compares columns with.
type literal struct {
	text  []byte    // of texts and booleans
	at    time.Time // of dates and times
	near  float64   // of numbers: the nearest float
	exact *big.Rat  // of exact numbers
	above int       // the sign of near - exact
	kind  Kind
	// spellsNumber says that the text of an Untyped condition is the number near, in quotes.
	spellsNumber bool
}

// sign reports whether a cell is less than, equal to or greater than the literal. NaN is greater than all numbers. The
// cell's kind may differ from the literal's: the column may have had another type in an older file, and numbers and
// times that are out of range arrive as text.
func (l *literal) sign(c *table.Column, row int) outcomeSet {
	order := 0
	switch {
	case c.Kind == table.Number && math.IsNaN(c.Numbers[row]):
		order = 1
	case c.Kind == table.Number && l.kind == Float32:
		order = l.ofFloat32(c.Numbers[row])
	case c.Kind == table.Number:
		order = cmp.Or(cmp.Compare(c.Numbers[row], l.near), l.above)
	case c.Kind == table.Time:
		order = time.Unix(0, c.Times[row]).Compare(l.at)
	case l.kind == Text || l.kind == Bool:
		order = bytes.Compare(c.Cell(row), l.text)
	case l.kind.isNumber():
		order = l.ofNumber(string(c.Cell(row)))
	default:
		order = l.ofTime(string(c.Cell(row)))
	}
	return signOf(order)
}

// ofFloat32 compares a value of a column of 32-bit floats with the literal.
func (l *literal) ofFloat32(x float64) int { return cmp.Compare(toFloat32(x), toFloat32(l.near)) }

// toFloat32 rounds a number to 32 bits, unless it would overflow or become 0.
func toFloat32(x float64) float64 {
	if size := math.Abs(x); size > math.MaxFloat32 || size < math.SmallestNonzeroFloat32/2 {
		return x
	}
	return float64(float32(x))
}

// ofNumber compares a number given as text with the literal. Rounding to floats preserves order, so the exact
// comparison is only needed if the floats are equal.
func (l *literal) ofNumber(text string) int {
	near, _ := strconv.ParseFloat(text, 64)
	if order := cmp.Compare(near, l.near); order != 0 {
		return order
	}
	if exact, ok := new(big.Rat).SetString(text); ok && l.exact != nil {
		return exact.Cmp(l.exact)
	}
	return 0
}

// ofTime compares the text of a time, which is before 1677 or after 2262.
func (l *literal) ofTime(text string) int {
	at, err := table.ParseTime(text)
	switch {
	case err == nil:
		return at.Compare(l.at)
	case strings.HasPrefix(text, "-"):
		return -1 // before the year 0
	}
	return 1 // after the year 9999
}

// newLiteral reads a value for a column of a kind. wrong is what to write instead, if there is no
// such value.
func newLiteral(t token, k Kind) (l *literal, wrong string) {
	l = &literal{kind: k}
	var err error
	switch {
	case k == Text && t.kind == quoted:
		l.text = []byte(t.text)
	case k == Bool && t.is("true", "false"):
		l.text = []byte(strings.ToLower(t.text))
	case k.isNumber() && t.kind == number:
		digits, _, _ := strings.Cut(strings.ToLower(t.text), "e")
		if l.near, err = strconv.ParseFloat(t.text, 64); err != nil || l.near == 0 && strings.ContainsAny(digits, "123456789") {
			return nil, "a number within the range of 64-bit floats"
		}
		if k == Exact {
			if l.exact = new(big.Rat); l.near != 0 { // zero may have any exponent
				l.exact.SetString(t.text)
			}
			l.above = new(big.Rat).SetFloat64(l.near).Cmp(l.exact)
		}
	case k == Date && t.kind == quoted:
		l.at, err = time.Parse(time.DateOnly, t.text)
	case (k == Time || k == LocalTime) && t.kind == quoted:
		l.at, err = table.ParseTime(t.text)
		if k == LocalTime && len(t.text) > len(time.DateOnly) && strings.ContainsAny(t.text[len(time.DateOnly):], "Z+-") {
			return nil, "a time without a zone, such as '2024-01-31 07:05:00'"
		}
	default:
		return nil, examples[k]
	}
	if err != nil {
		return nil, examples[k]
	}
	return l, ""
}

// examples are values for messages.
var examples = map[Kind]string{
	Exact: "a number, such as 12.5", Float: "a number, such as 12.5", Float32: "a number, such as 12.5",
	Text: "a string in single quotes, such as 'Oslo'", Bool: "true or false",
	Date: "a date, such as '2024-01-31'", Time: "a time, such as '2024-01-31 07:05:00'", LocalTime: "a time, such as '2024-01-31 07:05:00'",
}
