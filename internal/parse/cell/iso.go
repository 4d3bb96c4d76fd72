package cell

import (
	"bytes"
	"slices"

	"parley/internal/parse/decimal"
)

// ParseISO parses an ISO 8601 date with an optional time and zone, or a Unix time of 10 or 13 digits.
func ParseISO(text []byte) (Time, bool) {
	if n := len(text); n == 10 || n == 13 {
		if v, ok := Digits(text, 0, n); ok {
			if n == 13 {
				v /= 1000
			}
			return ofUnix(v), true
		}
	}
	t, ok := parseDate(text)
	if !ok || len(text) == 10 {
		return t, ok
	}
	if c := text[10]; c != ' ' && c != 'T' && c != 't' {
		return t, false
	}
	ok = t.parseClock(text[11:])
	return t, ok
}

// HasDateShape reports whether a text begins like YYYY-MM-DD or YYYY/MM/DD, going by its separators.
func HasDateShape(text []byte) bool {
	return len(text) >= 10 && text[4] == text[7] && (text[4] == '-' || text[4] == '/')
}

// parseDate reads YYYY-MM-DD or YYYY/MM/DD at the start of cell.
func parseDate(text []byte) (t Time, ok bool) {
	if !HasDateShape(text) {
		return t, false
	}
	year, ok1 := Digits(text, 0, 4)
	month, ok2 := Digits(text, 5, 7)
	day, ok3 := Digits(text, 8, 10)
	return dateOf(int(year), int(month), int(day), ok1 && ok2 && ok3)
}

// parseClock reads HH:MM, HH:MM:SS or HH:MM:SS.fraction, and a zone behind it.
func (t *Time) parseClock(clock []byte) bool {
	if len(clock) < 5 || clock[2] != ':' {
		return false
	}
	hour, ok1 := Digits(clock, 0, 2)
	minute, ok2 := Digits(clock, 3, 5)
	if !ok1 || !ok2 || hour > 23 || minute > 59 {
		return false
	}
	t.hour, t.minute = uint8(hour), uint8(minute)
	rest := clock[5:]
	if len(rest) >= 3 && rest[0] == ':' {
		second, ok := Digits(rest, 1, 3)
		if !ok || second > 60 { // 60 is a leap second
			return false
		}
		t.second = uint8(second)
		rest = rest[3:]
		if len(rest) > 0 && rest[0] == '.' {
			n := leadingDigits(rest[1:])
			if n == 0 {
				return false
			}
			rest = rest[1+n:]
		}
	}
	return t.parseZone(rest)
}

// parseZone reads a text that is empty, Z or ±hh:mm.
func (t *Time) parseZone(text []byte) bool {
	switch {
	case len(text) == 0:
		return true
	case bytes.EqualFold(text, []byte{'Z'}):
		t.Notation = InUTC
		return true
	case len(text) != 6 || text[0] != '+' && text[0] != '-' || text[3] != ':':
		return false
	}
	hour, ok1 := Digits(text, 1, 3)
	minute, ok2 := Digits(text, 4, 6)
	return ok1 && ok2 && t.setOffset(text[0] == '-', int(hour), int(minute))
}

// setOffset sets the offset from UTC, and reports whether it is valid.
func (t *Time) setOffset(behind bool, hour, minute int) bool {
	t.Notation, t.Offset = ByOffset, int32(hour*3600+minute*60)
	if behind {
		t.Offset = -t.Offset
	}
	return hour <= 23 && minute <= 59
}

// Digits reads the decimal digits text[from:to].
func Digits(text []byte, from, to int) (int64, bool) {
	v := int64(0)
	for _, c := range text[from:to] {
		if c-'0' > 9 {
			return 0, false
		}
		v = 10*v + int64(c-'0')
	}
	return v, true
}

func leadingDigits(text []byte) int {
	digits, _ := decimal.CutDigits(text)
	return len(digits)
}

// IsBasicISO reports whether a text has the shape of ISO 8601's basic format: 20240131, 20240131T0705 or
// 20240131T070509, of which the last two may have a suffix such as a zone. pandas writes the first as 20240131.0
// if its column has missing values.
func IsBasicISO(text []byte) bool {
	if leadingDigits(text) != 8 {
		return false
	}
	if len(TrimPointZero(text)) == 8 {
		return true
	}
	clock := leadingDigits(text[9:])
	return (text[8] == 'T' || text[8] == 't') && (clock == 4 || clock == 6)
}

// IsDigitDate reports whether a number is a date such as 20210307, in a plausible year.
func IsDigitDate(text []byte) bool {
	t, ok := ParseTime(text, AsTime)
	return ok && IsBasicISO(text) && firstPeriodYear <= t.year && t.year <= lastPeriodYear
}

// ExtendedISO converts the basic format of ISO 8601 to the extended one. It returns other texts unchanged.
func ExtendedISO(text []byte) []byte {
	if !IsBasicISO(text) {
		return text
	}
	text = TrimPointZero(text)
	clock := text[min(9, len(text)):]
	n := leadingDigits(clock)
	out := slices.Concat([]byte("0000-00-00T00:00:00"), clock[n:])
	copy(out, text[:4])
	copy(out[5:], text[4:6])
	copy(out[8:], text[6:8])
	for i := range n / 2 {
		copy(out[11+3*i:], clock[2*i:2*i+2])
	}
	return out
}
