package coltype

import (
	"bytes"
	"math"

	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
)

// Locale is the decimal separator that a text file as a whole appears to use. It decides for the columns whose own
// cells, such as 1.042 or 1,042, are valid with either separator. It is empty if unknown.
type Locale string

// The locales of files.
const (
	DecimalPoint Locale = "point"
	DecimalComma Locale = "comma"
	// Semicolons says that the columns show neither decimal separator, or both, but the file's delimiter is the
	// semicolon, which usually goes with decimal commas.
	Semicolons Locale = "semicolons"
)

// LocaleOf returns the locale of a file, given the profiles of its columns and whether its delimiter is the semicolon.
func LocaleOf(columns []Profile, semicolons bool) Locale {
	var point, comma bool
	for i := range columns {
		p := columns[i].finite()
		if !nearly(p.Numbers+max(p.Point, p.Comma), p.Values()) {
			continue
		}
		// lead is how many more cells suggest a decimal comma than a decimal point. A single one among numbers such as
		// 1.042 may be a typo. Without semicolons they must be the majority, since a cell such as 1,2 may be a list.
		lead := p.Comma - p.Point - p.Unambiguous
		point = point || lead < 0
		comma = comma || lead > min(1, p.Grouped) && (semicolons || 2*lead > p.Values())
	}
	switch {
	case point && !comma:
		return DecimalPoint
	case comma && !point:
		return DecimalComma
	case semicolons:
		return Semicolons
	}
	return ""
}

// mayBeGrouped reports whether a number has up to three digits, a point or a comma, and three more digits.
func mayBeGrouped(text []byte) bool {
	if n := len(text); n < 5 || text[n-4] != '.' && text[n-4] != ',' {
		return false
	}
	whole, rest := decimal.CutDigits(bytes.TrimLeft(text, "+-"))
	if len(whole) == 0 || len(whole) > 3 || whole[0] == '0' || len(rest) != 4 {
		return false
	}
	_, digits := cell.Digits(rest, 1, 4)
	return digits
}

// followsDecimalCommas reports whether a column should be read with decimal commas because of its file's Locale, given
// that none of its own cells contradicts that.
func (p *Profile) followsDecimalCommas() bool {
	fits := p.Unambiguous == 0 && p.Padded == 0 && p.Comma >= p.Point && p.Grouped+p.Comma > 0
	return fits && (p.Locale == DecimalComma || p.Locale == Semicolons && p.Ambiguous == 0 && p.Grouped > 0 && p.hasHundreds())
}

// hasHundreds reports whether several different integers below 1000, such as 850, occur next to numbers such as 1.042.
// Then the point probably separates thousands: a program that always writes three decimals would write 850.000, and one
// that drops trailing zeros would also write numbers such as 1.04.
func (p *Profile) hasHundreds() bool {
	const several = 3 // more than the usual codes for missing values
	seen := map[float64]bool{}
	for _, tail := range p.Tails {
		for _, v := range tail {
			if size := math.Abs(v.Value); size == math.Trunc(size) && 10 <= size && size < 1000 {
				seen[size] = true
			}
		}
	}
	return p.Numbers > p.Grouped && len(seen) >= several
}

// MayBeMisread reports whether a column that is read as r may be off by a factor of 1000. That is so if its numbers,
// such as 1.042, and its file leave the decimal separator open, and the delimiter or hasHundreds suggests the other
// reading.
func (p *Profile) MayBeMisread(r cell.Reading) bool {
	switch {
	case p.Grouped == 0 || p.Unambiguous > 0 || p.Locale == DecimalPoint || p.Locale == DecimalComma:
		return false
	case r == cell.PointNumber:
		return p.Locale == Semicolons && !p.hasHundreds()
	}
	return (r == cell.AsNumber || r == cell.Undecided) && (p.Locale == Semicolons || p.hasHundreds())
}
