package fitting

import (
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
)

// A feature whose range, relative to its magnitude, is below these thresholds is centered before it is rounded to
// float32. Each comment says what rounding would do otherwise.
const (
	narrow             = 0x1p-14 // float32 would resolve only about a thousand values
	narrowForInference = 0x1p-8  // a coefficient would move by a noticeable part of its standard error
)

// fitMoments fits the mean, the deviation and the outlier threshold of a numeric feature.
func fitMoments(b *feature.State, m stats.ExactMoments, standardize bool, rules compat.DataRules) {
	b.Constant = rules.Has(compat.ConstantColumns) && m.Constant()
	outliers := outliersOf(&m, rules)
	m = m.Without(outliers)
	b.Mean, b.Deviation = m.MeanDeviation()
	if !standardize || b.Constant || b.Deviation == 0 {
		b.Deviation = 1
	}
	b.Far = 0
	b.FromZero = !rules.Has(compat.OutliersFromMean)
	for i, x := range outliers {
		if d := min(b.Distance(x), math.MaxFloat32); i == 0 || d < b.Far {
			b.Far = d
		}
	}
	widenRange(b, &m, rules)
}

// openRange is how far a feature that fitOpenRange has fitted may deviate from its center before it is clamped. Its
// scale is unknown, and some models need inputs of about standard size.
const openRange = 4

// fitOpenRange fits a feature that is constant or missing in the first rows of a stream, but may vary later. It is
// centered on that constant and not scaled. Unless the model accepts any scale, it is clamped to ±openRange.
func fitOpenRange(b *feature.State, m *stats.ExactMoments, anyScale bool) {
	b.Deviation = 1
	if m.Present > 0 {
		b.Mean = m.Min()
	}
	if !anyScale {
		b.Limits = []float64{b.Mean - openRange, b.Mean + openRange}
	}
}

// widenRange widens Range to the numbers of some rows, except for outliers.
func widenRange(b *feature.State, m *stats.ExactMoments, rules compat.DataRules) {
	all := slices.Concat(b.Range, m.Extremes.Low, m.Extremes.High)
	all = slices.DeleteFunc(all, func(x float64) bool { return !b.UsesValue(x) })
	if rules.Has(compat.FeatureRanges) && len(all) > 0 {
		b.Range = []float64{slices.Min(all), slices.Max(all)}
	}
}

// outliersOf returns the values that the rules leave out of the mean and the deviation.
func outliersOf(m *stats.ExactMoments, rules compat.DataRules) []float64 {
	switch {
	case rules.Has(compat.OutliersFromMean):
		return m.Extremes.Outliers(m.Present)
	case rules.Has(compat.Outliers):
		return m.Extremes.OutliersFromZero(m.Present)
	}
	return nil
}
