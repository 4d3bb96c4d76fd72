package survey

// This file turns the accumulated cells of a column into its Column, once all rows are read.

import (
	"maps"
	"math"
	"slices"

	"parley/internal/feature/fitting"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// finish infers the type of the column, and returns its profile.
func (c *columnAccumulator) finish() Column {
	names := c.decide()
	out := c.column(names)
	if r := c.quantityReading(&out, names); r != cell.Undecided {
		out.asQuantity = func() Column {
			c.reading = r
			c.measured = true
			c.marked = c.profile.Others > 0
			names.IDName, names.RowNumbers = false, false
			return c.column(names)
		}
	}
	return out
}

// decide infers the column's type as training would, and parses its values again in that notation.
func (c *columnAccumulator) decide() coltype.CategoryStats {
	names := coltype.CategoryStats{Words: c.overflow.words, Bytes: c.overflow.bytes}
	c.spelledMissing, c.infinite = c.profile.SpelledMissing(), c.profile.Infinite[0]+c.profile.Infinite[1]
	for i := range c.counter.entries {
		e := &c.counter.entries[i]
		text := c.counter.textOf(e)
		c.addToProfile(text, &e.info, e.rows)
		names.Add(text, int64(e.info.bytes), e.rows)
	}
	for text, rows := range c.lateMarkers {
		names.AddMarker([]byte(text), rows)
	}
	names.Distinct, _ = c.counter.distinct()
	names.RowNumbers = c.numbersRows(c.profile.Numbers) && c.profile.Values() == c.profile.Numbers
	names.IDName = coltype.IsIDName(c.name)
	names.CodeName = coltype.IsCodeName(c.name)
	names.RatioName = coltype.IsRatioName(c.name)
	names.DurationName = coltype.IsDurationName(c.name)
	c.profile.Missing = c.missing
	c.isString = c.schemaType == cell.AsCategory
	// A data frame and its csv file must get the same draft.
	if c.isString || names.IDName && c.schemaType == cell.AsNumber {
		c.schemaType = cell.Undecided
	}
	c.reading = c.profile.Decide(c.schemaType, names)
	if r := c.profile.LikelyMeasure(names); c.reading == cell.AsCategory && r != cell.Undecided && c.allParse(r) {
		c.reading = r
	}
	// A label has no label to tell codes from quantities, and a classifier would not have so many classes.
	c.reading, c.marked = c.profile.WithMarkers(c.reading, c.schemaType, names, c.isLabel)
	if r := c.digitTimes(names); r != cell.Undecided {
		c.reading = r
	}
	if !c.reading.IsNumber() && !c.reading.IsTime() || c.reading == cell.AsNumber {
		return names
	}
	for i := range c.counter.entries {
		e := &c.counter.entries[i]
		e.info.read(c.counter.textOf(e), c.reading)
	}
	return names
}

// allParse reports whether all counted values are numbers in the notation r, or missing. A draft reads measures as
// numbers only then, since it would otherwise lose rows that it can use as categories.
func (c *columnAccumulator) allParse(r cell.Reading) bool {
	return !slices.ContainsFunc(c.counter.entries, func(e valueEntry) bool {
		_, ok := r.Number(c.counter.textOf(&e))
		return !ok && !r.IsMissing(c.counter.textOf(&e))
	})
}

// column returns the profile of the column under its reading.
func (c *columnAccumulator) column(names coltype.CategoryStats) Column {
	if c.schemaType.IsUnread() {
		values := c.profile.Values()
		return Column{Name: c.name, Type: Unread, Missing: c.missing, Values: values, Top: []ValueCount{},
			decision: coltype.UnsupportedColumn(c.name, c.schemaType, values+c.missing)}
	}
	c.dropMissingTokens()
	out := Column{Name: c.name, Missing: c.missing, Top: c.counter.top(), dateless: c.reading == cell.TimeOfDay}
	out.Distinct, out.About = c.counter.distinct()
	out.About = out.About || c.summarizes
	all := c.overflow // only its counts are used
	for i := range c.counter.entries {
		all.count(&c.counter.entries[i].info, c.counter.entries[i].rows)
		if rows := c.counter.entries[i].rows; i == 0 || rows < out.rarest {
			out.rarest = rows
		}
	}
	out.Values, out.Characters, out.negatives = all.rows, all.characters, all.negatives
	out.Distinct = min(out.Distinct, max(out.Values, 0))
	if c.reading.IsNumber() {
		out.infinite = c.profile.Infinite
	}
	out.mismatches = c.countMismatches()
	if out.Values > 0 && out.mismatches == out.Values { // no number or time can be read
		c.reading, out.mismatches = cell.AsCategory, 0
	}
	out.isLevels = c.schemaType == cell.OfLevels
	_, out.unit = c.reading.CutUnit()
	out.marked, out.isMeasured = c.marked, c.measured
	if out.unit != "" || (c.isString || c.measured) && c.reading.IsNumber() {
		out.unlistedAs = cell.AsNumber
	} else if c.reading.IsTime() && c.profile.Numbers > c.profile.Others {
		out.unlistedAs = c.reading
	}
	out.magnitudes, out.code = c.profile.Magnitudes, c.profile.WhyCode()
	out.decision = c.profile.Decision(c.name, c.schemaType, c.reading, names)
	if c.marked {
		out.decision.Why = coltype.WhyMarked(c.name, names.MarkerRows, c.markers())
	}
	if c.reading != cell.AsCategory && out.decision != nil {
		out.MissingTexts = out.decision.Spelled
	}
	fits := all
	fits.rows -= out.mismatches + out.infinities()
	out.Type = c.kind(&fits, out.Distinct, names)
	if c.scale > 1 && out.Distinct > maxClasses && (!c.isLabel || c.reading != cell.AsCategory) {
		// Values that are unique in an excerpt may recur in the data, so the type follows the estimate.
		out.Distinct, out.About = c.counter.estimateDistinct(out.Distinct, out.Values, c.scale), true
		names.Distinct = int64(math.Round(float64(out.Distinct) / c.scale))
		out.Type = c.kind(&fits, names.Distinct, names)
		names.Distinct = out.Distinct
	}
	c.describe(&out, &all)
	out.values = c.labelValues(&out)
	if c.reading.IsTime() && out.Type == Time {
		out.decision.NoteRange(int64(out.Numbers.Min), int64(out.Numbers.Max))
	}
	if d := c.ignored(&out, names); d != nil {
		out.decision, out.isLargeID = d, out.Type == Category && c.reading == cell.AsCategory
	}
	return out
}

// ignored returns the decision to ignore a column if training would, because it is constant or has too many distinct
// ids. Otherwise it returns nil.
func (c *columnAccumulator) ignored(out *Column, names coltype.CategoryStats) *coltype.Decision {
	rows := out.Values + out.Missing
	switch {
	case c.reading.IsNumber() && out.Numbers != nil && out.Missing+out.infinities() == 0 && c.scale <= 1:
		return fitting.Constant(c.name, out.Numbers.Min, out.Numbers.Max, rows)
	case c.reading == cell.AsCategory:
		return fitting.TooManyIDs(c.name, names, rows)
	}
	return nil
}

// describe adds the statistics that apply to the column's type.
func (c *columnAccumulator) describe(out *Column, all *cellStats) {
	switch out.Type {
	case Integer, Number, Time:
		out.Numbers, out.Histogram = c.distribution(out.Type)
		out.whole = !slices.ContainsFunc(c.counter.entries, func(e valueEntry) bool { return e.info.number != math.Trunc(e.info.number) })
	case ID, Category:
		if all.numbers == all.rows {
			out.Numbers, _ = c.distribution(Number)
		}
	}
	if out.Type == Time {
		out.Times = &TimeStats{Clock: c.clock()}
		out.Times.First, out.Times.Last = out.writeTime(out.Numbers.Min), out.writeTime(out.Numbers.Max)
	}
	out.mixed = 0 < all.numbers && all.numbers < all.rows && !c.reading.IsNumber()
	if n := all.rows - all.numbers - out.infinities(); n > 0 && 2*n < all.rows && out.Type != Time {
		out.NotNumbers, out.NotNumber = n, c.topNonNumeric()
	}
	if out.Values > 0 && out.Type != Integer && out.Type != Number && out.Type != Time {
		out.Texts = &TextStats{Bytes: float64(all.bytes) / float64(all.rows), Words: float64(all.words) / float64(all.rows), Most: all.longest}
	}
}

// markers returns the number of cells of each marker.
func (c *columnAccumulator) markers() map[string]int64 {
	counts := map[string]int64{}
	maps.Copy(counts, c.lateMarkers)
	for i := range c.counter.entries {
		e := &c.counter.entries[i]
		if text := c.counter.textOf(e); coltype.IsMarker(text) {
			counts[string(text)] += e.rows
		}
	}
	return counts
}

// wanted returns the flag that valid values have, or 0 for a categorical column.
func (c *columnAccumulator) wanted() cellFlags {
	switch {
	case c.reading.IsNumber(), c.profile.Values() == 0: // the latter if all cells are NA or the like
		return isNumber
	case c.reading.IsTime():
		return isTime
	}
	return 0
}

// dropMissingTokens counts NA and the like as missing, if the column is numeric or datetime.
func (c *columnAccumulator) dropMissingTokens() {
	if c.wanted() == 0 {
		return
	}
	c.counter.entries = slices.DeleteFunc(c.counter.entries, func(e valueEntry) bool {
		lost := e.info.is&c.wanted() == 0 && c.reading.IsMissing(c.counter.textOf(&e))
		if lost {
			c.missing += e.rows
		}
		return lost
	})
	c.missing += c.spelledMissing
	c.overflow.rows -= c.spelledMissing
}

// countMismatches returns a lower bound on the number of values that do not match the column's type.
func (c *columnAccumulator) countMismatches() (n int64) {
	if c.wanted() == 0 {
		return 0
	}
	for i := range c.counter.entries {
		if e := &c.counter.entries[i]; e.info.is&c.wanted() == 0 && !c.isInfinite(e) {
			n += e.rows
		}
	}
	if c.reading == cell.AsNumber {
		return n + c.overflow.rows - c.overflow.numbers - c.infinite
	}
	for _, rows := range c.lateMarkers {
		n += rows
	}
	return n
}

// isInfinite reports whether a value is an infinity in a numeric column.
func (c *columnAccumulator) isInfinite(e *valueEntry) bool {
	return c.reading.IsNumber() && cell.Infinity(c.counter.textOf(e)) != 0
}

// topNonNumeric returns the most frequent value that is no number.
func (c *columnAccumulator) topNonNumeric() (text string) {
	most := int64(0)
	for i := range c.counter.entries {
		if e := &c.counter.entries[i]; e.info.is&isNumber == 0 && !c.isInfinite(e) && e.rows > most {
			most, text = e.rows, string(c.counter.textOf(e))
		}
	}
	return text
}
