package feature

import (
	"slices"
	"strconv"

	"parley/internal/cell"
	"parley/internal/coltype"
	"parley/internal/compat"
	"parley/internal/stats"
)

// clockParts are the datetime parts that an inferred column may get as features.
var clockParts = [...]cell.TimePart{cell.Hour, cell.Weekday, cell.Month}

// datetimePartCounts counts the hours, weekdays and months of a datetime column.
type datetimePartCounts struct {
	counts  [len(clockParts)][maxClock]int64 // by part and value
	without int64                            // rows without a datetime
	seconds stats.IntRange                   // since 1970, on the local clock
	days    stats.ExactMoments               // for the trend
}

func (c *datetimePartCounts) add(in *batchParser, column int) {
	t := in.time(column)
	for row, state := range t.states {
		switch n := in.counts.of(row); {
		case in.bad[row]:
		case state != present:
			c.without += n
		default:
			seconds := t.values[row].Seconds()
			c.seconds.Add(seconds, n)
			c.days.Add(days(seconds), n, true)
			for i, part := range clockParts {
				c.counts[i][t.values[row].Part(part)] += n
			}
		}
	}
}

func (c *datetimePartCounts) merge(d *datetimePartCounts) {
	c.seconds.Merge(d.seconds)
	c.without += d.without
	c.days.Merge(&d.days)
	for i := range c.counts {
		for v, n := range d.counts[i] {
			c.counts[i][v] += n
		}
	}
}

// finish adds a feature for each informative part.
func (c *datetimePartCounts) finish(t *Transform, name string, spec *Spec) {
	parts := coltype.TimeFeatures(c.seconds.Min, c.seconds.Max, c.counts[0][0] < c.seconds.Count)
	if spec.Trees && c.seconds.Min < c.seconds.Max && !slices.Contains(parts, coltype.TrendPart) {
		parts = append(parts, coltype.TrendPart)
	}
	if spec.Stream && t.config.HashBits > 0 && !slices.Contains(parts, "weekday") { // its head is often shorter than a week
		parts = append(parts, "weekday")
	}
	for _, part := range parts {
		if part != coltype.TrendPart {
			t.addClock(c, name, part)
		} else if t.config.Rules.Has(compat.NumericTimes) {
			b := fittedFeature{Indicator: c.without > 0}
			b.set(c.days, true, t.config.Rules)
			t.config.Features, t.fitted = append(t.config.Features, trendOf(name)), append(t.fitted, b)
		}
	}
}

func (t *Transform) addClock(c *datetimePartCounts, column, part string) {
	var b fittedFeature
	if t.config.HashBits == 0 {
		d := newCategoryCounts(maxClock + 1)
		d.addTimePart(&c.counts[slices.Index(clockParts[:], cell.TimeParts[part])], c.without)
		b.choose(&d, 1, AutoMinCount)
	}
	t.config.Features = append(t.config.Features, categorySpec(column, part, AutoMinCount))
	t.fitted = append(t.fitted, b)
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

func (c *datetimePartCounts) code(codec *stats.Codec) {
	c.days.Code(codec)
	codec.Counts(&c.seconds.Count, &c.without)
	c.seconds.CodeBounds(codec)
	for i := range c.counts {
		for value := range c.counts[i] {
			codec.Counts(&c.counts[i][value])
		}
	}
}
