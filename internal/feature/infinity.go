package feature

import (
	"math"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/parse/cell"
)

// With compat.Infinities, numeric and binned features take inf and -inf, which a division by zero leaves in a table. Such
// a cell has the state wrong, so labels, weights and statistics never see it. A finite number stands in for it.

// infinityNames end the names of the features that mark -inf and inf.
var infinityNames = [2]string{"-inf", "inf"}

// takesInfinity reports whether a numeric or binned feature accepts the infinity of a sign in a column that is read as r.
func (f *featureSpec) takesInfinity(sign int, r cell.Reading, rules compat.DataRules) bool {
	inDomain := len(f.Logs) == 0 || float64(sign)*f.Scale > 0
	return rules.Has(compat.Infinities) && inDomain && !f.Refuse && !f.Trend && !r.IsTime()
}

// infinity returns the sign of a cell that is an infinity which the feature accepts, and 0 for other cells.
func (f *featureSpec) infinity(in *batchParser, column, row int) int {
	if sign := cell.Infinity(in.cell(column, row)); sign != 0 && f.takesInfinity(sign, in.binding.readings[column], in.binding.Rules) {
		return sign
	}
	return 0
}

// markInfinite is prepare for a feature that marks an infinity.
func (f *featureSpec) markInfinite(in *batchParser, column int, out []float64) []float64 {
	for row, state := range in.number(column).states {
		out[row] = float64(bit(state == wrong && f.infinity(in, column, row) == f.Infinite))
	}
	return out
}

// standIn returns the number that a numeric feature has for an infinite one, both after scale and logarithms. Unless
// Infinities says otherwise, that is the nearest number of the training data. A stream has no range, and takes the mean.
func (b *fittedFeature) standIn(x float64) float64 {
	switch end := bit(x > 0); {
	case b.Infinities != nil:
		return b.Infinities[end]
	case b.Range != nil:
		return b.Range[end]
	}
	return b.Mean
}

// finishInfinities lets the model learn an effect of its own for each infinity that the training data has. Trees get a
// number beyond all others, which they can split off. In other models such a number would bend the slope of the finite
// ones, so they get the mean and a feature that marks the rows, as for missing values. A Decomposition gets neither.
func (f *Fit) finishInfinities(t *Transform) {
	for i, spec := range slices.Clone(t.config.Features) {
		for _, sign := range []int{-1, 1} {
			if spec.Kind != numeric || spec.isFlag() ||
				!spec.takesInfinity(sign, t.config.Read[spec.Column], t.config.Rules) {
				continue
			}
			b, end := &t.fitted[i], bit(float64(sign)*spec.Scale > 0)
			ends := []float64{b.standIn(-1), b.standIn(1)}
			switch seen := f.profiles[f.plan.index.Of(spec.Column)].Infinite[max(0, sign)] > 0; {
			case b.Range == nil, f.plan.spec.Decomposition != nil:
			case f.plan.spec.Trees:
				// The stand-in lies this many times the range beyond the training data, so that finite numbers in new
				// rows do not reach it either.
				const far = 1e6
				step := float64(far * max(b.Range[1]-b.Range[0], math.Abs(b.Range[end]), b.Deviation))
				beyond := b.Range[end] + math.Copysign(step, float64(sign)*spec.Scale)
				ends[end] = min(max(beyond, -math.MaxFloat32), math.MaxFloat32)
				b.Infinities, b.Constant = ends, b.Constant && !seen
			case seen && spec.Monotone == "" && (f.plan.Earlier() == nil || !f.plan.Earlier().FixedFields):
				ends[end] = b.Mean
				b.Infinities = ends
				t.addInfinityMarker(spec.Column, sign)
			}
		}
	}
}

// addInfinityMarker adds the feature that marks an infinity in a column, unless a warm start has kept it.
func (t *Transform) addInfinityMarker(column string, sign int) {
	if !slices.ContainsFunc(t.config.Features, func(f featureSpec) bool { return f.Column == column && f.Infinite == sign }) {
		t.config.Features = append(t.config.Features, featureSpec{Kind: numeric, Column: column, Scale: 1, Infinite: sign})
		t.fitted = append(t.fitted, fittedFeature{Deviation: 1, Range: []float64{0, 1}})
	}
}

// StandIn returns the number, after scale and logarithms, that a numeric or binned feature has for a cell with the
// infinity of a sign. It is false if such a cell makes its row bad.
func (f Fitted) StandIn(sign int, rules *CellRules) (float64, bool) {
	x := math.Copysign(math.MaxFloat32, float64(sign)*f.Scale)
	if f.IsNumeric() {
		x = f.standIn(x)
	}
	return x, f.takesInfinity(sign, rules.Read[f.Column], rules.Version)
}

// ValueOf returns what a numeric feature is for a number after scale and logarithms that is no outlier.
func (f Fitted) ValueOf(x float64) float64 {
	if f.Constant {
		return f.mean(f.featureSpec)
	}
	return f.value(f.featureSpec, x)
}
