package feature

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
)

// readTime reads a time as databases, spreadsheets and mails write it: what parseTime reads,
// hours and days of one digit, names of months, AM and PM, and zones such as UTC and +00. A
// date whose day and month are both numbers behind each other, such as 3/4/2024, needs a
// reading that tells them apart.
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

// basicISO matches that format: 20240131, 20240131T0705 or 20240131T070509Z.
var basicISO = regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)(?:[Tt](\d\d)(\d\d)(\d\d)?(\D.*)?)?$`)

// extendedISO returns a cell in the basic format with its separators, and any other as it is.
func extendedISO(cell []byte) []byte {
	if m := basicISO.FindSubmatch(cell); m != nil {
		return fmt.Appendf(nil, "%s-%s-%sT%02s:%02s:%02s%s", m[1], m[2], m[3], m[4], m[5], m[6], m[7])
	}
	return cell
}

// dateFits reports whether a cell is a date with two numbers in front of the year, and which
// of them may be the day.
func dateFits(cell []byte) (dayFirst, monthFirst bool) {
	_, dayFirst = readTime(cell, DayFirst)
	_, monthFirst = readTime(cell, MonthFirst)
	if dayFirst && monthFirst {
		if _, ok := readTime(cell, AsTime); ok { // it needs no reading
			return false, false
		}
	}
	return dayFirst, monthFirst
}

// timeScanner cuts the parts of a time off a text.
type timeScanner struct{ rest []byte }

func (s *timeScanner) accept(text string) bool {
	if !bytes.HasPrefix(s.rest, []byte(text)) {
		return false
	}
	s.rest = s.rest[len(text):]
	return true
}

// number takes from least to most digits.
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

// word takes letters, in small ones.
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

// named returns the number of a name from 1 on, which may be cut to three letters, or 0.
func named(word string, names []string) int {
	if word == "sept" {
		word = "sep"
	}
	return 1 + slices.IndexFunc(names, func(name string) bool { return word == name || len(word) == 3 && word == name[:3] })
}

// date takes a date.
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
		return localTime{}, false // 1.3.12 is rather a version
	case length == 4:
		return dateOf(first, second, third, digits <= 2 && separator[0] != ' ')
	case r == DayFirst:
		return dateOf(yearOf(third, digits), second, first, digits == 4 || digits == 2)
	case r == MonthFirst:
		return dateOf(yearOf(third, digits), first, second, digits == 4 || digits == 2)
	}
	return localTime{}, false
}

// wordsFirst takes a date that begins with a weekday or the name of a month.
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

// yearOf returns the year of two digits as POSIX reads them: 69 to 99 are of the last
// century.
func yearOf(year, digits int) int {
	switch {
	case digits != 2:
		return year
	case year >= 69:
		return 1900 + year
	}
	return 2000 + year
}

// dateOf returns a day, if there is such a one.
func dateOf(year, month, day int, ok bool) (localTime, bool) {
	if !ok || month < 1 || month > 12 || day < 1 || day > 31 {
		return localTime{}, false
	}
	m := ofDay(dayOf(int64(year), int64(month), int64(day)))
	return m, int(m.month) == month && int(m.day) == day
}

// clock takes a time of day.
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

// zone takes the rest: nothing, or a zone.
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
