package coltype

import (
	"slices"

	"parley/internal/job/compat"
	"parley/internal/parse/cell"
)

// A column counts as numeric or datetime if at most one in strayShare of its values is something else.
const strayShare = 20

// A mostly numeric column is categorical if at least fewStrays non-numeric values recur, as with the diagnosis codes
// 250 and V57.
const fewStrays = 4

// MinValues is the number of values that it takes to tell ids from categories.
const MinValues = 20

// leastPeriods is the number of different months, quarters or weeks from which a trend says more than categories.
const leastPeriods = 3

// nearly reports whether some is nearly all. Even a short column may have one exception.
func nearly(some, all int64) bool {
	strays := all - some
	return some > 0 && (strays*strayShare <= all || strays == 1 && all >= 8)
}

// Decide infers the type and notation of a column. kind is its type in the file's schema, or Undecided for text
// formats.
func (p *Profile) Decide(kind cell.Reading, names CategoryStats) cell.Reading {
	r := p.DecideWithoutLimits(kind, names)
	if r == cell.AsNumber && p.HasDurations(false) { // results of a race, of which a few took over a minute
		return cell.Duration
	}
	limits := p.Limits(cell.Undecided)
	if limits != cell.Undecided && (r.IsNumber() || r == cell.AsCategory && kind != cell.OfLevels && p.isCensored(names)) {
		return limits
	}
	return r
}

// DecideWithoutLimits is Decide for a column in which cells such as <1 are no numbers.
func (p *Profile) DecideWithoutLimits(kind cell.Reading, names CategoryStats) cell.Reading {
	if finite := p.finite(); finite != p {
		if r := finite.DecideWithoutLimits(kind, names); r.IsNumber() {
			return r
		}
	}
	values := p.Values()
	switch {
	case kind.WhyUnsupported() != "", values == 0:
		return cell.AsIgnored
	case p.HasDurations(names.DurationName) && p.isOnlyDurations(names):
		return cell.Duration
	case p.isTimeOfDay(names):
		return cell.TimeOfDay
	case p.Periods == values && names.Distinct >= leastPeriods:
		return cell.Period
	case kind == cell.AsCategory && p.has(compat.DecimalStrings) && p.hasDecimals(names):
		return cell.AsNumber
	case kind == cell.AsCategory && p.has(compat.MoreNotations), kind == cell.OfLevels:
		return p.ofStrings()
	case kind != cell.AsTime && p.hasCodes(names):
		return cell.AsCategory
	case kind != cell.Undecided:
		return kind
	}
	if r := p.numberFormat(); r != cell.Undecided {
		return r
	}
	strays := values - p.Numbers
	switch {
	case p.Padded > 0 && p.Padded*1000 >= values && p.Fractions == 0:
		return cell.AsCategory
	case strays == 0 && names.IDName && p.Fractions == 0 && !names.RowNumbers && values >= MinValues:
		return cell.AsCategory
	case strays == 0:
		return cell.AsNumber
	case nearly(p.Times, values):
		return cell.AsTime
	case nearly(max(p.DayFirst, p.MonthFirst)+p.Times, values):
		return p.DateOrder()
	case nearly(p.Numbers, values) && names.Recurring < fewStrays:
		return cell.AsNumber
	}
	return cell.AsCategory
}

// finite returns the profile without the infinite cells, or p itself if there are none.
func (p *Profile) finite() *Profile {
	if p.Infinite == [2]int64{} {
		return p
	}
	finite := *p
	finite.Others, finite.Infinite = p.Strays(), [2]int64{}
	return &finite
}

// Strays returns the number of cells that a numeric feature with plain numbers rejects.
func (p *Profile) Strays() int64 { return p.Others - p.Infinite[0] - p.Infinite[1] }

// HasClocks reports whether nearly all values are times without a date.
func (p *Profile) HasClocks() bool { return nearly(p.Clocks, p.Values()) }

// HasPeriods reports whether most values are months, quarters or weeks.
func (p *Profile) HasPeriods() bool { return 2*p.Periods > p.Values() }

// isTimeOfDay reports whether a column should be read as times of day rather than as categories. All values must be
// such times. It is false for durations that mix 59:10 with 1:02:03, which would be ordered wrongly.
func (p *Profile) isTimeOfDay(names CategoryStats) bool {
	return p.Clocks == p.Values() && p.hasManyClocks(names) && !p.mixesFields() && !names.RatioName
}

// hasManyClocks reports whether a column has too many different times or durations for categories, which predict better
// for the few slots of a schedule.
func (p *Profile) hasManyClocks(names CategoryStats) bool {
	const slots = 100 // a day has 96 quarters of an hour
	return names.Distinct > slots || names.Distinct >= MinValues && max(p.Clocks, p.Durations) < MinValues*names.Distinct
}

