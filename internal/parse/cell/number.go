package cell

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"parley/internal/parse/decimal"
)

// Number parses a number in the notation r, under the current rules.
func (r Reading) Number(text []byte) (float64, bool) {
	if r.IsFormattedNumber() {
		return r.FormattedNumber(text, false)
	}
	return decimal.Float64(text)
}

// FormattedNumber parses a number in the notation r. If r is a percentage, every number but 0 must have the percent
// sign, and otherwise none may. legacy is as in ParseAmount.
func (r Reading) FormattedNumber(text []byte, legacy bool) (float64, bool) {
	if notation, found := r.CutLimits(); found {
		r = notation
		text, _ = CutLimitSign(text)
	}
	if r == Duration {
		if seconds, ok := ParseDuration(text); ok {
			return seconds, true
		}
		return decimal.Float64(text)
	}
	if notation, unit := r.CutUnit(); unit != "" {
		return parseMeasure(text, unit, notation == CommaNumber)
	}
	x, s, ok := ParseAmount(text, r.HasDecimalComma(), legacy)
	if !ok && r == PointNumber { // it may have an exponent
		return decimal.Float64(text)
	}
	percents := r == PointPercent || r == CommaPercent
	return x, ok && (percents == (s == Percent) || percents && x == 0)
}

// Unit is a currency symbol or a percent sign before or after a number.
type Unit uint8

// The units. Currencies follow in the order of Symbols.
const (
	NoUnit Unit = iota
	Percent
	FirstCurrency
	// legacyUnits is the number of symbols under Options.FewNotations.
	legacyUnits = 12
)

// Symbols has the text of each unit. Encoded profiles depend on their order.
var Symbols = [...]string{
	"", "%", "$", "€", "£", "¥", "₹", "USD", "EUR", "GBP", "CHF", "JPY",
	"US$", "CA$", "AU$", "NZ$", "HK$", "MX$", "C$", "A$", "S$", "R$", "₩", "₽", "₺", "₪", "₫", "₱", "฿", "₦", "₴", "￥", "円", "元",
	"kr", "zł", "Kč", "CAD", "AUD", "CNY", "INR", "SEK", "NOK", "DKK", "PLN", "BRL",
}

// symbolEnds marks the first bytes and the last bytes of the symbols.
var symbolEnds = func() (ends [2][256]bool) {
	for _, s := range Symbols[1:] {
		ends[0][s[0]], ends[1][s[len(s)-1]] = true, true
	}
	return ends
}()

// longestNumber bounds the text of a number that is written with separators.
const longestNumber = 48

// ParseFormattedNumber parses a number with an optional unit and thousands separators: 1,234.5, or 1.234,5 if comma is
// set. Spaces and apostrophes separate thousands too. Parentheses make it negative, as in accounting.
func ParseFormattedNumber(raw []byte, comma bool) (x float64, s Unit, ok bool) {
	if len(raw) > longestNumber {
		return 0, NoUnit, false
	}
	negative := false
	if n := len(raw); n > 2 && raw[0] == '(' && raw[n-1] == ')' {
		raw = raw[1 : n-1]
		negative = true
	}
	if raw, s, ok = cutUnit(raw); !ok || len(raw) == 0 {
		return 0, NoUnit, false
	}
	if raw[0] == '-' || raw[0] == '+' {
		if negative {
			return 0, NoUnit, false
		}
		negative = raw[0] == '-'
		raw = raw[1:]
		if s == NoUnit { // as in -$5
			if raw, s, ok = cutUnit(raw); !ok {
				return 0, NoUnit, false
			}
		}
	}
	point, group := byte('.'), byte(',')
	if comma {
		point, group = group, point
	}
	var plain [longestNumber]byte
	text, ok := ungroup(plain[:0], raw, point, group)
	if !ok {
		return 0, NoUnit, false
	}
	x, ok = decimal.Float64(text)
	if negative {
		x = -x
	}
	return x, s, ok
}

// cutUnit strips the unit from a number. ok is false if there are two.
func cutUnit(raw []byte) (rest []byte, s Unit, ok bool) {
	if len(raw) == 0 || !symbolEnds[0][raw[0]] && !symbolEnds[1][raw[len(raw)-1]] {
		return raw, NoUnit, true
	}
	for i := 1; i < len(Symbols); i++ {
		text := []byte(Symbols[i])
		if len(raw) == 0 || raw[0] != text[0] && raw[len(raw)-1] != text[len(text)-1] {
			continue // this spares ids such as A1042 nearly all comparisons
		}
		short, found := bytes.CutSuffix(raw, text)
		if !found && i >= int(FirstCurrency) {
			short, found = bytes.CutPrefix(raw, text)
		}
		if found {
			if s != NoUnit {
				return raw, NoUnit, false
			}
			raw, s = trimBlanks(short), Unit(i)
		}
	}
	return raw, s, true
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

// ungroup appends a number without its thousands separators, and with a decimal point. It reports whether the grouping
// is valid: each group after the first has three digits, or two in the Indian style, as in 12,34,567.
func ungroup(dst, text []byte, point, group byte) ([]byte, bool) {
	digits := 0
	groups := 0
	last := 0
	separator := rune(0)
	for i := 0; i < len(text); {
		c := text[i]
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
			return appendFraction(append(dst, '.'), text[i+1:])
		}
		n, r := 1, rune(c)
		if c != group && c != '\'' {
			n, r = blankAt(text[i:]), ' '
			if n == 0 {
				return dst, false
			}
		}
		if digits == 0 || digits > 3 || dst[0] == '0' || groups > 0 && (digits == 1 || separator != r || last == 3 && digits != 3) {
			return dst, false
		}
		if groups > 0 {
			last = digits
		}
		groups++
		digits = 0
		separator = r
		i += n
	}
	return dst, len(dst) > 0 && (groups == 0 || digits == 3)
}

