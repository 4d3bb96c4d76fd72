package sql

import (
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

// Patterns of datetimes in lower case. A date has three groups, and clock has the hour, minute, second, am or pm,
// and the zone.
const (
	clock     = `(?:(?:[ t]|, )([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)? ?((?:z|utc|gmt)?(?:[+-][0-9]{1,2}(?::?[0-9]{2})?)?)(?::[0-9]{2})?)?$`
	dateless  = `^([0-9]{1,3}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)? ?(am|pm)?$`
	weekday   = `^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?`
	monthName = `(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*`
	year      = `([0-9]{4}|[0-9]{2})`
	numbered  = `^([0-9]{1,2})[-/. ]([0-9]{1,2})[-/. ]` + year
	plainISO  = `^[0-9]{4}-[0-9]{2}-[0-9]{2}(?:[ t][0-9]{2}:[0-9]{2}(?::[0-9]{2}(?:[.][0-9]+)?)?)?$`
	basicISO  = `^([0-9]{4})([0-9]{2})([0-9]{2})(?:t([0-9]{2})([0-9]{2})(?:([0-9]{2})(?:[.,][0-9]+)?)?(z|[+-][0-9]{2}(?::?[0-9]{2})?)?|[.]0)?$`
	epoch     = `^[0-9]{10}(?:[0-9]{3})?(?:[.]0)?$`
)

// dateFormat is a pattern of dates, and its groups with the year, month and day.
type dateFormat struct{ pattern, order string }

func dateFormats(r cell.Reading) []dateFormat {
	all := []dateFormat{
		{weekday + `([0-9]{4})[-/.]([0-9]{1,2})[-/.]([0-9]{1,2})`, `\1|\2|\3`},
		{weekday + `([0-9]{1,2})[-/. ]` + monthName + `[-/. ]` + year, `\3|\2|\1`},
		{weekday + monthName + ` ([0-9]{1,2}),? ([0-9]{4})`, `\3|\1|\2`},
	}
	switch r {
	case cell.DayFirst:
		return append(all, dateFormat{numbered, `\3|\2|\1`})
	case cell.MonthFirst:
		return append(all, dateFormat{numbered, `\3|\1|\2`})
	}
	return all
}

// timeParts are the expressions of the parts of a timestamp. The week begins on Monday, with 0.
var timeParts = map[string]string{"hour": "extract(hour FROM %s)", "weekday": "extract(isodow FROM %s) - 1", "month": "extract(month FROM %s)",
	"day": "extract(day FROM %s)", "minute": "extract(minute FROM %s)", "year": "extract(year FROM %s)",
	"week": "extract(week FROM %s)"}

// timePart returns a part of a datetime column as a category.
func (q *query) timePart(column, part string) term {
	return sqlf("CAST(CAST("+timeParts[part]+" AS INTEGER) AS TEXT)", q.time(column))
}

// time returns a column as a timestamp on the clock of the training data, NULL if it is missing.
func (q *query) time(column string) term {
	if q.rules.Read[column] == cell.TimeOfDay {
		return q.timeOfDay(column, q.cell(column))
	}
	text := q.let(sqlf("lower(%s)", q.cell(column)))
	written, offset := q.parseTime(text, q.rules.Read[column])
	if q.rules.Read[column] == cell.Period {
		written = q.let(sqlf("COALESCE(%s, %s)", q.period(text), written))
	}
	q.rejectUnreadable(column, written, text)
	utc, zones := q.let(sqlf("%s - %s * INTERVAL '1 second'", written, offset)), q.rules.Zones[column]
	if len(zones) == 0 {
		return q.let(sqlf("CASE WHEN %s THEN %s ELSE %s END", q.isZoned(column), utc, written))
	}
	local := buffer.Map(zones, func(zone string) term { return q.inZone(utc, zone) })
	// The offset of a typed timestamp is that of the session, which must not matter.
	return q.let(sqlf("CASE WHEN %s IS NULL OR NOT %s AND %s IN (%s) THEN %[3]s ELSE %[5]s END", offset, q.isZoned(column), written, list(", ", local), local[0]))
}

// period returns the first day of a month, quarter or week as a timestamp, as cell.ParsePeriod does. It is NULL for
// other text.
func (q *query) period(text term) term {
	const year, inYear = `(1[7-9][0-9]{2}|2[01][0-9]{2})`, `([mqw]?)([0-9]{1,2})`
	var cases []term
	for _, f := range []dateFormat{ // the fields are the year, the unit and the period
		{`^` + year + `([0-9]{2})(?:[.]0)?$`, `\1||\2`},
		{`^` + year + `[-/ ]` + inYear + `$`, `\1|\2|\3`},
		{`^` + year + `([mqw])([0-9]{1,2})$`, `\1|\2|\3`},
		{`^` + year + `[-/ ]?` + monthName + `$`, `\1||\2`},
		{`^` + inYear + `(?:[.,][-/ ]?|[-/ ])` + year + `$`, `\3|\1|\2`},
		{`^` + monthName + `[.,]?[-/ ]?` + year + `$`, `\2||\1`},
		{`^` + monthName + `-([0-9]{2})$`, `\2||\1`},
	} {
		cases = append(cases, sqlf("WHEN %s THEN %s", q.matches(text, f.pattern), q.replace(text, f.pattern, f.order)))
	}
	fields := q.let(sqlf("CASE %s END", list("\n      ", cases)))
	field := func(n int) term { return q.let(sqlf("split_part(%s, '|', %d)", fields, n)) }
	y := q.let(sqlf("CAST(%s AS INTEGER) + CASE WHEN length(%[1]s) > 2 THEN 0 WHEN CAST(%[1]s AS INTEGER) >= %d "+
		"THEN 1900 ELSE 2000 END",
		field(1), cell.PeriodPivot))
	unit, n := field(2), q.month(field(3))
	month := q.let(sqlf("CASE %s WHEN 'q' THEN 3 * %s - 2 ELSE %[2]s END", unit, n))
	fourth := q.let(sqlf("make_date(%s, 1, 4)", y))
	monday := sqlf("%s + CAST(7 * %s - 6 - extract(isodow FROM %[1]s) AS INTEGER)", fourth, n)
	return q.let(sqlf("CAST(CASE WHEN %s = 'w' THEN CASE WHEN %s <= 53 THEN %s END"+
		" WHEN %s BETWEEN 1 AND 12 THEN make_date(%s, %[4]s, 1) END AS TIMESTAMP)", unit, n, monday, month, y))
}

// timeOfDay returns a time without a date as a timestamp of 1970-01-01, NULL if it is missing.
func (q *query) timeOfDay(column string, cell term) term {
	text := q.let(sqlf("lower(%s)", cell))
	fields := q.let(sqlf("CASE WHEN %s THEN %s END", q.matches(text, dateless), q.replace(text, dateless, `\1|\2|\3|\4`)))
	integer := func(n int) term { return q.let(sqlf("CAST('0' || split_part(%s, '|', %d) AS INTEGER)", fields, n)) }
	hour, minute, second := q.hourOfDay(integer(1), sqlf("split_part(%s, '|', 4)", fields)), integer(2), integer(3)
	at := q.let(sqlf("CASE WHEN %s < 60 AND %s <= 60 THEN TIMESTAMP '1970-01-01' + (%s * 3600 + %[1]s * 60 + least(%[2]s, 59)) * INTERVAL '1 second' END",
		minute, second, hour))
	q.rejectUnreadable(column, at, cell)
	return at
}

// hourOfDay returns an hour on the clock of 24 hours, or NULL if it is invalid. half is am, pm or empty.
func (q *query) hourOfDay(hour, half term) term {
	return q.let(sqlf("CASE WHEN %s = '' THEN %s WHEN %[2]s BETWEEN 1 AND 12 THEN mod(%[2]s, 12) + CASE %[1]s WHEN 'pm' THEN 12 ELSE 0 END END", half, hour))
}

// inZone returns what the clock of a zone shows at a timestamp in UTC.
func (q *query) inZone(utc term, zone string) term {
	if at, err := time.Parse("-07:00", zone); err == nil {
		_, seconds := at.Zone()
		return sqlf("%s + %d * INTERVAL '1 second'", utc, seconds)
	}
	return sqlf("timezone(%s, timezone('UTC', %s))", q.quote(zone), utc)
}

// parseTime returns the timestamp that a text says, to the second, and its offset from UTC in seconds. The former is
// NULL for text that is no datetime, and the latter for one without a zone.
func (q *query) parseTime(text term, r cell.Reading) (written, offset term) {
	// The usual form needs no groups, which are slow in PostgreSQL.
	cases := []term{sqlf("WHEN %s THEN concat_ws('|', substr(%s, 1, 4), substr(%[2]s, 6, 2), substr(%[2]s, 9, 2), substr(%[2]s, 12, 2), substr(%[2]s, 15, 2), substr(%[2]s, 18, 2))", q.matches(text, plainISO), text)}
	for _, f := range dateFormats(r) {
		cases = append(cases, sqlf("WHEN %s THEN %s", q.matches(text, f.pattern+clock), q.replace(text, f.pattern+clock, f.order+`|\4|\5|\6|\7|\8`)))
	}
	cases = append(cases, sqlf("WHEN %s THEN %s", q.matches(text, basicISO), q.replace(text, basicISO, `\1|\2|\3|\4|\5|\6||\7`)))
	fields := q.let(sqlf("CASE %s END", list("\n      ", cases)))
	field := func(n int) term { return sqlf("split_part(%s, '|', %d)", fields, n) }
	integer := func(n int) term { return q.let(sqlf("CAST('0' || %s AS INTEGER)", field(n))) }
	date, hour, minute, second := q.date(field(1), field(2), integer(3)), integer(4), integer(5), integer(6)
	hour = q.hourOfDay(hour, field(7))
	isEpoch := q.let(q.matches(text, epoch))
	written = q.let(sqlf(strings.Join([]string{"CASE WHEN %s THEN TIMESTAMP '1970-01-01' + CAST(left(%s, 10) AS BIGINT) * INTERVAL '1 second'",
		"WHEN %s < 24 AND %s < 60 AND %s <= 60 THEN CAST(%s AS TIMESTAMP) + (%[3]s * 3600 + %[4]s * 60 + least(%[5]s, 59)) * INTERVAL '1 second' END"}, "\n      "),
		isEpoch, text, hour, minute, second, date))
	digits := q.let(q.replace(field(8), "[^0-9]", ""))
	hhmm := q.let(sqlf("CAST('0' || %s AS INTEGER) * CASE WHEN length(%[1]s) <= 2 THEN 100 ELSE 1 END", digits))
	return written, q.let(sqlf("CASE WHEN %s THEN 0 WHEN %s <> '' THEN CASE WHEN strpos(%[2]s, '-') > 0 THEN -1 ELSE 1 END * ((%[3]s - mod(%[3]s, 100)) * 36 + mod(%[3]s, 100) * 60) END", isEpoch, field(8), hhmm))
}

// date returns a date, or NULL if there is no such day. The year and the month are texts.
func (q *query) date(year, month, day term) term {
	y := q.let(sqlf("CAST(%s AS INTEGER) + CASE WHEN length(%[1]s) > 2 THEN 0 WHEN CAST(%[1]s AS INTEGER) >= 69 THEN 1900 ELSE 2000 END", year))
	m := q.month(month)
	date := q.let(sqlf("CASE WHEN %s > 0 AND %s BETWEEN 1 AND 12 THEN make_date(%[1]s, %[2]s, 1) + (%[3]s - 1) END", y, m, day))
	return q.let(sqlf("CASE WHEN extract(day FROM %s) = %s THEN %[1]s END", date, day))
}

// month returns the number that a text of up to two digits, or the first three letters of a month, stands for.
func (q *query) month(text term) term {
	return q.let(sqlf("CASE WHEN length(%s) < 3 THEN CAST(%[1]s AS INTEGER)"+
		" ELSE CAST((strpos('janfebmaraprmayjunjulaugsepoctnovdec', %[1]s) + 2) / 3 AS INTEGER) END", text))
}
