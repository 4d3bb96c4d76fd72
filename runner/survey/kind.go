package survey

import (
	"math"
	"slices"
	"strings"

	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// Type is the inferred type of a column.
type Type string

// The types of columns.
const (
	Integer  Type = "integer"
	Number   Type = "number"
	Time     Type = "time"
	Boolean  Type = "boolean"
	Category Type = "category"
	Text     Type = "text"   // documents
	ID       Type = "id"     // nearly all values are unique
	Empty    Type = "empty"  // no value at all
	Vector   Type = "vector" // only in the result of Survey.WithWholeVectors
	Unread   Type = "unread" // structs and other types that are not read
)

// fewRows is the number of values that it takes to recognize an id.
const fewRows = 20

// kind refines the type that training infers. all counts the cells that match that type.
func (c *columnAccumulator) kind(all *cellStats, distinct int64, names coltype.CategoryStats) Type {
	unique := distinct >= all.rows && all.rows >= fewRows // distinct counts stray cells too, such as a unit
	whole := all.integers == all.rows || c.reading == cell.AsNumber && c.profile.Fractions == 0
	switch {
	case all.rows == 0:
		return Empty
	case c.reading.IsTime(), all.times == all.rows && all.numbers == all.rows && namesTime(c.name):
		return Time
	case c.reading.IsNumber() && whole && unique && !c.measured && (c.numbersRows(all.rows) || names.IDName):
		return ID
	case c.reading.IsNumber() && all.integers == all.rows:
		return Integer
	case c.reading.IsNumber():
		return Number
	case all.booleans == all.rows && distinct <= 2:
		return Boolean
	case coltype.IsText(names, all.rows):
		return Text
	case unique && all.numbers < all.rows, all.rows >= 5*fewRows && 10*distinct > 9*all.rows:
		return ID
	}
	return Category
}

// numbersRows reports whether a column numbers its rows, from 0 or 1. Ascending values alone do not show that, since the
// rows may be sorted by the column.
func (c *columnAccumulator) numbersRows(rows int64) bool {
	complete := c.last-c.first == float64(rows-1)
	if c.scale > 1 { // the number of rows is an estimate
		complete = c.counter.isUnique() && math.Abs(c.last/c.scale/float64(rows)-1) < 0.2
	}
	return c.rising && (c.first == 0 || c.first == 1) && complete
}

// digitTimes returns the reading of a column whose numbers are all dates such as 20210307, or all months such as
// 202103, and otherwise cell.Undecided. Few numbers are valid dates, so many different ones need no name that
// suggests a time.
func (c *columnAccumulator) digitTimes(names coltype.CategoryStats) cell.Reading {
	const leastNamed, leastUnnamed = 3, 32
	named := namesTime(c.name) || (&Column{Name: c.name}).hasWord(calendarWords)
	enough := names.Distinct >= leastUnnamed || named && names.Distinct >= leastNamed
	if !enough || c.schemaType == cell.OfLevels || c.profile.Values() != c.profile.Numbers || c.overflow.numbers > 0 {
		return cell.Undecided
	}
	all := func(valid func(text []byte) bool) bool {
		return c.profile.Numbers > 0 && !slices.ContainsFunc(c.counter.entries, func(e valueEntry) bool {
			return e.info.is&isNumber != 0 && !valid(c.counter.textOf(&e))
		})
	}
	switch {
	case all(cell.IsDigitDate):
		return cell.AsTime
	case all(func(text []byte) bool { _, ok := cell.ParsePeriod(text); return ok }):
		return cell.Period
	}
	return cell.Undecided
}

// calendarWords are words in the names of columns of dates or months, beside those of namesTime.
var calendarWords = strings.Fields("day dt ds dob ymd yyyymmdd month yearmonth ym yyyymm period datum monat " +
	"fecha mes mois")

// namesTime reports whether a column's name suggests that its numbers are Unix times.
func namesTime(name string) bool {
	name = strings.ToLower(name)
	for _, part := range []string{"time", "date", "stamp", "epoch"} {
		if strings.Contains(name, part) {
			return true
		}
	}
	return name == "ts" || strings.HasSuffix(name, "_ts") || strings.HasSuffix(name, "_at")
}
