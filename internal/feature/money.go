package feature

import (
	"bytes"
	"slices"
)

// amount is parseFormattedNumber with the notations of compat.MoreNotations, unless legacy is set: more currencies, and
// other ways to write a minus.
func amount(cell []byte, comma, legacy bool) (float64, unitSymbol, bool) {
	x, s, ok := parseFormattedNumber(cell, comma)
	if legacy {
		return x, s, ok && s < legacySigns
	}
	if ok || len(cell) > longestNumber {
		return x, s, ok
	}
	if usual := respell(cell); usual != nil {
		return parseFormattedNumber(usual, comma)
	}
	return 0, noSign, false
}

// respell rewrites an amount for parseFormattedNumber, or returns nil if no rule applies. Spreadsheets pad amounts with
// spaces, and write $ (5.00) for -5 and $ - for 0. Typeset text has the Unicode minus, and ledgers a trailing one.
func respell(cell []byte) []byte {
	text := bytes.TrimSpace(cell)
	if len(text) < len(cell) {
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
	rest, s, _ := cutSign(text)
	switch n := len(rest); {
	case s == noSign && n > 1 && rest[n-1] == '-' && bytes.ContainsAny(rest, ".,"):
		return slices.Concat([]byte("-"), rest[:n-1])
	case s < firstCurrency || n == 0:
		return nil
	case string(rest) == "-":
		return []byte(signs[s] + "0")
	case rest[n-1] == '-':
		return slices.Concat([]byte("-"+signs[s]), rest[:n-1])
	case n > 2 && rest[0] == '(' && rest[n-1] == ')':
		return slices.Concat([]byte("("+signs[s]), rest[1:])
	}
	return nil
}

// mayBeAmount reports whether a text that mayBeWritten rejects can still be an amount, such as 12kr or $ -.
func mayBeAmount(cell []byte) bool {
	cell = bytes.TrimSpace(cell)
	return bytes.HasPrefix(cell, []byte("kr")) || bytes.HasSuffix(cell, []byte("kr")) || bytes.HasSuffix(cell, []byte("-")) || bytes.HasPrefix(cell, []byte("-"))
}

// ofAmounts chooses the notation of amounts whose separators are all ambiguous. Next to 975 €, 1.825 € means 1825.
func (l *ColumnProfile) ofAmounts() Reading {
	if l.Dotted == l.Either && l.Either < l.Point {
		return CommaNumber
	}
	return PointNumber
}

// ofStrings infers the type of a string column in a typed file. Plain digits were stored as strings on purpose, as
// codes are. Amounts and dates are merely unparsed, and are read as in csv if that makes no row bad.
func (l *ColumnProfile) ofStrings() Reading {
	values := l.Values()
	switch r := l.numberFormat(); {
	case r.isFormattedNumber() && l.allRead(r):
		return r
	case l.Times == values:
		return AsTime
	case max(l.DayFirst, l.MonthFirst)+l.Times == values && l.dateOrder() != AsIgnored:
		return l.dateOrder()
	}
	return AsCategory
}

// allRead reports whether all values parse in the notation r, a result of numberFormat.
func (l *ColumnProfile) allRead(r Reading) bool {
	switch values := l.Values(); r {
	case PointNumber:
		return l.Point+l.Numbers == values && l.Padded == 0
	case CommaNumber:
		return l.Comma+l.Numbers == values && l.Padded == 0 && l.Parts == l.Thirds
	default:
		return max(l.Point, l.Comma) == values && l.Signs[percent] == values
	}
}
