package feature

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/compat"
)

// Ranges of numbers relative to their magnitude, below which a feature is centered before it is rounded to float32.
const (
	narrow             = 0x1p-14 // float32 would resolve only about a thousand values
	narrowForInference = 0x1p-8  // a coefficient would move by a noticeable part of its standard error
)

// isConstant reports whether the numbers from least to most differ by rounding alone. A real
// spread around a large offset, such as 1e9 ± 10, is as narrow as the rounding of float32. So
// that rounding is only assumed of small numbers that are float32 values.
func isConstant(least, most float64) bool {
	const rounding64 = 0x1p-42 // the relative error of arithmetic in float64, or of text with 15 digits
	const rounding32 = 0x1p-21 // a few units in the last place of a float32
	size, width := max(math.Abs(least), math.Abs(most)), most-least
	return width <= size*rounding64 || width <= size*rounding32 && size < 1<<16 && isFloat32(least) && isFloat32(most)
}

// isFloat32 reports whether x is a float32, or the shortest decimal of one.
func isFloat32(x float64) bool {
	written, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'e', -1, 32), 64)
	return x == float64(float32(x)) || x == written
}

// constant reports whether there are numbers, and they differ by rounding alone.
func (m *momentStats) constant() bool {
	return m.present > 0 && isConstant(m.Min(), m.Max())
}

// NarrowerThan reports whether the values vary, but by less than a share of their distance from 0.
func (m *momentStats) NarrowerThan(share float64) bool {
	return !m.constant() && m.Max()-m.Min() < math.Abs(m.Min())*share
}

// set fits the mean, the deviation and the outlier threshold of a numeric feature.
func (b *fittedFeature) set(m momentStats, standardize bool, rules compat.DataRules) {
	b.Constant = rules.Has(compat.ConstantColumns) && m.constant()
	outliers := outliersOf(&m, rules)
	m = m.without(outliers)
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

// mayVaryLater reports whether there is at most one distinct value.
func (m *momentStats) mayVaryLater() bool { return m.present == 0 || m.Min() == m.Max() }

// openRange bounds the values of a feature without a known scale, for models that need standardized inputs.
const openRange = 4

// setOpen fits a feature that is constant or missing in the head of a stream, and may vary later. It is centered on
// that constant, and not scaled.
func (b *fittedFeature) setOpen(m *momentStats, anyScale bool) {
	if b.Deviation = 1; m.present > 0 {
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

// whyImputed describes the outliers for which the mean is imputed, or returns "" if there are none.
func whyImputed(outliers []float64) string {
	if len(outliers) == 0 {
		return ""
	}
	example := outliers[0]
	for _, x := range outliers {
		if math.Abs(x) >= math.Abs(example) {
			example = x
		}
	}
	return whyMean(int64(len(outliers)), example)
}

func whyMean(n int64, example float64) string {
	return fmt.Sprintf("%d of its values %s extremely far from all others, such as %g, and the mean is imputed for %s: correct %[4]s", n, inflect(n, "is", "are"), example, inflect(n, "it", "them"))
}

// cover widens Range to the numbers of some rows, except for outliers.
func (b *fittedFeature) cover(m *momentStats, rules compat.DataRules) {
	all := slices.Concat(b.Range, m.extremes.low, m.extremes.high)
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
