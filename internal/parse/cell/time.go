package cell

import (
	"bytes"
	"time"

	"parley/internal/parse/decimal"
	"parley/internal/parse/zone"
	"parley/internal/rows/table"
)

// Time is a date and a time of day, with its time zone offset if it has one.
type Time struct {
	year                 int32
	month, day           uint8
	hour, minute, second uint8
	weekday              uint8 // 0 is Monday
	Notation             ZoneNotation
	Offset               int32 // seconds by which the clock is ahead of UTC
}

// Part returns a component of t. Weekdays count from Monday, which is 0.
func (t Time) Part(name TimePart) int {
	switch name {
	case Hour:
		return int(t.hour)
	case Weekday:
		return int(t.weekday)
	case Month:
		return int(t.month)
	case Day:
		return int(t.day)
	case Minute:
		return int(t.minute)
	case Week:
		_, week := midnight(int(t.year), int(t.month), int(t.day)).ISOWeek()
		return week
	}
	return int(t.year)
}

// TimePart is a component of a datetime; 0 is none.
type TimePart uint8

// The components of a datetime.
const (
	Hour TimePart = iota + 1
	Weekday
	Month
	Day
	Minute
	Year
	Week
)

// TimeParts maps the names that jobs use to the components. It must not be changed.
var TimeParts = map[string]TimePart{
	"hour": Hour, "weekday": Weekday, "month": Month, "day": Day, "minute": Minute, "year": Year, "week": Week,
}

// SecondsPerDay ignores leap seconds, as Unix time does.
const SecondsPerDay = 24 * 60 * 60

const nanoseconds = 1_000_000_000

// UnixNano returns the UTC datetime of a Unix time in nanoseconds, rounded down to seconds.
func UnixNano(nanos int64) Time { return ofUnix(FloorDiv(nanos, nanoseconds)) }

// ofUnix returns the UTC datetime of a Unix time in seconds.
func ofUnix(seconds int64) Time {
	at := time.Unix(seconds, 0).UTC()
	t := dateIn(at)
	hour, minute, second := at.Clock()
	t.hour, t.minute, t.second = uint8(hour), uint8(minute), uint8(second)
	t.Notation = InUTC
	return t
}

// UnixDay returns the Gregorian date of a day since 1970.
func UnixDay(days int64) Time { return dateIn(time.Unix(days*SecondsPerDay, 0).UTC()) }

// dateIn returns the date of a time.
func dateIn(at time.Time) Time {
	year, month, day := at.Date()
	return Time{year: int32(year), month: uint8(month), day: uint8(day), weekday: weekdayOf(at)}
}

// dateOf returns a date, and whether ok is set and the date exists.
func dateOf(year, month, day int, ok bool) (Time, bool) {
	if !ok || month < 1 || month > 12 || day < 1 {
		return Time{}, false
	}
	at := midnight(year, month, day)
	t := Time{year: int32(year), month: uint8(month), day: uint8(day), weekday: weekdayOf(at)}
	return t, day <= 28 || at.Day() == day // February 30 has become a day in March
}

// midnight returns the beginning of a day in UTC.
func midnight(year, month, day int) time.Time {
	return time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
}

// weekdayOf counts from Monday, which is 0.
func weekdayOf(at time.Time) uint8 { return uint8(at.Weekday()+6) % 7 }

// FloorDiv divides by a positive b and rounds down, as times before 1970 need.
func FloorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}

// Seconds returns the seconds since 1970 on the local clock, ignoring the time zone.
func (t Time) Seconds() int64 {
	return time.Date(int(t.year), time.Month(t.month), int(t.day), int(t.hour), int(t.minute), int(t.second), 0,
		time.UTC).Unix()
}

// ZoneNotation says how a datetime gives its time zone.
type ZoneNotation uint8

// The notations of time zones.
const (
	WallClock ZoneNotation = iota // no zone, so it is never converted
	InUTC                         // Z, UTC, or Unix time
	ByOffset
)

// Unix returns the Unix time of t.
func (t Time) Unix() int64 { return t.Seconds() - int64(t.Offset) }

// In converts t to a time zone.
func (t Time) In(l *time.Location) Time {
	offset := zone.Offset(l, t.Unix())
	local := ofUnix(t.Unix() + int64(offset))
	local.Notation, local.Offset = ByOffset, int32(offset)
	return local
}

// IsIn reports whether t has the offset that a zone has at that instant.
func (t Time) IsIn(l *time.Location) bool { return zone.Offset(l, t.Unix()) == int(t.Offset) }

// LocalTime converts the UTC text of a typed datetime to the named zone (see table.Column.Zone). It returns other texts
// unchanged.
func LocalTime(text []byte, name string) []byte {
	if name == "" || name == table.WallClock {
		return text
	}
	l := zone.Load(name)
	at, err := time.Parse(time.RFC3339Nano, string(text))
	if l == nil || err != nil {
		return text
	}
	// Offsets had seconds before standard time, which RFC 3339 cannot express. Shifting the clock keeps the instant.
	at = at.In(l)
	if zone.Offset(l, at.Unix())%60 != 0 {
		at = at.In(time.FixedZone("", zone.Offset(l, at.Unix())/60*60))
	}
	return at.AppendFormat(nil, time.RFC3339Nano)
}

// ParseDuration returns the seconds of a duration such as 59:10, 1:02:03 or 1:23.456. Its last field is the seconds.
func ParseDuration(text []byte) (seconds float64, ok bool) {
	s := timeScanner{rest: bytes.TrimSpace(text)}
	whole, _, ok := s.number(1, 4)
	fields := 1
	for ; ok && s.accept(":"); fields++ {
		var n int
		n, _, ok = s.number(2, 2)
		whole, ok = 60*whole+n, ok && n < 60
	}
	seconds = float64(whole)
	if ok && (s.accept(".") || s.accept(",")) {
		var fraction float64
		fraction, ok = decimal.Float64(append([]byte("0."), s.rest...))
		seconds, s.rest = seconds+fraction, s.rest[leadingDigits(s.rest):]
	}
	return seconds, ok && len(s.rest) == 0 && (fields == 2 || fields == 3)
}
