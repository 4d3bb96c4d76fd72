package feature

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/compat"
)

// Ranges of numbers, relative to their size.
const (
	// rounding64 is what arithmetic in float64, or text of 15 digits, leaves of a constant.
	rounding64 = 0x1p-42
	// rounding32 is the same of float32: a few units in the last place.
	rounding32 = 0x1p-21
	// narrow is a range within which float32 tells no more than about a thousand values apart.
	narrow = 0x1p-14
)

// isConstant reports whether the numbers from least to most differ by rounding alone. A real
// spread around a large offset, such as 1e9 ± 10, is as narrow as the rounding of float32. So
// that rounding is only assumed of small numbers that are float32 values.
func isConstant(least, most float64) bool {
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
	return m.present > 0 && isConstant(m.extremes.low[0], m.extremes.high[0])
}

// cancels reports whether the numbers vary, but float32 would lose most of that beside their offset.
func (m *momentStats) cancels() bool {
	least, most := m.extremes.low[0], m.extremes.high[0]
	return !m.constant() && most-least < math.Abs(least)*narrow
}

// set finds mean, deviation and the bound of outliers.
func (b *fittedFeature) set(m momentStats, standardize bool, rules compat.DataRules) {
	b.Constant = rules.Has(compat.ConstantColumns) && m.constant()
	outliers := m.outliers(rules)
	if m = m.without(outliers); !standardize || b.Constant {
		m.squares = exactSum{}
	}
	if b.Mean, b.Deviation = moments(&m.total, &m.squares, m.present); b.Deviation == 0 {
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

// mayVaryLater reports whether the head of a stream has no number, or only one that is repeated exactly.
func (m *momentStats) mayVaryLater() bool {
	return m.present == 0 || m.extremes.low[0] == m.extremes.high[0]
}

// openRange is how far later numbers of such a column may be from that one, for a model that needs standardized numbers.
const openRange = 4

// setOpen is set for such a column. Later numbers are measured from that one, in their own unit.
func (b *fittedFeature) setOpen(m *momentStats, anyScale bool) {
	if b.Deviation = 1; m.present > 0 {
		b.Mean = m.extremes.low[0]
	}
	if !anyScale {
		b.Limits = []float64{b.Mean - openRange, b.Mean + openRange}
	}
}

// usesValue reports whether a number is taken as it is. If not, the mean stands for it.
func (b *fittedFeature) usesValue(x float64, rules compat.DataRules) bool {
	return x == x && !b.Constant && !(b.Far > 0 && b.distance(x, rules) >= b.Far)
}

// whyFar describes the outliers for which the mean stands, if there are some.
func (m *momentStats) whyFar(rules compat.DataRules) string {
	outliers := m.outliers(rules)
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
	return fmt.Sprintf("%d of its values %s extremely far from all others, such as %g, and the mean is imputed for %s: correct %s", n, verb(n), example, them(n), them(n))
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
