package drift

// This file tells a change of unit from the drift that real columns have. A PSI cannot: a day's temperatures, or a day of
// the month, have no bin in common with those of the days before. A model is rejected for what is found here, so each
// test asks for a pattern that weather, calendars and long tails do not produce.

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
)

const (
	// minUnitRows is the fewest values that are judged, and minShapeRows the fewest whose deciles show a shape.
	minUnitRows  = 20
	minShapeRows = 200
	// grossFactor is a change of magnitude that counts whatever the shape. It is below the 60 of minutes and seconds.
	grossFactor = 30
	// largeFactor is a change of scale that seasons seldom make.
	largeFactor = 5
	// leastFactor is the smallest change of scale that counts. It is below the 1.609 of miles and kilometers.
	leastFactor = 1.5
	// farWidths is how far all deciles must move, in distances between the outer deciles of the training data.
	farWidths = 2
	// rarelyMissing is the share of missing training values up to which an empty column is a fault.
	rarelyMissing = 0.05
)

// deciles are the nine quantiles from 10% to 90%.
type deciles [9]float64

func (d *deciles) low() float64       { return d[0] }
func (d *deciles) median() float64    { return d[4] }
func (d *deciles) high() float64      { return d[8] }
func (d *deciles) magnitude() float64 { return max(-d.low(), d.high()) }

// decilesOf returns those of some values, which it sorts.
func decilesOf(values []float64) (d deciles) {
	slices.Sort(values)
	for i := range d {
		d[i] = values[(i+1)*len(values)/10]
	}
	return d
}

// varies reports whether most deciles differ, unlike those of a flag, a month or a column that is mostly 0.
func (d deciles) varies() bool { return len(slices.Compact(d[:])) >= 5 }

// deciles returns those of a histogram of numbers, whose edges are deciles and frequent values.
func (c *Column) deciles() (d deciles) {
	const slack = 0.02 // a bin ends at a value, and so not exactly at its share of the rows
	rows := float64(linalg.Sum(c.Counts))
	bin := 0
	below := c.Counts[0]
	for i := range d {
		for bin+1 < len(c.Edges) && float64(below)/rows < float64(i+1)/10-slack {
			bin++
			below += c.Counts[bin]
		}
		d[i] = c.Edges[bin]
	}
	return d
}

// IsRarelyMissing reports whether nearly all training rows had a value.
func (c *Column) IsRarelyMissing() bool {
	return float64(c.Missing) <= rarelyMissing*float64(c.Missing+linalg.Sum(c.Counts))
}

// ChangeOfUnit says how a sample of new values shows that a numeric column has another unit than in training, or returns
// "". earlier is a sample of one file of the training data, or nil. It sorts both.
func (c *Column) ChangeOfUnit(values, earlier []float64) string {
	if c.Type != "number" || len(c.Edges) == 0 || len(values) < minUnitRows {
		return ""
	}
	now := decilesOf(values)
	was := c.deciles()
	isFilled := values[0] == values[len(values)-1] && isFiller(values[0], &was, earlier)
	isScaled := isRescaled(&was, &now) && !isGradual(earlier, &now)
	isConverted := len(values) >= minShapeRows && (isScaled || isOtherDegrees(&was, &now))
	if !isFilled && !isConverted && !isFar(&was, &now) {
		return ""
	}
	return describeChange(&was, &now)
}

func describeChange(was, now *deciles) string {
	return fmt.Sprintf("is mostly from %.4g to %.4g, and was from %.4g to %.4g", now.low(), now.high(), was.low(), was.high())
}

// isFiller reports whether the only value of the new rows has replaced the real ones, as 0 or -999 do. A column that
// describes a whole day has one value too, but then it does not vary within an earlier file.
func isFiller(value float64, was *deciles, earlier []float64) bool {
	if !was.varies() || was.low() <= value && value <= was.high() {
		return false
	}
	return value == 0 && was.low() > 0 || len(earlier) >= minUnitRows && decilesOf(earlier).varies()
}

