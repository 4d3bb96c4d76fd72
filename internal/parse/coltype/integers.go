package coltype

import (
	"hash/crc32"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// integerCounts describes the integers of a column, which may as well be row numbers, ids or dates.
type integerCounts struct {
	distinct      stats.DistinctSample
	dates, months int64 // those that are valid as 20210307, and as 202103
}

// add counts n cells with the integer x.
func (c *integerCounts) add(x float64, n int64) {
	if isLong(x) { // only its digits tell it from its neighbors: see addDigits
		return
	}
	c.distinct.Add(linalg.Mix(math.Float64bits(x+0)), n) // -0 is 0
	// The tests of the month spare most numbers their formatting.
	isMonth := func(n int64) bool { return 1 <= n%100 && n%100 <= 12 }
	var digits [8]byte
	switch {
	case 1e5 <= x && x < 3e5 && isMonth(int64(x)):
		if _, ok := cell.ParsePeriod(cell.AppendNumber(digits[:0], x)); ok {
			c.months += n
		}
	case 1e7 <= x && x < 3e7 && isMonth(int64(x)/100):
		if cell.IsDigitDate(cell.AppendNumber(digits[:0], x)) {
			c.dates += n
		}
	}
}

func (c *integerCounts) merge(d *integerCounts) {
	c.distinct.Merge(&d.distinct)
	c.dates += d.dates
	c.months += d.months
}

func (c *integerCounts) code(codec *stats.Codec) {
	c.distinct.Code(codec)
	codec.Counts(&c.dates, &c.months)
}

// isLong reports whether a number is in the range of those 64-bit integers that a float64 may round.
func isLong(x float64) bool { return 1<<53 < math.Abs(x) && math.Abs(x) <= 1<<64 }

// addDigits is add for such an integer.
func (c *integerCounts) addDigits(digits []byte, x float64, n int64) {
	c.distinct.Add(linalg.Mix(linalg.Mix(math.Float64bits(x))+uint64(crc32.ChecksumIEEE(digits))), n)
}

// hasLongIDs reports whether a column has 64-bit hashes or serial numbers: nothing is measured to 16 digits, apart from
// times in nanoseconds. They must fill one end of its range, since the largest integer alone may mark a missing value.
func (p *Profile) hasLongIDs(column string) bool {
	isShort := func(v stats.ValueCount) bool { return !isLong(v.Value) }
	return p.LongIntegers > 0 && !IsTimeName(column) &&
		(!slices.ContainsFunc(p.Tails[0], isShort) || !slices.ContainsFunc(p.Tails[1], isShort))
}

// ExaminesIntegers returns Profile.Integers for a column at a position of its table. Very wide tables have their ids
// and dates at the beginning, or under names that show them, and the other columns are spared the work.
func ExaminesIntegers(name string, position int) bool {
	const firstColumns = 64
	return position < firstColumns || IsIDName(name) || IsCodeName(name) || isRowName(name) || isCalendarName(name)
}

// Bounds returns the least and the greatest plain number. There must be one.
func (p *Profile) Bounds() (least, most float64) { return p.Tails[0][0].Value, -p.Tails[1][0].Value }

// hasOnlyIntegers reports whether all values are plain integers, and Profile.Integers has had them examined.
func (c *Column) hasOnlyIntegers() bool {
	return c.Integers && c.Numbers > 0 && c.Others == 0 && c.Fractions == 0
}

// hasMostlyIntegers is hasOnlyIntegers, but allows a few strays, as in a row of units.
func (c *Column) hasMostlyIntegers() bool {
	return c.Integers && c.Fractions == 0 && nearly(c.Numbers, c.Values())
}

// countsRows reports whether a column numbers the rows of its table from 0 or 1, in any order and with few gaps.
func (c *Column) countsRows() bool {
	if !c.hasMostlyIntegers() || c.integers.distinct.Estimate() < c.Numbers {
		return false
	}
	least, most := c.Bounds()
	return (least == 0 || least == 1) && most-least < 1.2*float64(c.Numbers)*max(1, c.Scale)
}

// hasOldRowNumbers reports whether a column has the row numbers of an earlier table, whose rows were then sampled or
// copied. They leak the label if that table was sorted by it.
func (c *Column) hasOldRowNumbers() bool {
	if !c.hasMostlyIntegers() || c.Missing+c.SpelledMissing() > 0 {
		return false
	}
	least, most := c.Bounds()
	values, distinct := c.Numbers, c.integers.distinct.Estimate()
	switch {
	case least < 0:
		return false
	case isRowName(c.Name):
		return distinct > MinValues || 10*distinct > 9*values
	case values < MinValues || 100*distinct < 98*values || isPeriodName(c.Name):
		return false
	}
	// Under any other name it must be the first column, and begin near 0. Its values must also be so dense that those of
	// a quantity would often collide: n random ones among r values have n²/2r equal pairs.
	const leastCollisions, leastGaps = 10, 10
	n, span := float64(values), most-least+1
	dense := c.Position == 0 && least <= leastGaps*span/n && n*n/(2*span) >= float64(leastCollisions+4*(values-distinct))
	return dense || c.Position <= 1 && mayBeRowName(c.Name)
}

// integerTimes returns the reading of a column whose numbers are all dates such as 20210307, months such as 202103, or
// Unix times. Otherwise it returns cell.Undecided. Few numbers are valid dates, so many different ones need no name that
// suggests a time.
func (c *Column) integerTimes() cell.Reading {
	const leastNamed, leastUnnamed = 3, 32
	if !c.hasOnlyIntegers() || c.Padded > 0 || c.Kind == cell.OfLevels {
		return cell.Undecided
	}
	distinct := c.integers.distinct.Estimate()
	enough := distinct >= leastUnnamed || distinct >= leastNamed && isCalendarName(c.Name)
	least, most := c.Bounds()
	hasDigits := func(n int) bool { return math.Pow10(n-1) <= least && most < math.Pow10(n) }
	switch {
	case enough && c.integers.dates == c.Numbers:
		return cell.AsTime
	case enough && c.integers.months == c.Numbers:
		return cell.Period
	case IsTimeName(c.Name) && !IsIDName(c.Name) && slices.ContainsFunc([]int{10, 13}, hasDigits):
		return cell.AsTime
	}
	return cell.Undecided
}
