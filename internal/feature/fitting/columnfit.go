package fitting

import (
	"math"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/coltype"
)

// columnFit is the part of a Fit that describes the columns of the data, whatever features are made of them. Type
// inference (infer.go), the Summary and the checks of data.quality read it. Its slices are indexed by the columns of a
// batch.
type columnFit struct {
	plan    *Plan
	binding *feature.Binding // that of the Fit

	*profile.Table // what the cells look like; a column that is notProfiled has an empty profile

	stats  []columnStats   // missing cells, ranges and sums
	modes  []profileMode   // whether a column is profiled, and as what; they never change
	unique uniquenessCheck // the cells of the column of data.quality.unique, if there is one
}

func newColumnFit(p *Plan, b *feature.Binding) columnFit {
	cf := columnFit{
		plan:    p,
		binding: b,
		stats:   make([]columnStats, len(p.names)),
		modes:   profileModes(b),
	}
	settings := coltype.Profile{Rules: p.config.Rules, Commas: p.spec.Commas, Locale: p.spec.Locale}
	cf.Table = profile.NewTable(buffer.Map(buffer.Sequence[int](len(p.names)), cf.tableMode), settings)
	cf.Sample = p.newSample()
	for i := range cf.stats {
		cf.stats[i].least, cf.stats[i].most = math.Inf(1), math.Inf(-1)
		cf.Columns[i].Integers = p.examined()[i]
	}
	return cf
}

// countMissing counts the missing cells, and collects the values for data.quality.unique.
func (cf *columnFit) countMissing(in *profile.Counter) {
	for i := range cf.stats {
		unique := cf.plan.names[i] == cf.plan.unique
		if !unique && (in.AllGood() || in.Column(i).Missing == nil) {
			cf.stats[i].missing += in.CountMissing(i)
			continue
		}
		c := in.Column(i)
		for row, bad := range in.Bad {
			switch {
			case bad:
			case c.IsMissing(row):
				cf.stats[i].missing++
			case unique:
				cf.unique.add(in.Cell(i, row))
			}
		}
	}
}

// countNumbers updates the statistics of the columns that were parsed as numbers.
func (cf *columnFit) countNumbers(in *profile.Counter) {
	for i := range cf.stats {
		if !in.ParsedAsNumbers(i) {
			continue
		}
		if c, d := &cf.stats[i], in.Dense(i); d != nil {
			c.numbers += int64(len(d.Values))
			c.least = min(c.least, d.Least)
			c.most = max(c.most, d.Most)
			c.total.AddDense(d)
		} else {
			c.add(in.Count(i).Values)
		}
	}
}

// countTimes updates the statistics of the columns that were parsed as datetimes.
func (cf *columnFit) countTimes(in *profile.Counter) {
	for i := range cf.stats {
		if in.ParsedAsTimes(i) && !cf.binding.Options.IgnoresZones {
			cf.stats[i].times.add(in, i)
		}
	}
}

// merge adds the statistics of other, which stays as it is.
func (cf *columnFit) merge(other *columnFit) {
	cf.Merge(other.Table)
	for i := range cf.stats {
		cf.stats[i].merge(&other.stats[i])
	}
	cf.unique.merge(&other.unique)
}

// columnStats holds what a Summary reports about a column.
type columnStats struct {
	missing, numbers int64
	unreadable       int64
	markers          markerCounts // of the unreadable cells
	least, most      float64
	total            stats.ExactSum
	times            timeRangeStats
}

func (c *columnStats) add(values []stats.ValueCount) {
	for _, v := range values {
		c.numbers += v.Rows
		if v.Value <= c.least || v.Value >= c.most { // which is faster than min and max
			c.least, c.most = min(c.least, v.Value), max(c.most, v.Value)
		}
	}
	c.total.AddAll(values)
}

func (c *columnStats) merge(d *columnStats) {
	c.missing += d.missing
	c.numbers += d.numbers
	c.unreadable += d.unreadable
	c.markers.merge(d.markers)
	c.least, c.most = min(c.least, d.least), max(c.most, d.most)
	c.total.Merge(&d.total)
	c.times.merge(&d.times)
}
