package cell

import (
	"time"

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
	case Week: // as in ISO 8601, a week belongs to the year of its Thursday
		thursday := dayOf(int64(t.year), int64(t.month), int64(t.day)) + 3 - int64(t.weekday)
		return int(thursday-dayOf(int64(UnixDay(thursday).year), 1, 1))/7 + 1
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
	days := FloorDiv(seconds, SecondsPerDay)
	t := UnixDay(days)
	rest := int(seconds - days*SecondsPerDay)
	t.hour, t.minute, t.second = uint8(rest/3600), uint8(rest/60%60), uint8(rest%60)
	t.Notation = InUTC
	return t
}

// UnixDay returns the Gregorian date of a day since 1970. The algorithm has years that begin in March, in cycles of 400:
// Hinnant, "chrono-compatible low-level date algorithms", 2013.
func UnixDay(days int64) Time {
	const cycle = 146097
	z := days + 719468
	era := FloorDiv(z, cycle)
	doe := z - era*cycle
	yoe := (doe - doe/1460 + doe/36524 - doe/(cycle-1)) / 365
	doy := doe - (365*yoe + yoe/4 - yoe/100)
	mp := (5*doy + 2) / 153
	year, month := yoe+era*400, mp+3
	if mp >= 10 {
		year++
		month = mp - 9
	}
	return Time{year: int32(year), month: uint8(month), day: uint8(doy - (153*mp+2)/5 + 1), weekday: weekdayOf(days)}
}

// dayOf is the inverse of UnixDay.
func dayOf(year, month, day int64) int64 {
	if month <= 2 {
		year--
		month += 12
	}
	era := FloorDiv(year, 400)
	yoe := year - era*400
	doy := (153*(month-3)+2)/5 + day - 1
	return era*146097 + yoe*365 + yoe/4 - yoe/100 + doy - 719468
}

func weekdayOf(days int64) uint8 { return uint8(days + 3 - FloorDiv(days+3, 7)*7) } // 1970 began on a Thursday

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
	return dayOf(int64(t.year), int64(t.month), int64(t.day))*SecondsPerDay + int64(t.hour)*3600 + int64(t.minute)*60 + int64(t.second)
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
