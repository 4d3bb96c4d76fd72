package feature

import (
	"slices"
	"strconv"

	"parley/internal/compat"
)

// clockParts are the datetime parts that an inferred column may get as features.
var clockParts = [...]timePart{partHour, partWeekday, partMonth}

// datetimePartCounts counts the hours, weekdays and months of a datetime column.
type datetimePartCounts struct {
	counts  [len(clockParts)][maxClock]int64 // by part and value
	without int64                            // rows without a datetime
	seconds IntRange                         // since 1970, on the local clock
	days    momentStats                      // for the trend
}

func (c *datetimePartCounts) add(in *batchParser, column int) {
	t := in.time(column)
	for row, state := range t.states {
		switch n := in.counts.of(row); {
		case in.bad[row]:
		case state != present:
			c.without += n
		default:
			seconds := t.values[row].seconds()
			c.seconds.Add(seconds, n)
			c.days.add(days(seconds), n, true)
			for i, part := range clockParts {
				c.counts[i][t.values[row].part(part)] += n
			}
		}
	}
}

// IntRange holds the count, minimum and maximum of some integers. All are 0 if there are none.
type IntRange struct{ Count, Min, Max int64 }

// Add counts n occurrences of x.
func (r *IntRange) Add(x, n int64) { r.Merge(IntRange{n, x, x}) }

// Merge adds the integers of s.
func (r *IntRange) Merge(s IntRange) {
	if r.Count == 0 {
		*r = s
	} else if s.Count > 0 {
		*r = IntRange{r.Count + s.Count, min(r.Min, s.Min), max(r.Max, s.Max)}
	}
}

// CodeBounds encodes or decodes Min and Max, as floats.
func (r *IntRange) CodeBounds(c *Codec) {
	r.Min = int64(c.Bounded(float64(r.Min), 1<<53-1))
	r.Max = int64(c.Bounded(float64(r.Max), 1<<53-1))
}

// seconds returns the seconds since 1970 on the local clock, ignoring the time zone.
func (m localTime) seconds() int64 {
	return dayOf(int64(m.year), int64(m.month), int64(m.day))*secondsOfDay + int64(m.hour)*3600 + int64(m.minute)*60 + int64(m.second)
}

func (c *datetimePartCounts) merge(d *datetimePartCounts) {
	c.seconds.Merge(d.seconds)
	c.without += d.without
	c.days.merge(&d.days)
	for i := range c.counts {
		for v, n := range d.counts[i] {
			c.counts[i][v] += n
		}
	}
}

// ClockParts returns the parts that become features for datetimes from first to last, in seconds: the hour if clock
// says that some are not at midnight, and the weekday, month and trend if the range is long enough.
func ClockParts(first, last int64, clock bool) (parts []string) {
	const day = secondsOfDay
	if clock {
		parts = append(parts, "hour")
	}
	if last-first >= 6*day {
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

// finish adds a feature for each informative part.
func (c *datetimePartCounts) finish(t *Transform, name string, stream bool) {
	parts := ClockParts(c.seconds.Min, c.seconds.Max, c.counts[0][0] < c.seconds.Count)
	if stream && t.recipe.HashBits > 0 && !slices.Contains(parts, "weekday") { // its head is often shorter than a week
		parts = append(parts, "weekday")
	}
	for _, part := range parts {
		if part != TrendPart {
			t.addClock(c, name, part)
		} else if t.recipe.Rules.Has(compat.NumericTimes) {
			b := fittedFeature{Indicator: c.without > 0}
			b.set(c.days, true, t.recipe.Rules)
			t.recipe.Features, t.blocks = append(t.recipe.Features, trendOf(name)), append(t.blocks, b)
		}
	}
}

func (t *Transform) addClock(c *datetimePartCounts, column, part string) {
	var b fittedFeature
	if t.recipe.HashBits == 0 {
		d := newDictionary(maxClock + 1)
		d.addTimePart(&c.counts[slices.Index(clockParts[:], timeParts[part])], c.without)
		b.choose(&d, 1, AutoMinCount)
	}
	t.recipe.Features = append(t.recipe.Features, categorySpec(column, part, AutoMinCount))
	t.blocks = append(t.blocks, b)
}

// addTimePart adds the counts of a datetime part's values, and that of the rows without a datetime.
func (d *categoryCounts) addTimePart(counts *[maxClock]int64, without int64) {
	for value, n := range counts {
		if n > 0 {
			d.add([]byte(strconv.Itoa(value)), n)
		}
	}
	if without > 0 {
		d.add([]byte(missing), without)
	}
}

func (c *datetimePartCounts) code(codec *Codec) {
	c.days.Code(codec)
	codec.Counts(&c.seconds.Count, &c.without)
	c.seconds.CodeBounds(codec)
	for i := range c.counts {
		for value := range c.counts[i] {
			codec.Counts(&c.counts[i][value])
		}
	}
}
