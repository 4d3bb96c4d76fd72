package feature

import "bytes"

// localTime is a date and a time of day, with its time zone offset if it has one.
type localTime struct {
	year                 int32
	month, day           uint8
	hour, minute, second uint8
	weekday              uint8 // 0 is Monday
	stamp                zoneNotation
	offset               int32 // seconds by which the clock is ahead of UTC
}

// part returns a component of m. Weekdays count from Monday, which is 0.
func (m localTime) part(name timePart) int {
	switch name {
	case partHour:
		return int(m.hour)
	case partWeekday:
		return int(m.weekday)
	case partMonth:
		return int(m.month)
	case partDay:
		return int(m.day)
	case partMinute:
		return int(m.minute)
	}
	return int(m.year)
}

// timePart is a component of a datetime; 0 is none.
type timePart uint8

// The components of a datetime.
const (
	partHour timePart = iota + 1
	partWeekday
	partMonth
	partDay
	partMinute
	partYear
)

// timeParts maps the names that jobs use to the components. It must not be changed.
var timeParts = map[string]timePart{
	"hour": partHour, "weekday": partWeekday, "month": partMonth, "day": partDay, "minute": partMinute, "year": partYear,
}

// secondsOfDay ignores leap seconds, as Unix time does.
const secondsOfDay = 24 * 60 * 60

const nanoseconds = 1_000_000_000

// UnixNano returns the UTC datetime of a Unix time in nanoseconds, rounded down to seconds.
func UnixNano(nanos int64) localTime { return ofUnix(floorDiv(nanos, nanoseconds)) }

// ofUnix returns the UTC datetime of a Unix time in seconds.
func ofUnix(seconds int64) localTime {
	days := floorDiv(seconds, secondsOfDay)
	m := ofDay(days)
	rest := int(seconds - days*secondsOfDay)
	m.hour, m.minute, m.second = uint8(rest/3600), uint8(rest/60%60), uint8(rest%60)
	m.stamp = inUTC
	return m
}

// ofDay returns the Gregorian date of a day since 1970. The algorithm has years that begin in March, in cycles of 400:
// Hinnant, "chrono-compatible low-level date algorithms", 2013.
func ofDay(days int64) localTime {
	const cycle = 146097
	z := days + 719468
	era := floorDiv(z, cycle)
	doe := z - era*cycle
	yoe := (doe - doe/1460 + doe/36524 - doe/(cycle-1)) / 365
	doy := doe - (365*yoe + yoe/4 - yoe/100)
	mp := (5*doy + 2) / 153
	year, month := yoe+era*400, mp+3
	if mp >= 10 {
		year, month = year+1, mp-9
	}
	return localTime{year: int32(year), month: uint8(month), day: uint8(doy - (153*mp+2)/5 + 1), weekday: weekdayOf(days)}
}

// dayOf is the inverse of ofDay.
func dayOf(year, month, day int64) int64 {
	if month <= 2 {
		year, month = year-1, month+12
	}
	era := floorDiv(year, 400)
	yoe := year - era*400
	doy := (153*(month-3)+2)/5 + day - 1
	return era*146097 + yoe*365 + yoe/4 - yoe/100 + doy - 719468
}

func weekdayOf(days int64) uint8 { return uint8(days + 3 - floorDiv(days+3, 7)*7) } // 1970 began on a Thursday

func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// parseTime parses an ISO 8601 date with an optional time and zone, or a Unix time of 10 or 13 digits.
func parseTime(cell []byte) (localTime, bool) {
	if n := len(cell); n == 10 || n == 13 {
		if v, ok := digits(cell, 0, n); ok {
			if n == 13 {
				v /= 1000
			}
			return ofUnix(v), true
		}
	}
	m, ok := parseDate(cell)
	if !ok || len(cell) == 10 {
		return m, ok
	}
	if c := cell[10]; c != ' ' && c != 'T' && c != 't' {
		return m, false
	}
	ok = m.parseClock(cell[11:])
	return m, ok
}

// parseDate reads YYYY-MM-DD or YYYY/MM/DD at the start of cell.
func parseDate(cell []byte) (m localTime, ok bool) {
	if len(cell) < 10 || cell[4] != cell[7] || cell[4] != '-' && cell[4] != '/' {
		return m, false
	}
	year, ok1 := digits(cell, 0, 4)
	month, ok2 := digits(cell, 5, 7)
	day, ok3 := digits(cell, 8, 10)
	if !ok1 || !ok2 || !ok3 || month < 1 || month > 12 || day < 1 || day > 31 {
		return m, false
	}
	days := dayOf(year, month, day)
	m = localTime{year: int32(year), month: uint8(month), day: uint8(day), weekday: weekdayOf(days)}
	return m, day <= 28 || ofDay(days).day == m.day // there is no February 30
}

// parseClock reads HH:MM, HH:MM:SS or HH:MM:SS.fraction, and a zone behind it.
func (m *localTime) parseClock(clock []byte) bool {
	if len(clock) < 5 || clock[2] != ':' {
		return false
	}
	hour, ok1 := digits(clock, 0, 2)
	minute, ok2 := digits(clock, 3, 5)
	if !ok1 || !ok2 || hour > 23 || minute > 59 {
		return false
	}
	m.hour, m.minute = uint8(hour), uint8(minute)
	rest := clock[5:]
	if len(rest) >= 3 && rest[0] == ':' {
		second, ok := digits(rest, 1, 3)
		if !ok || second > 60 { // 60 is a leap second
			return false
		}
		m.second = uint8(second)
		if rest = rest[3:]; len(rest) > 0 && rest[0] == '.' {
			n := leadingDigits(rest[1:])
			if n == 0 {
				return false
			}
			rest = rest[1+n:]
		}
	}
	return m.parseZone(rest)
}

// parseZone reads a text that is empty, Z or ±hh:mm.
func (m *localTime) parseZone(text []byte) bool {
	switch {
	case len(text) == 0:
		return true
	case bytes.EqualFold(text, []byte{'Z'}):
		m.stamp = inUTC
		return true
	case len(text) != 6 || text[0] != '+' && text[0] != '-' || text[3] != ':':
		return false
	}
	hour, ok1 := digits(text, 1, 3)
	minute, ok2 := digits(text, 4, 6)
	return ok1 && ok2 && m.setOffset(text[0] == '-', int(hour), int(minute))
}

// setOffset sets the offset from UTC, and reports whether it is valid.
func (m *localTime) setOffset(behind bool, hour, minute int) bool {
	if m.stamp, m.offset = byOffset, int32(hour*3600+minute*60); behind {
		m.offset = -m.offset
	}
	return hour <= 23 && minute <= 59
}

// digits reads the decimal digits text[from:to].
func digits(text []byte, from, to int) (int64, bool) {
	v := int64(0)
	for _, c := range text[from:to] {
		if c-'0' > 9 {
			return 0, false
		}
		v = 10*v + int64(c-'0')
	}
	return v, true
}