// mixesFields reports whether a column has cells such as 59:10 beside cells such as 1:02:03.
func (p *Profile) mixesFields() bool {
	return p.Long > 0 && 0 < p.WithSeconds && p.WithSeconds < p.Clocks
}

// HasDurations reports whether the cells with a colon are durations, in which 12:30 has minutes and seconds, rather
// than times of day. named says that the column's name suggests it. A timetable has only a few times from 24:00 on.
func (p *Profile) HasDurations(named bool) bool {
	hasFractions := p.Durations > p.Clocks // 1:23.4 is no time of day
	return p.Durations >= max(1, p.Clocks) && nearly(p.Durations+p.Numbers, p.Values()) &&
		(hasFractions || nearly(p.Durations, p.Values()) && (named || p.mixesFields() || 10*p.Long > p.Clocks))
}

// isOnlyDurations reports whether a column with durations should be numeric although the job does not say so. Results
// of races have plain seconds below a minute, and scores such as 25:21 have neither fractions nor a third field.
func (p *Profile) isOnlyDurations(names CategoryStats) bool {
	mayBeScores := names.RatioName && p.WithSeconds == 0 && p.Durations == p.Clocks
	return p.Durations+p.Numbers == p.Values() && p.hasManyClocks(names) && !mayBeScores
}

// hasDecimals reports whether all strings of a column are numbers, and some have a fraction. Codes such as 250.01 are
// told by their name.
func (p *Profile) hasDecimals(names CategoryStats) bool {
	return p.Others == 0 && p.Fractions > 0 && !names.IDName && !names.CodeName
}

// hasCodes reports whether a column is named like a code, and has mostly integers.
func (p *Profile) hasCodes(names CategoryStats) bool {
	return names.CodeName && !names.RowNumbers && p.Fractions == 0 && p.Numbers >= MinValues && p.Numbers > p.Others
}

// numberFormat returns the format of a column's numbers, or Undecided if they are plain digits.
func (p *Profile) numberFormat() cell.Reading {
	values, best, settled := p.Values(), max(p.Point, p.Comma), p.followsDecimalCommas()
	comma := settled || p.Comma > p.Point
	if best == 0 && !settled || !nearly(p.Numbers+best, values) {
		return cell.Undecided
	}
	percents, currencies := p.Units[cell.Percent], 0
	for _, rows := range p.Units[cell.FirstCurrency:] {
		if rows > 0 {
			currencies++
		}
	}
	switch {
	case currencies > 1 || currencies > 0 && percents > 0 || percents > 0 && !nearly(percents, p.Numbers+best):
		return cell.AsNumber // the units are inconsistent, so the formatted cells become bad rows
	case settled:
	case p.Point == p.Comma && p.Ambiguous > 0 && p.Numbers == 0 && currencies > 0 && p.has(compat.MoreNotations):
		return p.ofAmounts()
	case p.Point == p.Comma && p.Ambiguous > 0 && p.Numbers == 0 && !p.Commas && p.Locale != DecimalPoint:
		return cell.AsNumber // 1,234 is ambiguous
	case comma && (p.ThreeDecimals > best || (p.Fractions-p.ThreeDecimals)*strayShare > values):
		return cell.AsNumber // most values have a decimal point
	}
	switch {
	case comma && percents > 0:
		return cell.CommaPercent
	case comma:
		return cell.CommaNumber
	case percents > 0:
		return cell.PointPercent
	}
	return cell.PointNumber
}

// DateOrder returns cell.DayFirst or cell.MonthFirst, or cell.AsIgnored if both fit equally well.
func (p *Profile) DateOrder() cell.Reading {
	switch {
	case p.DayFirst > p.MonthFirst:
		return cell.DayFirst
	case p.MonthFirst > p.DayFirst:
		return cell.MonthFirst
	}
	return cell.AsIgnored
}

// IsText reports whether a column's values are documents: they have several words, and are long or mostly distinct.
func IsText(n CategoryStats, values int64) bool {
	return n.Words >= 4*values && (2*n.Distinct > values || n.Bytes >= 80*values)
}

// ofAmounts chooses the notation of amounts whose separators could all be decimal or thousands separators. If they are
// points, and other amounts have none, they separate thousands: next to 975 €, 1.825 € means 1825.
func (p *Profile) ofAmounts() cell.Reading {
	if p.Dotted == p.Ambiguous && p.Ambiguous < p.Point {
		return cell.CommaNumber
	}
	return cell.PointNumber
}

// ofStrings infers the type of a string column in a typed file. Plain digits stay categorical, since they were
// presumably stored as strings on purpose, like postal codes. Formatted amounts and dates are parsed as in csv, if
// every value parses.
func (p *Profile) ofStrings() cell.Reading {
	values := p.Values()
	switch r := p.numberFormat(); {
	case r.IsFormattedNumber() && p.allRead(r):
		return r
	case p.Times == values:
		return cell.AsTime
	case max(p.DayFirst, p.MonthFirst)+p.Times == values && p.DateOrder() != cell.AsIgnored:
		return p.DateOrder()
	}
	return cell.AsCategory
}

