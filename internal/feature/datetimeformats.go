package feature

import (
	"bytes"
	"slices"
)

// readTime parses a datetime as databases, spreadsheets and mail write it. Beyond what parseTime accepts, it knows
// one-digit days and hours, month names, AM and PM, and zones such as UTC and +00. A date such as 3/4/2024 is only
// accepted if r is DayFirst or MonthFirst.
func readTime(cell []byte, r Reading) (localTime, bool) {
	if m, ok := parseTime(cell); ok {
		return m, true
	}
	s := timeScanner{rest: extendedISO(cell)}
	m, ok := s.date(r)
	if !ok || len(s.rest) == 0 {
		return m, ok
	}
	if !s.accept(" ") && !s.accept("T") && !s.accept("t") && !s.accept(", ") {
		return m, false
	}
	ok = s.clock(&m) && s.zone(&m)
	return m, ok
}

// IsBasicISO reports whether a text has the shape of ISO 8601's basic format: 20240131, 20240131T0705 or
// 20240131T070509, of which the last two may have a suffix such as a zone.
func IsBasicISO(text []byte) bool {
	if leadingDigits(text) != 8 {
		return false
	}
	if len(text) == 8 {
		return true
	}
	clock := leadingDigits(text[9:])
	return (text[8] == 'T' || text[8] == 't') && (clock == 4 || clock == 6)
}

func leadingDigits(text []byte) (n int) {
	for n < len(text) && text[n]-'0' <= 9 {
		n++
	}
	return n
}

