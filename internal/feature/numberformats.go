package feature

import (
	"bytes"
	"unicode/utf8"

	"parley/internal/decimal"
)

// unitSymbol is a currency symbol or a percent sign before or after a number.
type unitSymbol uint8

// The units. Currencies follow in the order of Symbols.
const (
	noSign unitSymbol = iota
	percent
	firstCurrency
	// legacySigns is the number of symbols without compat.MoreNotations.
	legacySigns = 12
)

// signs has the text of each unit. Encoded profiles depend on their order.
var signs = [...]string{
	"", "%", "$", "€", "£", "¥", "₹", "USD", "EUR", "GBP", "CHF", "JPY",
	"US$", "CA$", "AU$", "NZ$", "HK$", "MX$", "C$", "A$", "S$", "R$", "₩", "₽", "₺", "₪", "₫", "₱", "฿", "₦", "₴", "￥", "円", "元",
	"kr", "zł", "Kč", "CAD", "AUD", "CNY", "INR", "SEK", "NOK", "DKK", "PLN", "BRL",
}

// signEnds marks the first bytes and the last bytes of the symbols.
var signEnds = func() (ends [2][256]bool) {
	for _, s := range signs[1:] {
		ends[0][s[0]], ends[1][s[len(s)-1]] = true, true
	}
	return ends
}()

// longestNumber bounds the text of a number that is written with separators.
const longestNumber = 48

// parseFormattedNumber parses a number with an optional unit and thousands separators: 1,234.5, or 1.234,5 if comma is
// set. Spaces and apostrophes separate thousands too. Parentheses make it negative, as in accounting.
func parseFormattedNumber(cell []byte, comma bool) (x float64, s unitSymbol, ok bool) {
	if len(cell) > longestNumber {
		return 0, noSign, false
	}
	negative := false
	if n := len(cell); n > 2 && cell[0] == '(' && cell[n-1] == ')' {
		cell, negative = cell[1:n-1], true
	}
	if cell, s, ok = cutSign(cell); !ok || len(cell) == 0 {
		return 0, noSign, false
	}
	if cell[0] == '-' || cell[0] == '+' {
		if negative {
			return 0, noSign, false
		}
		negative, cell = cell[0] == '-', cell[1:]
		if s == noSign { // as in -$5
			if cell, s, ok = cutSign(cell); !ok {
				return 0, noSign, false
			}
		}
	}
	point, group := byte('.'), byte(',')
	if comma {
		point, group = group, point
	}
	var plain [longestNumber]byte
	text, ok := ungroup(plain[:0], cell, point, group)
	if !ok {
		return 0, noSign, false
	}
	x, ok = decimal.Float64(text)
	if negative {
		x = -x
	}
	return x, s, ok
}

// cutSign strips the unit from a number. ok is false if there are two.
func cutSign(cell []byte) (rest []byte, s unitSymbol, ok bool) {
	if len(cell) == 0 || !signEnds[0][cell[0]] && !signEnds[1][cell[len(cell)-1]] {
		return cell, noSign, true
	}
	for i := 1; i < len(signs); i++ {
		text := []byte(signs[i])
		short, found := bytes.CutSuffix(cell, text)
		if !found && i >= int(firstCurrency) {
			short, found = bytes.CutPrefix(cell, text)
		}
		if found {
			if s != noSign {
				return cell, noSign, false
			}
			cell, s = trimBlanks(short), unitSymbol(i)
		}
	}
	return cell, s, true
}

// blankAt returns the length of the ordinary, thin or non-breaking space that a text begins with, or 0.
func blankAt(text []byte) int {
	switch r, n := utf8.DecodeRune(text); r {
	case ' ', '\u00A0', '\u2009', '\u202F':
		return n
	}
	return 0
}

func trimBlanks(text []byte) []byte {
	return bytes.Trim(text, " \u00A0\u2009\u202F")
}

// ungroup appends a number without its separators, and with a point. Each group but the
// first must have three digits, or two in front of others, as in India.
func ungroup(dst, cell []byte, point, group byte) ([]byte, bool) {
	digits, groups, last, separator := 0, 0, 0, rune(0)
	for i := 0; i < len(cell); {
		c := cell[i]
		switch {
		case c-'0' <= 9:
			dst = append(dst, c)
			digits++
			i++
			continue
		case c == point:
			if groups > 0 && digits != 3 || digits == 0 && groups == 0 && i > 0 {
				return dst, false
			}
			return appendFraction(append(dst, '.'), cell[i+1:])
		}
		n, r := 1, rune(c)
		if c != group && c != '\'' {
			if n, r = blankAt(cell[i:]), ' '; n == 0 {
				return dst, false
			}
		}
		if digits == 0 || digits > 3 || dst[0] == '0' || groups > 0 && (digits == 1 || separator != r || last == 3 && digits != 3) {
			return dst, false
		}
		if groups > 0 {
			last = digits
		}
		groups, digits, separator = groups+1, 0, r
		i += n
	}
	return dst, len(dst) > 0 && (groups == 0 || digits == 3)
}

// appendFraction appends the digits after the decimal separator, and reports whether the number is valid.
func appendFraction(dst, cell []byte) ([]byte, bool) {
	return append(dst, cell...), leadingDigits(cell) == len(cell) && len(dst)+len(cell) > 1
}

// number parses a number in the notation r. Among percentages only 0 may lack the sign. See ParseAmount for legacy.
func (r Reading) number(cell []byte, legacy bool) (float64, bool) {
	x, s, ok := amount(cell, r == CommaNumber || r == CommaPercent, legacy)
	if !ok && r == PointNumber { // it may have an exponent
		return decimal.Float64(cell)
	}
	percents := r == PointPercent || r == CommaPercent
	return x, ok && (percents == (s == percent) || percents && x == 0)
}