// appendFraction appends the digits after the decimal separator, and reports whether the number is valid.
func appendFraction(dst, text []byte) ([]byte, bool) {
	return append(dst, text...), leadingDigits(text) == len(text) && len(dst)+len(text) > 1
}

// ParseAmount is ParseFormattedNumber with more currencies, and other ways to write a minus. legacy, which is
// Options.FewNotations, leaves these out.
func ParseAmount(text []byte, comma, legacy bool) (float64, Unit, bool) {
	x, s, ok := ParseFormattedNumber(text, comma)
	if legacy {
		return x, s, ok && s < legacyUnits
	}
	if ok || len(text) > longestNumber {
		return x, s, ok
	}
	if usual := respell(text); usual != nil {
		return ParseFormattedNumber(usual, comma)
	}
	return 0, NoUnit, false
}

// respell rewrites an amount for ParseFormattedNumber, or returns nil if no rule applies. Spreadsheets pad amounts with
// spaces, and write $ (5.00) for -5 and $ - for 0. Typeset text has the Unicode minus, and ledgers a trailing one.
func respell(raw []byte) []byte {
	text := bytes.TrimSpace(raw)
	if len(text) < len(raw) {
		if usual := respell(text); usual != nil {
			return usual
		}
		return text
	}
	if before, after, found := bytes.Cut(text, []byte("−")); found {
		return slices.Concat(before, []byte("-"), after)
	}
	if !bytes.ContainsAny(text, "(-") {
		return nil
	}
	rest, s, _ := cutUnit(text)
	switch n := len(rest); {
	case s == NoUnit && n > 1 && rest[n-1] == '-' && bytes.ContainsAny(rest, ".,"):
		return slices.Concat([]byte("-"), rest[:n-1])
	case s < FirstCurrency || n == 0:
		return nil
	case string(rest) == "-":
		return []byte(Symbols[s] + "0")
	case rest[n-1] == '-':
		return slices.Concat([]byte("-"+Symbols[s]), rest[:n-1])
	case n > 2 && rest[0] == '(' && rest[n-1] == ')':
		return slices.Concat([]byte("("+Symbols[s]), rest[1:])
	}
	return nil
}

// MayBeAmount reports whether a text that MayBeNumberOrTime rejects can still be an amount, such as 12kr or $ -.
func MayBeAmount(text []byte) bool {
	text = bytes.TrimSpace(text)
	return bytes.HasPrefix(text, []byte("kr")) || bytes.HasSuffix(text, []byte("kr")) || bytes.HasSuffix(text, []byte("-")) ||
		bytes.HasPrefix(text, []byte("-"))
}

// isPrefixedID reports whether a text begins like site-17 or u_42. A number may begin with a currency, but that has at
// most three letters. A date may begin with a longer word, but a space or a comma follows that.
func isPrefixedID(text []byte) bool {
	n := 0
	for n < len(text) && (text[n]|0x20)-'a' < 26 {
		n++
	}
	return n > 0 && n < len(text) && (text[n] == '_' || n > 3 && text[n] != ' ' && text[n] != ',')
}

// MayBeNumberOrTime is a quick test of whether a text can be a number or a datetime. Both have digits, and few letters can
// be next to these, so most other texts fail within their first bytes.
func MayBeNumberOrTime(text []byte) bool {
	if len(text) > longestNumber || isPrefixedID(text) {
		return false
	}
	digit, before := false, byte(0)
	for _, c := range text {
		switch {
		case c-'0' <= 9:
			if before >= 'a' && before <= 'z' && before != 't' {
				return false
			}
			digit = true
		case before-'0' <= 9 && c >= 'a' && c <= 'z' && c != 'a' && c != 'p' && c != 't' && c != 'z':
			return false
		}
		before = c
	}
	return digit
}

// Infinity returns 1 or -1 for a text that spells an infinity, such as inf, -Inf or Infinity, and 0 for other texts.
func Infinity(text []byte) (sign int) {
	text, sign = bytes.Trim(text, " "), 1
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		if text[0] == '-' {
			sign = -1
		}
		text = text[1:]
	}
	if string(text) == "∞" || (len(text) == 3 || len(text) == 8) && bytes.EqualFold(text, []byte("infinity")[:len(text)]) {
		return sign
	}
	return 0
}

// IsPadded reports whether a text is an integer with a leading zero.
func IsPadded(text []byte) bool {
	return len(text) > 1 && text[0] == '0' && leadingDigits(text) == len(text)
}

// TooLarge reports whether x is NaN or beyond the range of float32.
func TooLarge(x float64) bool { return !(math.Abs(x) <= math.MaxFloat32) }

// AppendNumber appends the shortest decimal form of x, with an exponent only below 1e-6 and from 1e21.
func AppendNumber(dst []byte, x float64) []byte {
	if a := math.Abs(x); a != 0 && (a < 1e-6 || a >= 1e21) {
		return strconv.AppendFloat(dst, x, 'e', -1, 64)
	}
	return strconv.AppendFloat(dst, x, 'f', -1, 64)
}
