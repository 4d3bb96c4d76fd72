package feature

import (
	"math"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/numeric/stats"
)

// A feature whose range, relative to its magnitude, is below these thresholds is centered before it is rounded to
// float32. Each comment says what rounding would do otherwise.
const (
	narrow             = 0x1p-14 // float32 would resolve only about a thousand values
	narrowForInference = 0x1p-8  // a coefficient would move by a noticeable part of its standard error
)

// set fits the mean, the deviation and the outlier threshold of a numeric feature.
func (b *fittedFeature) set(m stats.ExactMoments, standardize bool, rules compat.DataRules) {
	b.Constant = rules.Has(compat.ConstantColumns) && m.Constant()
	outliers := outliersOf(&m, rules)
	m = m.Without(outliers)
	b.Mean, b.Deviation = m.MeanDeviation()
	if !standardize || b.Constant || b.Deviation == 0 {
		b.Deviation = 1
	}
	b.Far = 0
	for i, x := range outliers {
		if d := min(b.distance(x, rules), math.MaxFloat32); i == 0 || d < b.Far {
			b.Far = d
		}
	}
	b.cover(&m, rules)
}

// openRange is how far a feature that setOpen has fitted may deviate from its center before it is clamped. Its scale is
// unknown, and some models need inputs of about standard size.
const openRange = 4

// setOpen fits a feature that is constant or missing in the first rows of a stream, but may vary later. It is centered
// on that constant and not scaled. Unless the model accepts any scale, it is clamped to ±openRange.
func (b *fittedFeature) setOpen(m *stats.ExactMoments, anyScale bool) {
	b.Deviation = 1
	if m.Present > 0 {
		b.Mean = m.Min()
	}
	if !anyScale {
		b.Limits = []float64{b.Mean - openRange, b.Mean + openRange}
	}
}

// usesValue reports whether x is used as it is. Otherwise the mean is imputed.
func (b *fittedFeature) usesValue(x float64, rules compat.DataRules) bool {
	return x == x && !b.Constant && !(b.Far > 0 && b.distance(x, rules) >= b.Far)
}

// cover widens Range to the numbers of some rows, except for outliers.
func (b *fittedFeature) cover(m *stats.ExactMoments, rules compat.DataRules) {
	all := slices.Concat(b.Range, m.Extremes.Low, m.Extremes.High)
	all = slices.DeleteFunc(all, func(x float64) bool { return !b.usesValue(x, rules) })
	if rules.Has(compat.FeatureRanges) && len(all) > 0 {
		b.Range = []float64{slices.Min(all), slices.Max(all)}
	}
}

// bounds returns the values of the feature at the ends of Range, widened by a share of it.
func (b *fittedFeature) bounds(f *featureSpec, share float64) (low, high float32) {
	margin := float64(share * (b.Range[1] - b.Range[0]))
	return float32(b.value(f, b.Range[0]-margin)), float32(b.value(f, b.Range[1]+margin))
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

// distance returns the quantity that Far bounds: the distance of x from the mean, or under older rules from 0.
func (b *fittedFeature) distance(x float64, rules compat.DataRules) float64 {
	if rules.Has(compat.OutliersFromMean) {
		x -= b.Mean
	}
	return math.Abs(x)
}
