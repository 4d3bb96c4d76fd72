package fitting

import (
	"math"
	"slices"

	"parley/internal/feature"
)

// finishInfinities lets the model learn an effect of its own for each infinity that the training data has. Trees get a
// number beyond all others, which they can split off. In other models such a number would bend the slope of the finite
// ones, so they get the mean and a feature that marks the rows, as for missing values. A Decomposition gets neither.
func (t *transformBuilder) finishInfinities() {
	for i, spec := range slices.Clone(t.Config.Features) {
		for _, sign := range []int{-1, 1} {
			if spec.Kind != feature.NumericKind || spec.IsFlag() ||
				!spec.TakesInfinity(sign, t.Config.Read[spec.Column], t.fit.binding.Options) {
				continue
			}
			b, end := &t.States[i], bit(float64(sign)*spec.Scale > 0)
			ends := []float64{b.FiniteFor(-1), b.FiniteFor(1)}
			switch seen := t.fit.columns.Columns[t.plan.index.Of(spec.Column)].Infinite[max(0, sign)] > 0; {
			case b.Range == nil, t.plan.spec.Decomposition != nil:
			case t.plan.spec.Trees:
				// The stand-in lies this many times the range beyond the training data, so that finite numbers in new
				// rows do not reach it either.
				const far = 1e6
				step := float64(far * max(b.Range[1]-b.Range[0], math.Abs(b.Range[end]), b.Deviation))
				beyond := b.Range[end] + math.Copysign(step, float64(sign)*spec.Scale)
				ends[end] = min(max(beyond, -math.MaxFloat32), math.MaxFloat32)
				b.Infinities, b.Constant = ends, b.Constant && !seen
			case seen && spec.Monotone == "" && (t.plan.Earlier() == nil || !t.plan.Earlier().FixedFields):
				ends[end] = b.Mean
				b.Infinities = ends
				t.addInfinityMarker(spec.Column, sign)
			}
		}
	}
}

// addInfinityMarker adds the feature that marks an infinity in a column, unless a warm start has kept it.
func (t *transformBuilder) addInfinityMarker(column string, sign int) {
	if !slices.ContainsFunc(t.Config.Features, func(f feature.Feature) bool { return f.Column == column && f.Infinite == sign }) {
		t.add(feature.Feature{Kind: feature.NumericKind, Column: column, Scale: 1, Infinite: sign},
			feature.State{Deviation: 1, Range: []float64{0, 1}})
	}
}
