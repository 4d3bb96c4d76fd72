package onnx

import (
	"math"
	"sort"
	"time"

	"parley/internal/parse/cell"
	"parley/internal/parse/zone"
)

// localSeconds returns a datetime input as whole seconds since 1970 on the clock of the training data.
func (g *featureGraph) localSeconds(column string) string {
	x := g.op("Floor", g.number(column))
	g.reject(g.op("GreaterOrEqual", g.op("Abs", x), float64(startOf(10000)))) // probably in a smaller unit
	if g.rules.Read[column] == cell.TimeOfDay {                               // its hours have up to three digits, so larger numbers have a date
		g.reject(g.op("GreaterOrEqual", x, 1000*3600.0))
	}
	for _, marker := range g.rules.Markers {
		if t, ok := cell.ParseTime([]byte(marker), g.rules.Read[column]); ok {
			x = g.op("Where", g.op("Equal", x, float64(t.Unix())), math.NaN(), x)
		}
	}
	zones := g.rules.Zones[column]
	if len(zones) == 0 {
		return x
	}
	changes, offsets := offsetsOf(zone.Load(zones[0]))
	if len(changes) > 0 {
		g.reject(g.op("GreaterOrEqual", x, float64(startOf(endYear))))
	}
	return g.op("Add", x, g.op("Gather", vector(offsets), g.search(x, changes)))
}

// The table of a time zone covers these years. No zone changed its offset earlier.
const firstYear, endYear = 1840, 2200

func startOf(year int) int64 { return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix() }

// offsetsOf returns the instants at which a zone changes its offset from UTC, and the offsets around them.
func offsetsOf(l *time.Location) (changes, offsets []float64) {
	const step = 5 * cell.SecondsPerDay // less than between any two changes
	offset := func(at int64) float64 { return float64(zone.Offset(l, at)) }
	offsets = []float64{offset(startOf(firstYear))}
	for at, end := startOf(firstYear), startOf(endYear); at < end; at += step {
		if next := offset(at + step); next != offsets[len(changes)] {
			seconds := sort.Search(step, func(i int) bool { return offset(at+int64(i)) == next })
			changes, offsets = append(changes, float64(at+int64(seconds))), append(offsets, next)
		}
	}
	return changes, offsets
}

// timePart returns a part of a datetime input. The calendar is computed in years that begin in March, so that a leap
// day is the last of its year, of its 4 years, and of its 400 years.
func (g *featureGraph) timePart(column string, part cell.TimePart) string {
	const daysTo1970, daysIn400Years, daysIn4Years, daysIn5Months = 719468, 146097, 1461, 153
	div := func(x string, n float64) string { return g.op("Floor", g.op("Div", x, n)) }
	mod := func(x string, n float64) string { return g.op("Sub", x, g.op("Mul", div(x, n), n)) }
	affine := func(a float64, x string, b any) string { return g.op("Add", g.op("Mul", x, a), b) }
	seconds := g.localSeconds(column)
	switch part {
	case cell.Minute:
		return mod(div(seconds, 60), 60)
	case cell.Hour:
		return mod(div(seconds, 3600), 24)
	}
	days := div(seconds, cell.SecondsPerDay)
	switch part {
	case cell.Weekday: // Monday is 0, and 1970 began on a Thursday
		return mod(g.op("Add", days, 3.0), 7)
	case cell.Week: // it belongs to the year of its Thursday
		days = g.op("Mul", div(g.op("Add", days, 3.0), 7), 7.0)
	}
	quarterDays := affine(4, days, 4*daysTo1970+3.0)
	inCentury := affine(4, div(mod(quarterDays, daysIn400Years), 4), 3.0)
	inYear := affine(5, div(mod(inCentury, daysIn4Years), 4), 2*daysIn5Months+2.0) // in fifths of days; March is month 2
	switch part {
	case cell.Day:
		return g.op("Add", div(mod(inYear, daysIn5Months), 5), 1.0)
	case cell.Month:
		return g.op("Add", mod(div(inYear, daysIn5Months), 12), 1.0)
	}
	year := affine(100, div(quarterDays, daysIn400Years), div(inCentury, daysIn4Years))
	if year = g.op("Add", year, div(inYear, 12*daysIn5Months)); part == cell.Year {
		return year
	}
	const marchToJanuary = 306 // days
	before := g.op("Sub", year, 1.0)
	leapDays := g.op("Add", g.op("Sub", div(before, 4), div(before, 100)), div(before, 400))
	newYear := g.op("Sub", affine(365, before, leapDays), float64(daysTo1970-marchToJanuary))
	return g.op("Add", div(g.op("Sub", days, newYear), 7), 1.0)
}
