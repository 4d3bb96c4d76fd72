package cell

import (
	"bytes"
	"slices"
	"time"
)

// ParseTime parses a datetime as databases, spreadsheets and mail write it. Beyond what ParseISO accepts, it knows
// one-digit days and hours, month names, AM and PM, and zones such as UTC and +00. A date such as 3/4/2024 is only
// accepted if r is DayFirst or MonthFirst. If r is TimeOfDay, only times without a date are accepted. If it is
// Period, the texts of ParsePeriod are accepted too.
func ParseTime(text []byte, r Reading) (Time, bool) {
	if r == TimeOfDay {
		return parseTimeOfDay(text)
	}
	if t, ok := ParseISO(text); ok {
		return t, true
	}
	if r == Period {
		if t, ok := ParsePeriod(text); ok {
			return t, true
		}
	}
	s := timeScanner{rest: ExtendedISO(text)}
	t, ok := s.date(r)
	if !ok || len(s.rest) == 0 {
		return t, ok
	}
	if !s.accept(" ") && !s.accept("T") && !s.accept("t") && !s.accept(", ") {
		return t, false
	}
	hour, minute, second, ok := s.clock(2)
	t.hour, t.minute, t.second = uint8(hour), uint8(minute), uint8(second)
	ok = ok && hour <= 23 && s.zone(&t)
	return t, ok
}

// parseTimeOfDay parses a time such as 18:34, 18:34:07.25 or 6:34 PM. Hours from 24 on, as timetables and durations have
// them, go on into the following days.
func parseTimeOfDay(text []byte) (Time, bool) {
	s := timeScanner{rest: bytes.TrimSpace(text)}
	hour, minute, second, ok := s.clock(3)
	t := ofUnix(int64(3600*hour + 60*minute + min(second, 59))) // a leap second stays in its minute
	t.Notation = WallClock
	return t, ok && len(s.rest) == 0
}

// Time parses a datetime with ParseTime, and returns its seconds since 1970 on the local clock.
func (r Reading) Time(text []byte) (seconds int64, ok bool) {
	t, ok := ParseTime(text, r)
	if !ok {
		return 0, false
	}
	return t.Seconds(), true
}

// Instant reads a datetime, or a month such as 2024-01, with its fraction of a second. One without a
// time zone is in UTC.
func (r Reading) Instant(text []byte) (time.Time, bool) {
	if len(text) == len("2024-01") && text[4] == '-' {
		text = append(text[:7:7], "-01"...)
	}
	t, ok := ParseTime(text, r)
	if !ok || IsBasicISO(text) { // 20240131 may just as well be a code
		return time.Time{}, false
	}
	var nanos int64
	if _, clock, found := bytes.Cut(text, []byte(":")); found && len(clock) > 6 && (clock[5] == '.' || clock[5] == ',') {
		for i, unit := 6, int64(nanoseconds/10); i < len(clock) && clock[i]-'0' <= 9; i, unit = i+1, unit/10 {
			nanos += int64(clock[i]-'0') * unit
		}
	}
	return time.Unix(t.Unix(), nanos), true
}

// DateOrders reports in which orders a date such as 3/4/2024 is valid. Both are false for unambiguous notations.
func DateOrders(text []byte) (dayFirst, monthFirst bool) {
	_, dayFirst = ParseTime(text, DayFirst)
	_, monthFirst = ParseTime(text, MonthFirst)
	if dayFirst && monthFirst {
		if _, ok := ParseTime(text, AsTime); ok { // its notation is unambiguous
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

func (s *timeScanner) date(r Reading) (Time, bool) {
	if len(s.rest) > 0 && s.rest[0]-'0' > 9 {
		return s.wordsFirst()
	}
	first, length, ok := s.number(1, 4)
	if !ok || length == 3 || len(s.rest) == 0 {
		return Time{}, false
	}
	separator := s.rest[:1]
	s.rest = s.rest[1:]
	if !bytes.Contains([]byte("-/. "), separator) {
		return Time{}, false
	}
	second, width, isNumber := s.number(1, 2)
	if !isNumber && length < 4 { // 5 Jan 2024
		second = named(s.word(), months)
		r = DayFirst
	}
	if !s.accept(string(separator)) {
		return Time{}, false
	}
	third, digits, ok := s.number(1, 4)
	switch {
	case !ok:
		return Time{}, false
	case digits == 2 && separator[0] == '.' && length+width < 4:
		return Time{}, false // 1.3.12 is more likely a version number
	case length == 4:
		return dateOf(first, second, third, digits <= 2 && separator[0] != ' ')
	case r == DayFirst:
		return dateOf(yearOf(third, digits), second, first, digits == 4 || digits == 2)
	case r == MonthFirst:
		return dateOf(yearOf(third, digits), first, second, digits == 4 || digits == 2)
	}
	return Time{}, false
}

// wordsFirst consumes a date that begins with the name of a weekday or month.
func (s *timeScanner) wordsFirst() (Time, bool) {
	word := s.word()
	if named(word, weekdays) > 0 {
		s.accept(",")
		if !s.accept(" ") || len(s.rest) == 0 {
			return Time{}, false
		}
		if s.rest[0]-'0' <= 9 {
			return s.date(AsTime)
		}
		word = s.word()
	}
	month := named(word, months)
	if month == 0 || !s.accept(" ") {
		return Time{}, false
	}
	day, _, ok := s.number(1, 2)
	s.accept(",")
	if !ok || !s.accept(" ") {
		return Time{}, false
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

// clock consumes a time of day whose hour has up to so many digits.
func (s *timeScanner) clock(hourDigits int) (hour, minute, second int, ok bool) {
	if hour, _, ok = s.number(1, hourDigits); !ok || !s.accept(":") {
		return 0, 0, 0, false
	}
	minute, _, ok = s.number(2, 2)
	if ok && s.accept(":") {
		second, _, ok = s.number(2, 2)
		if ok && (s.accept(".") || s.accept(",")) {
			_, _, ok = s.number(1, 9)
		}
	}
	rest := s.rest
	s.accept(" ")
	switch half := s.word(); {
	case half != "am" && half != "pm":
		s.rest = rest
	case hour < 1 || hour > 12:
		ok = false
	default:
		hour %= 12
		if half == "pm" {
			hour += 12
		}
	}
	return hour, minute, second, ok && minute <= 59 && second <= 60
}

// zone consumes the rest of the text, which must be empty or a time zone.
func (s *timeScanner) zone(t *Time) bool {
	s.accept(" ")
	if len(s.rest) == 0 {
		return true
	}
	switch s.word() {
	case "z", "utc", "gmt":
		if len(s.rest) == 0 {
			t.Notation = InUTC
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
	return ok && len(s.rest) == 0 && t.setOffset(behind, hour, minute)
}
