package feature

import (
	"maps"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

func trendOf(column string) featureSpec {
	return featureSpec{Kind: numeric, Column: column, Scale: 1, Standardize: true, Trend: true}
}

// days returns a time as a number: the days since 1970, with their fraction.
func days(seconds int64) float64 { return float64(seconds) / cell.SecondsPerDay }

// timeNumbers fills n with the times of a column as numbers.
func (in *batchParser) timeNumbers(n *numericCells, column int) *numericCells {
	t := in.time(column)
	n.values = buffer.Resize(n.values, in.b.Rows)
	n.states = append(n.states[:0], t.states...)
	for row, state := range t.states {
		if state == present {
			n.values[row] = days(t.values[row].Seconds())
		}
	}
	return n
}

// extend sets the Limits of a trend whose training data runs from day first to day last. The trend is extrapolated by
// the length of that span if it is at least a year. A rise over a shorter span is more often seasonal, so that span is
// multiplied by its fraction of a year: three months give 22 days. Limits from a warm start move only as far as the new
// days require.
func (b *fittedFeature) extend(first, last float64) {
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

// limit clamps x to Limits.
func (b *fittedFeature) limit(x float64) float64 {
	if b.Limits == nil {
		return x
	}
	return min(max(x, b.Limits[0]), b.Limits[1])
}

// isNumeric reports whether a column is that of a numeric feature, and not only of a trend.
func (r *featureConfig) isNumeric(column string) bool {
	return slices.ContainsFunc(r.Features, func(f featureSpec) bool { return f.Column == column && !f.Trend })
}

// readsTimes reports whether a feature uses a datetime part or is a trend.
func (f *featureSpec) readsTimes() bool {
	return f.Trend || slices.ContainsFunc(f.Parts, func(p categorySource) bool { return p.Time != "" })
}

// finishTimes completes what a Transform knows of the columns that were read as times: their
// zones, which of them are numeric features, and the limits of trends.
func (f *Fit) finishTimes(t *Transform) {
	r := &t.config
	r.Zones = maps.Clone(r.Zones) // those of a warm start stay
	for i, name := range f.plan.names {
		times := &f.columns[i].times
		if times.seconds.Count == 0 {
			continue
		}
		if zones := times.zones(); zones != nil && r.Zones[name] == nil {
			r.Zones = with(r.Zones, name, zones)
		}
		if f.binding.readings[i] == cell.AsTime && r.isNumeric(name) {
			r.Read = with(r.Read, name, cell.AsTime)
		}
		for j := range r.Features {
			if r.Features[j].Trend && r.Features[j].Column == name {
				t.fitted[j].extend(days(times.seconds.Min), days(times.seconds.Max))
			}
		}
	}
}

// with sets a key of a map that may be nil.
func with[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}