// extendedISO converts the basic format of ISO 8601 to the extended one. It returns other texts unchanged.
func extendedISO(text []byte) []byte {
	if !IsBasicISO(text) {
		return text
	}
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

// dateFits reports in which orders a date such as 3/4/2024 is valid. Both are false for unambiguous notations.
func dateFits(cell []byte) (dayFirst, monthFirst bool) {
	_, dayFirst = readTime(cell, DayFirst)
	_, monthFirst = readTime(cell, MonthFirst)
	if dayFirst && monthFirst {
		if _, ok := readTime(cell, AsTime); ok { // its notation is unambiguous
			return false, false
		}
	}
	return dayFirst, monthFirst
}

// timeScanner consumes the components of a datetime from a text.
type timeScanner struct{ rest []byte }

func (s *timeScanner) accept(text string) bool {
	if !bytes.HasPrefix(s.rest, []byte(text)) {
		return false
	}
	s.rest = s.rest[len(text):]
	return true
}

// number consumes an integer that has between least and most digits.
func (s *timeScanner) number(least, most int) (v, length int, ok bool) {
	for length < len(s.rest) && s.rest[length]-'0' <= 9 {
		if length == most {
			return 0, 0, false
		}
		v = 10*v + int(s.rest[length]-'0')
		length++
	}
	s.rest = s.rest[length:]
	return v, length, length >= least
}

// word consumes ASCII letters, and returns them in lower case.
func (s *timeScanner) word() string {
	n := 0
	for n < len(s.rest) && s.rest[n]|0x20 >= 'a' && s.rest[n]|0x20 <= 'z' {
		n++
	}
	word := string(bytes.ToLower(s.rest[:n]))
	s.rest = s.rest[n:]
	return word
}

var (
	months   = []string{"january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december"}
	weekdays = []string{"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"}
)

// named returns the position of a word among names, counted from 1, or 0. Three-letter abbreviations match too.
func named(word string, names []string) int {
	if word == "sept" {
		word = "sep"
	}
	return 1 + slices.IndexFunc(names, func(name string) bool { return word == name || len(word) == 3 && word == name[:3] })
}

func (s *timeScanner) date(r Reading) (localTime, bool) {
	if len(s.rest) > 0 && s.rest[0]-'0' > 9 {
		return s.wordsFirst()
	}
	first, length, ok := s.number(1, 4)
	if !ok || length == 3 || len(s.rest) == 0 {
		return localTime{}, false
	}
	separator := s.rest[:1]
	if s.rest = s.rest[1:]; !bytes.Contains([]byte("-/. "), separator) {
		return localTime{}, false
	}
	second, width, isNumber := s.number(1, 2)
	if !isNumber && length < 4 { // 5 Jan 2024
		second = named(s.word(), months)
		r = DayFirst
	}
	if !s.accept(string(separator)) {
		return localTime{}, false
	}
	third, digits, ok := s.number(1, 4)
	switch {
	case !ok:
		return localTime{}, false
	case digits == 2 && separator[0] == '.' && length+width < 4:
		return localTime{}, false // 1.3.12 is more likely a version number
	case length == 4:
		return dateOf(first, second, third, digits <= 2 && separator[0] != ' ')
	case r == DayFirst:
		return dateOf(yearOf(third, digits), second, first, digits == 4 || digits == 2)
	case r == MonthFirst:
		return dateOf(yearOf(third, digits), first, second, digits == 4 || digits == 2)
	}
	return localTime{}, false
}

// wordsFirst consumes a date that begins with the name of a weekday or month.
func (s *timeScanner) wordsFirst() (localTime, bool) {
	word := s.word()
	if named(word, weekdays) > 0 {
		if s.accept(","); !s.accept(" ") || len(s.rest) == 0 {
			return localTime{}, false
		}
		if s.rest[0]-'0' <= 9 {
			return s.date(AsTime)
		}
		word = s.word()
	}
	month := named(word, months)
	if month == 0 || !s.accept(" ") {
		return localTime{}, false
	}
	day, _, ok := s.number(1, 2)
	if s.accept(","); !ok || !s.accept(" ") {
		return localTime{}, false
	}
	year, _, ok := s.number(4, 4)
	return dateOf(year, month, day, ok)
}

// yearOf expands a two-digit year as POSIX does: 69 to 99 are in the 20th century.
func yearOf(year, digits int) int {
	switch {
	case digits != 2:
		return year
	case year >= 69:
		return 1900 + year
	}
	return 2000 + year
}

// dateOf returns a date, and whether ok is set and the date exists.
func dateOf(year, month, day int, ok bool) (localTime, bool) {
	if !ok || month < 1 || month > 12 || day < 1 || day > 31 {
		return localTime{}, false
	}
	m := ofDay(dayOf(int64(year), int64(month), int64(day)))
	return m, int(m.month) == month && int(m.day) == day
}

// clock consumes a time of day.
func (s *timeScanner) clock(m *localTime) bool {
	hour, _, ok1 := s.number(1, 2)
	if !ok1 || !s.accept(":") {
		return false
	}
	minute, _, ok2 := s.number(2, 2)
	second := 0
	if s.accept(":") {
		var ok bool
		if second, _, ok = s.number(2, 2); !ok {
			return false
		}
		if s.accept(".") || s.accept(",") {
			if _, _, ok := s.number(1, 9); !ok {
				return false
			}
		}
	}
	rest := s.rest
	s.accept(" ")
	switch half := s.word(); {
	case half != "am" && half != "pm":
		s.rest = rest
	case hour < 1 || hour > 12:
		return false
	default:
		if hour %= 12; half == "pm" {
			hour += 12
		}
	}
	m.hour, m.minute, m.second = uint8(hour), uint8(minute), uint8(second)
	return ok2 && hour <= 23 && minute <= 59 && second <= 60
}

// zone consumes the rest of the text, which must be empty or a time zone.
func (s *timeScanner) zone(m *localTime) bool {
	s.accept(" ")
	if len(s.rest) == 0 {
		return true
	}
	switch s.word() {
	case "z", "utc", "gmt":
		if len(s.rest) == 0 {
			m.stamp = inUTC
			return true
		}
	case "":
	default:
		return false
	}
	behind := s.accept("-")
	if !behind && !s.accept("+") {
		return false
	}
	hour, length, ok := s.number(1, 4)
	if !ok || length == 3 {
		return false
	}
	minute := 0
	if length == 4 {
		hour, minute = hour/100, hour%100
	} else if s.accept(":") {
		minute, _, ok = s.number(2, 2)
	}
	return ok && len(s.rest) == 0 && m.setOffset(behind, hour, minute)
}
