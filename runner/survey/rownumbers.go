package survey

import (
	"regexp"
	"strings"
)

var (
	// rowNumberName matches the plainName under which pandas, R, polars and databases write row numbers.
	rowNumberName = regexp.MustCompile(`^(unnamed0\d*|indexlevel\d+|row(names?|number|num|nr|no|id|index|idx))$`)
	// mayNumberRows matches names that quantities have too, such as the x of a point.
	mayNumberRows = regexp.MustCompile(`^(index|idx|level0|row|X|X1|\.\.\.1|_c0|column0|#)$`)
	// periodName matches numbers that count time, which can have one row each too.
	periodName = regexp.MustCompile(
		`^(t|time|timestep|step|period|year|yr|quarter|month|week|day|hour)s?(no|nr|num|number|index|idx)?$`)
)

// isRowNumber reports whether a column holds row numbers, even shuffled, sampled or copied ones. They leak the label if
// the original table was sorted by it.
func (c *Column) isRowNumber() bool {
	if c.Type != Integer || c.Missing > 0 || c.Numbers.Min < 0 {
		return false
	}
	if rowNumberName.MatchString(plainName(c.Name)) {
		return c.Distinct > fewRows || 10*c.Distinct > 9*c.Values
	}
	if c.Values < fewRows || 100*c.Distinct < 98*c.Values || periodName.MatchString(plainName(c.Name)) {
		return false
	}
	// Under any other name it must be the first column, and begin near 0. Its values must also be so dense that those of
	// a quantity would often collide: n random ones among r values have n²/2r equal pairs.
	const leastCollisions, leastGaps = 10, 10
	n, span := float64(c.Values), c.Numbers.Max-c.Numbers.Min+1
	dense := c.position == 0 && c.Numbers.Min <= leastGaps*span/n &&
		n*n/(2*span) >= leastCollisions+4*float64(c.Values-c.Distinct)
	return dense || c.position <= 1 && mayNumberRows.MatchString(strings.ReplaceAll(c.Name, "level_", "level"))
}
