package drift

import (
	"fmt"
	"slices"

	"parley/internal/linalg"
	"parley/internal/parse/cell"
)

// A time is binned by its period of the week. Rows that span less than a week cannot fill all these bins, so they are
// compared only by the time of day, and those that span less than a day only by how often the time is missing.

const (
	hoursPerDay   = 24
	hoursPerWeek  = 7 * hoursPerDay
	periodsPerDay = hoursPerDay / periodHours
	// ringHours is the length of ColumnCounts.Hours. Rows that span more than a week leave no gap of two weeks in
	// three.
	ringHours = 3 * hoursPerWeek
	// strayShare of the rows may lie outside the span of the others, as rows that have arrived late do.
	strayShare = 0.02
)

// addHour counts rows with a time, in seconds since 1970.
func (c *ColumnCounts) addHour(seconds, rows int64) {
	if c.Hours == nil {
		c.Hours = make([]int64, ringHours)
	}
	hour := cell.FloorDiv(seconds, 3600)
	c.Hours[hour-ringHours*cell.FloorDiv(hour, ringHours)] += rows
}

// span returns the length of the shortest run of hours, around the ring, that has all rows but a share of them.
func span(hours []int64, stray float64) int {
	total := linalg.Sum(hours)
	needed := total - int64(stray*float64(total))
	shortest, end, rows := len(hours), 0, int64(0)
	for start := range hours {
		for ; rows < needed; end++ {
			rows += hours[end%len(hours)]
		}
		shortest = min(shortest, end-start)
		rows -= hours[start]
	}
	return shortest
}

// coveredCycle returns the longest cycle that the rows of a time span: hoursPerWeek, hoursPerDay, or else 0.
func coveredCycle(hours []int64) int {
	// A cycle counts although a little is lacking at its ends, since few events happen at night.
	const leastOfWeek, leastOfDay, busyOfDay = hoursPerWeek - periodHours + 1, hoursPerDay - 1, 16
	whole, most := span(hours, 0), span(hours, strayShare)
	onlyDates := true
	for hour, rows := range hours {
		onlyDates = onlyDates && (rows == 0 || hour%hoursPerDay == 0)
	}
	switch {
	case most > hoursPerWeek-hoursPerDay && (whole >= leastOfWeek || onlyDates):
		return hoursPerWeek
	case most >= busyOfDay && whole >= leastOfDay:
		return hoursPerDay
	}
	return 0
}

// withinCycle returns the histograms of a time in the bins that its new rows can fill. Those of other columns, and of
// counts from earlier releases, are returned as they are.
func (c *Column) withinCycle(found ColumnCounts) (*Column, ColumnCounts) {
	hasNoDates := c.Median != nil && cell.FloorDiv(*c.Median, cell.SecondsPerDay) == 0 // such as opening hours
	if linalg.Sum(found.Hours) == 0 || len(c.Counts) != hoursPerWeek/periodHours || hasNoDates {
		return c, found
	}
	folded := *c
	switch coveredCycle(found.Hours) {
	case hoursPerWeek:
		return c, found
	case hoursPerDay:
		folded.Counts, folded.Missing = c.onDaysOf(found.Bins)
		found.Bins = byPeriodOfDay(found.Bins)
	default:
		folded.Counts, found.Bins = []int64{linalg.Sum(c.Counts)}, []int64{linalg.Sum(found.Bins)}
	}
	return &folded, found
}

// onDaysOf returns the training rows by the period of the day, with their share of the missing values. They are those
// of the weekdays of the new rows, since a Sunday has other hours than a Monday, unless one of these has too few.
func (c *Column) onDaysOf(found []int64) (counts []int64, missing int64) {
	const enoughRows = 200
	alike, total := slices.Clone(c.Counts), linalg.Sum(found)
	for first := 0; first < len(alike); first += periodsPerDay {
		day := alike[first : first+periodsPerDay]
		if float64(linalg.Sum(found[first:first+periodsPerDay])) <= strayShare*float64(total) {
			clear(day)
		} else if linalg.Sum(day) < enoughRows {
			return byPeriodOfDay(c.Counts), c.Missing
		}
	}
	share := float64(linalg.Sum(alike)) / float64(linalg.Sum(c.Counts))
	return byPeriodOfDay(alike), int64(share * float64(c.Missing))
}

func byPeriodOfDay(ofWeek []int64) []int64 {
	counts := make([]int64, periodsPerDay)
	for period, rows := range ofWeek {
		counts[period%periodsPerDay] += rows
	}
	return counts
}

// periodLabel describes the bins of a time from first to last.
func (c *Column) periodLabel(first, last int) string {
	from, to := first*periodHours, (last+1)*periodHours
	switch len(c.Counts) {
	case 1:
		return "any time, since the rows span less than a day"
	case periodsPerDay:
		return fmt.Sprintf("%d:00 to %d:00", from, to)
	}
	return hourOfWeek(from) + " to " + hourOfWeek(to)
}

func hourOfWeek(hour int) string {
	return fmt.Sprintf("%s %d:00", [...]string{"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"}[hour/24%7], hour%24)
}
