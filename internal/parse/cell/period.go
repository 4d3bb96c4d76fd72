package cell

import (
	"bytes"
	"strings"
)

// The years of periods. Other four digits are more likely part of a code.
const firstPeriodYear, lastPeriodYear = 1700, 2199

// PeriodPivot is the least two-digit year of a month, as in Jan-49, that is in the 20th century. Series of months
// reach further back than the 1969 of POSIX.
const PeriodPivot = 45

// ParsePeriod returns the first day of a month, a quarter or an ISO week. In any case of letters, it reads
//
//	months:   2021-03  2021/3  202103  2021M03  2021 Mar  03/2021  03.2021  March 2021  Mar-21
//	quarters: 2021Q1  2021-Q1  Q1 2021
//	weeks:    2021W09  2021-W09
func ParsePeriod(text []byte) (Time, bool) {
	text = TrimPointZero(text)
	s := timeScanner{rest: text}
	switch digits := leadingDigits(text); {
	case digits == 4 || digits == 6 && len(text) == 6:
		year, _ := Digits(text, 0, 4)
		s.rest = text[4:]
		s.acceptAny("-/ ")
		unit, n := s.periodInYear()
		return periodOf(int(year), unit, n, len(s.rest) == 0)
	case len(text) == len("Mar-21") && digits == 0 && text[3] == '-' && text[2]-'0' > 9: // as Excel writes months
		unit, n := s.periodInYear()
		year, ok := Digits(text, 4, 6)
		return periodOf(1900+PeriodPivot+int(year+100-PeriodPivot)%100, unit, n, ok && len(s.rest) == 3)
	}
	unit, n := s.periodInYear()
	s.acceptAny(".,")
	s.acceptAny("-/ ")
	year, _, ok := s.number(4, 4)
	return periodOf(year, unit, n, ok && len(s.rest) == 0)
}

// acceptAny consumes one byte if it is among the given ones.
func (s *timeScanner) acceptAny(set string) {
	if len(s.rest) > 0 && strings.IndexByte(set, s.rest[0]) >= 0 {
		s.rest = s.rest[1:]
	}
}

// periodInYear consumes a text such as 03, Mar, M03, Q1 or W09. unit is m, q or w if it is one.
func (s *timeScanner) periodInYear() (unit string, n int) {
	unit = s.word()
	if month := named(unit, months); month > 0 {
		return "m", month
	}
	n, _, ok := s.number(1, 2)
	switch {
	case !ok:
		return "", 0
	case unit == "":
		return "m", n
	}
	return unit, n
}

// periodOf returns the first day of period n of a year, and whether ok is set and the period exists.
func periodOf(year int, unit string, n int, ok bool) (Time, bool) {
	ok = ok && firstPeriodYear <= year && year <= lastPeriodYear
	switch unit {
	case "m":
		return dateOf(year, n, 1, ok)
	case "q":
		return dateOf(year, 3*n-2, 1, ok)
	case "w": // week 1 is the one with January 4, and some calendars begin with week 0
		monday := 4 - int(weekdayOf(midnight(year, 1, 4)))
		return dateIn(midnight(year, 1, monday+7*(n-1))), ok && n <= 53
	}
	return Time{}, false
}

// MayBePeriod is a quick test for the periods that MayBeNumberOrTime takes for ids, such as 2021m3 and March-2021.
func MayBePeriod(text []byte) bool {
	if len(text) < len("2021q1") || len(text) > len("September, 2021") {
		return false
	}
	const lower = 0x20
	if text[0]-'1' <= 1 {
		unit := text[4] | lower
		if unit == '-' || unit == ' ' {
			unit = text[5] | lower
		}
		return unit == 'm' || unit == 'q' || unit == 'w'
	}
	switch string([]byte{text[0] | lower, text[1] | lower, text[2] | lower}) {
	case "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec":
		// The name of a month ends here or goes on with one of a few letters, which market-17 does not.
		return strings.IndexByte("-/., urcieyto", text[3]|lower) >= 0 && bytes.ContainsAny(text, "-/., ")
	}
	return text[0] == 'q' && text[1]-'1' <= 3
}
