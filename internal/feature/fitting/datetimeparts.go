package fitting

import (
	"maps"
	"slices"
	"strconv"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// clockParts are the datetime parts that an inferred column may get as features.
var clockParts = [...]cell.TimePart{cell.Hour, cell.Weekday, cell.Month, cell.Day, cell.Week}

// datetimePartCounts counts the clockParts of a datetime column.
type datetimePartCounts struct {
	counts  [len(clockParts)][feature.MaxClock]int64 // by part and value
	without int64                                    // rows without a datetime
	seconds stats.IntRange                           // since 1970, on the local clock
	days    stats.ExactMoments                       // for the trend
	labels  coltype.DailyLabels                      // nil without compat.DayOfMonth
	weeks   bool                                     // the job has trees and compat.Weeks, and so counts the weeks
}

// addDailyLabels counts the labels of a batch by the dates of inferred column i, if it has some. l has read them.
func (ff *featureFit) addDailyLabels(in *profile.Counter, i int, l *LabelFit) {
	labels := ff.auto[i].times.labels
	if labels == nil || ff.binding.LabelAt < 0 {
		return
	}
	t := in.Times(ff.binding.AutoAt[i])
	for row, state := range t.States {
		if in.Bad[row] || state != feature.CellPresent || in.Counts.Of(row) == 0 {
			continue
		}
		label := float64(l.values[row])
		if !l.numeric[row] {
			label = coltype.ClassNumber(in.Cell(ff.binding.LabelAt, row))
		}
		labels.Add(t.Values[row].Seconds(), label, in.Counts.Of(row))
	}
}

func (c *datetimePartCounts) add(in *profile.Counter, column int) {
	t := in.Times(column)
	for row, state := range t.States {
		switch n := in.Counts.Of(row); {
		case in.Bad[row]:
		case state != feature.CellPresent:
			c.without += n
		default:
			seconds := t.Values[row].Seconds()
			c.seconds.Add(seconds, n)
			c.days.Add(feature.Days(seconds), n, true)
			for i, part := range clockParts {
				if part != cell.Week || c.weeks {
					c.counts[i][t.Values[row].Part(part)] += n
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
func (c *datetimePartCounts) finish(t *transformBuilder, name string, r cell.Reading) {
	spec := &t.plan.spec
	parts := coltype.TimeFeatures(r, c.seconds.Min, c.seconds.Max, c.counts[0][0] < c.seconds.Count)
	if spec.Trees {
		parts = coltype.TreeTimeFeatures(parts, c.seconds.Min, c.seconds.Max, c.weeks)
	}
	// A stream is fitted to its first rows, which often span less than a week, so TimeFeatures leaves the weekday out.
	// Later rows will have all weekdays, and hashing gives them columns without having seen them.
	if spec.Stream && t.Config.HashBits > 0 && !slices.Contains(parts, "weekday") {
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
		} else if t.Config.Rules.Has(compat.NumericTimes) && !spec.Decomposition.isNonnegative() {
			b := feature.State{Indicator: c.without > 0}
			fitMoments(&b, c.days, true, t.Config.Rules)
			t.add(trendOf(name), b)
		}
	}
}

func (t *transformBuilder) addClock(c *datetimePartCounts, column, part string) {
	var b feature.State
	if t.Config.HashBits == 0 {
		d := newCategoryCounts(feature.MaxClock + 1)
		d.addTimePart(&c.counts[slices.Index(clockParts[:], cell.TimeParts[part])], c.without)
		chooseCategories(&b, &d, 1, AutoMinCount)
	}
	t.add(categorySpec(column, part, AutoMinCount), b)
}

// addTimePart adds the counts of a datetime part's values, and that of the rows without a datetime.
func (d *categoryCounts) addTimePart(counts *[feature.MaxClock]int64, without int64) {
	for value, n := range counts {
		if n > 0 {
			d.add([]byte(strconv.Itoa(value)), n)
		}
	}
	if without > 0 {
		d.add([]byte(feature.MissingCategory), without)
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

func trendOf(column string) feature.Feature {
	return feature.Feature{Kind: feature.NumericKind, Column: column, Scale: 1, Standardize: true, Trend: true}
}

// extendTrend sets the Limits of a trend whose training data runs from day first to day last. The trend is extrapolated
// by the length of that span if it is at least a year. A rise over a shorter span is more often seasonal, so that span
// is multiplied by its fraction of a year: three months give 22 days. Limits from a warm start move only as far as the
// new days require.
func extendTrend(b *feature.State, first, last float64) {
	least, most := first, last
	if b.Limits != nil {
		least, most = min(least, b.Limits[0]), max(most, b.Limits[1])
	}
	span := last - least
	horizon := float64(span * min(1, span/365))
	if b.Limits == nil {
		least -= horizon
	}
	b.Limits = []float64{least, max(most, last+horizon)}
}

// readsTimes reports whether a feature uses a datetime part or is a trend.
func readsTimes(f *feature.Feature) bool {
	return f.Trend || slices.ContainsFunc(f.Parts, func(p feature.Part) bool { return p.Time != "" })
}

// finishTimes completes what a Transform knows of the columns that were read as times: their
// zones, which of them are numeric features, and the limits of trends.
func (t *transformBuilder) finishTimes() {
	r := &t.Config
	r.Zones = maps.Clone(r.Zones) // those of a warm start stay
	for i, name := range t.plan.names {
		times := &t.fit.columns.stats[i].times
		if times.seconds.Count == 0 {
			continue
		}
		if zones := times.zones(); zones != nil && r.Zones[name] == nil {
			r.Zones = with(r.Zones, name, zones)
		}
		if t.fit.binding.Readings[i] == cell.AsTime && r.IsNumeric(name) {
			r.Read = with(r.Read, name, cell.AsTime)
		}
		for j := range r.Features {
			if r.Features[j].Trend && r.Features[j].Column == name {
				extendTrend(&t.States[j], feature.Days(times.seconds.Min), feature.Days(times.seconds.Max))
			}
		}
	}
}