// ChangeOfLabels says how a sample of new labels shows that they are broken, or returns "". earlier is a sample of one
// file of the training data, and isNumber says that the labels are no classes. It sorts both. Real labels follow seasons
// and sales, so only a single value, a large factor or the other sign counts.
func ChangeOfLabels(labels, earlier []float64, isNumber bool) string {
	// If so many other labels were to be expected, and were seen in the earlier file, their absence is no chance.
	const leastExpected, leastSeen = 30, 10
	if min(len(labels), len(earlier)) < minUnitRows {
		return ""
	}
	now := decilesOf(labels)
	was := decilesOf(earlier)
	if labels[0] == labels[len(labels)-1] {
		others := len(slices.DeleteFunc(slices.Clone(earlier), func(label float64) bool { return label == labels[0] }))
		hasVaried := earlier[0] != earlier[len(earlier)-1]
		if hasVaried && others >= leastSeen && others*len(labels) >= leastExpected*len(earlier) {
			return "has the same value in all rows"
		}
		return ""
	}
	if !isNumber || !was.varies() || !now.varies() {
		return ""
	}
	factor := max(now.magnitude()/was.magnitude(), was.magnitude()/now.magnitude())
	isScaled := factor >= largeFactor && min(len(labels), len(earlier)) >= minShapeRows && isRescaled(&was, &now)
	isNegated := was.low() > 0 && now.high() < 0 || was.high() < 0 && now.low() > 0
	if factor < grossFactor && !isScaled && (!isNegated || factor >= leastFactor) {
		return ""
	}
	return describeChange(&was, &now)
}

// isFar reports whether the values have another order of magnitude, or lie far beside the earlier ones.
func isFar(was, now *deciles) bool {
	typical := (math.Abs(was[2]) + math.Abs(was[6])) / 2
	margin := float64(farWidths * (was.high() - was.low()))
	switch {
	case was.median() == 0 && !was.varies(): // such as rain, of which one day may have any multiple of the usual
		return false
	case now.magnitude() >= grossFactor*was.magnitude():
		return true
	case !now.varies() && now.median() == math.Trunc(now.median()): // such as the day of a year that has just begun
		return false
	case grossFactor*now.magnitude() <= typical:
		return true
	}
	return was.varies() && now.varies() && (now.low() > was.high()+margin || now.high() < was.low()-margin)
}

// isRescaled reports whether the new deciles are the earlier ones times a factor. After division by it, each must be
// nearer to its earlier value than to the next decile. A large factor is evidence itself, and allows twice that error.
// A small one must hold for each decile of a positive column, since a windy month stretches a long tail much like a unit.
func isRescaled(was, now *deciles) bool {
	const ratioError = 1.15
	if !was.varies() {
		return false
	}
	ratios := ratiosOf(was, now)
	factor := ratios[len(ratios)/2]
	size := max(factor, 1/factor)
	if factor <= 0 || size < leastFactor {
		return false
	}
	tolerance := 0.5
	if size >= largeFactor {
		tolerance = 1
	} else if was.low() > 0 && (ratios[0]*ratioError < factor || ratios[len(ratios)-1] > factor*ratioError) {
		return false
	}
	return converts(was, now, tolerance, func(x float64) float64 { return x / factor })
}

// ratiosOf returns the sorted ratios of the new deciles to those of the earlier ones that are not 0.
func ratiosOf(was, now *deciles) (ratios []float64) {
	for i, x := range was {
		if x != 0 {
			ratios = append(ratios, now[i]/x)
		}
	}
	slices.Sort(ratios)
	return ratios
}

// isGradual reports whether the new deciles are near those of the values just before them, which it sorts. A unit changes
// at once, whereas autumn takes weeks to bring the temperatures of a summer's window down by the same factor.
func isGradual(before []float64, now *deciles) bool {
	const mostStep = 1.4 // it leaves the 1.609 of miles and kilometers room for the differences between days
	if len(before) < minShapeRows {
		return false
	}
	last := decilesOf(before)
	if !last.varies() {
		return false
	}
	ratios := ratiosOf(&last, now)
	step := ratios[len(ratios)/2]
	return 1/mostStep < step && step < mostStep
}

// isOtherDegrees reports whether the new deciles are the earlier ones in Fahrenheit for Celsius, or the reverse. No other
// common units differ by both a factor and a shift.
func isOtherDegrees(was, now *deciles) bool {
	const tolerance = 0.5
	toCelsius := func(x float64) float64 { return (x - 32) / 1.8 }
	toFahrenheit := func(x float64) float64 { return float64(1.8*x) + 32 }
	return was.varies() && (converts(was, now, tolerance, toCelsius) || converts(was, now, tolerance, toFahrenheit))
}

// converts reports whether a function takes each new decile back to its earlier value. tolerance is a share of the
// distance to the next decile.
func converts(was, now *deciles, tolerance float64, back func(float64) float64) bool {
	steps := slices.Compact(slices.Clone(was[:]))
	for i, x := range was {
		off := back(now[i]) - x
		step := slices.Index(steps, x)
		if off < 0 {
			step--
		}
		step = min(max(step, 0), len(steps)-2)
		if math.Abs(off) > tolerance*(steps[step+1]-steps[step]) {
			return false
		}
	}
	return true
}
