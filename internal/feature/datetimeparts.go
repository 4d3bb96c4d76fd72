package feature

import (
	"slices"
	"strconv"

	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// clockParts are the datetime parts that an inferred column may get as features.
var clockParts = [...]cell.TimePart{cell.Hour, cell.Weekday, cell.Month, cell.Day, cell.Week}

// datetimePartCounts counts the clockParts of a datetime column.
type datetimePartCounts struct {
	counts  [len(clockParts)][maxClock]int64 // by part and value
	without int64                            // rows without a datetime
	seconds stats.IntRange                   // since 1970, on the local clock
	days    stats.ExactMoments               // for the trend
	labels  coltype.DailyLabels              // nil without compat.DayOfMonth
	weeks   bool                             // the job has trees and compat.Weeks, and so counts the weeks
}

// addDailyLabels counts the labels of a batch by the dates of inferred column i, if it has some.
func (f *Fit) addDailyLabels(in *batchParser, i int) {
	labels := f.auto[i].times.labels
	if labels == nil || f.binding.label < 0 {
		return
	}
	t := in.time(f.binding.auto[i])
	for row, state := range t.states {
		if in.bad[row] || state != present || in.counts.of(row) == 0 {
			continue
		}
		label := float64(f.values[row])
		if !f.numeric[row] {
			label = coltype.ClassNumber(in.cell(f.binding.label, row))
		}
		labels.Add(t.values[row].Seconds(), label, in.counts.of(row))
	}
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
				if part != cell.Week || c.weeks {
					c.counts[i][t.values[row].Part(part)] += n
				}
			}
		}
	}
}

func (c *datetimePartCounts) merge(d *datetimePartCounts) {
	c.seconds.Merge(d.seconds)
	c.without += d.without
	c.days.Merge(&d.days)
	c.labels.Merge(d.labels)
	for i := range c.counts {
		for v, n := range d.counts[i] {
			c.counts[i][v] += n
		}
	}
}

// finish adds a feature for each informative part.
func (c *datetimePartCounts) finish(t *Transform, name string, r cell.Reading, spec *Spec) {
	parts := coltype.TimeFeatures(r, c.seconds.Min, c.seconds.Max, c.counts[0][0] < c.seconds.Count)
	if spec.Trees {
		parts = coltype.TreeTimeFeatures(parts, c.seconds.Min, c.seconds.Max, c.weeks)
	}
	// A stream is fitted to its first rows, which often span less than a week, so TimeFeatures leaves the weekday out.
	// Later rows will have all weekdays, and hashing gives them columns without having seen them.
	if spec.Stream && t.config.HashBits > 0 && !slices.Contains(parts, "weekday") {
		parts = append(parts, "weekday")
	}
	if r != cell.Period && c.labels.DayMatters() {
		parts = append(parts, "day")
	}
	if r == cell.TimeOfDay {
		parts = coltype.ClockFeatures(c.seconds.Min, c.seconds.Max)
	}
	for _, part := range parts {
		if part != coltype.TrendPart {
			t.addClock(c, name, part)
		} else if t.config.Rules.Has(compat.NumericTimes) && !spec.Decomposition.isNonnegative() {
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
	if c.labels != nil {
		c.labels.Code(codec)
	}
	for i, part := range clockParts {
		// Jobs under older data rules (see labels) have no day of the month in their encoded statistics.
		if part == cell.Day && c.labels == nil || part == cell.Week && !c.weeks {
			continue
		}
		for value := range c.counts[i] {
			codec.Counts(&c.counts[i][value])
		}
	}
}