// allRead reports whether all values parse in the notation r, a result of numberFormat.
func (p *Profile) allRead(r cell.Reading) bool {
	switch values := p.Values(); r {
	case cell.PointNumber:
		return p.Point+p.Numbers == values && p.Padded == 0
	case cell.CommaNumber:
		return p.Comma+p.Numbers == values && p.Padded == 0 && p.Fractions == p.ThreeDecimals
	default:
		return max(p.Point, p.Comma) == values && p.Units[cell.Percent] == values
	}
}

// Restyle returns the notation in which to read a column of new data, given the one of the training data. It only
// changes if the new cells clearly show another, which an ambiguous 1,234 does not. It never switches between
// percentages and plain numbers, whose units differ.
func (p *Profile) Restyle(trained cell.Reading) cell.Reading {
	if trained.IsTime() {
		return p.reorder(trained)
	}
	notation, hadLimits := trained.CutLimits()
	r := p.limitsAsNumbers().restyleNumbers(notation)
	_, unit := r.CutUnit()
	if hadLimits || p.limits != (limitCounts{}) && r.IsFormattedNumber() && unit == "" && r != cell.Duration {
		return r.WithLimits()
	}
	return r
}

// reorder is Restyle for dates. The order changes if no date needs the trained one, and more than a few strays need the
// other.
func (p *Profile) reorder(trained cell.Reading) cell.Reading {
	valid, other := p.DayFirst, p.MonthFirst
	if trained == cell.MonthFirst {
		valid, other = other, valid
	}
	if trained.OtherOrder() == cell.Undecided || other+p.Times < p.Values() || valid == other || nearly(valid, other) {
		return trained
	}
	return p.DateOrder()
}

func (p *Profile) restyleNumbers(trained cell.Reading) cell.Reading {
	found := p.numberFormat()
	ambiguous := p.Locale == DecimalPoint && p.Grouped+p.Ambiguous > 0
	point := p.Point > p.Comma || (p.Fractions > p.ThreeDecimals || ambiguous) && p.Point == p.Comma
	switch {
	case trained == cell.CommaNumber && point && (found == cell.PointNumber || found == cell.Undecided):
		return cell.PointNumber
	case trained == cell.CommaPercent && point && found == cell.PointPercent,
		trained == cell.PointPercent && found == cell.CommaPercent,
		trained == cell.PointNumber && found == cell.CommaNumber,
		!trained.HasFormat() && (found == cell.PointNumber || found == cell.CommaNumber):
		return found
	}
	return trained
}

// TrendPart is the part of a time that is a numeric feature: the time itself, standardized.
const TrendPart = "trend"

// TimeFeatures returns the parts that become features for datetimes from first to last, in seconds: the hour if clock
// says that some are not at midnight, and the weekday, month and trend if the range is long enough. r is their reading.
func TimeFeatures(r cell.Reading, first, last int64, clock bool) (parts []string) {
	const day = cell.SecondsPerDay
	if clock {
		parts = append(parts, "hour")
	}
	if last-first >= 6*day && r != cell.Period {
		parts = append(parts, "weekday")
	}
	if last-first >= 330*day {
		parts = append(parts, "month")
	}
	if hasTrend(last-first, parts) {
		parts = append(parts, TrendPart)
	}
	return parts
}

// TreeTimeFeatures adds to the result of TimeFeatures what only trees get: the trend for any range, since they do not
// extrapolate it, and with weeks the week of the year, if the range repeats some.
func TreeTimeFeatures(parts []string, first, last int64, weeks bool) []string {
	if first < last && !slices.Contains(parts, TrendPart) {
		return append(parts, TrendPart)
	}
	if weeks && slices.Contains(parts, "month") {
		return append(parts, "week")
	}
	return parts
}

// ClockFeatures is TimeFeatures for times without a date. Their trend is the time itself, which tells the minutes of an
// hour apart. Values far beyond 24:00 are durations, whose hour means nothing.
func ClockFeatures(first, last int64) (parts []string) {
	if first/3600 < last/3600 && last < 36*3600 {
		parts = append(parts, "hour")
	}
	if first < last {
		parts = append(parts, TrendPart)
	}
	return parts
}

// hasTrend reports whether datetimes that cover span seconds get a trend feature besides the given parts. The span must
// be well over one cycle of the longest part: a year, a week or a day. Within one cycle, the trend is confounded with
// the months, weekdays or hours, and the model would extrapolate wrongly.
func hasTrend(span int64, parts []string) bool {
	switch {
	case slices.Contains(parts, "month"):
		return span >= 395*cell.SecondsPerDay
	case slices.Contains(parts, "weekday"):
		return span >= 13*cell.SecondsPerDay
	case slices.Contains(parts, "hour"):
		return span >= 2*cell.SecondsPerDay
	}
	return span > 0
}
