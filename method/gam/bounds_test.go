package gam

import (
	"math"
	"testing"

	"parley/internal/job"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// searched runs the search for a regression on n rows. It returns the fit to all rows, and whether that beats the
// linear model.
func searched(t *testing.T, b *basis.Basis, n int, row func(i int) (columns []uint32, values []float32, label float64)) (*fit, bool) {
	loss := objective.Of("squared").New(objective.Settings{})
	p := &problem{design: new(design), loss: loss, measure: loss, null: []float64{0}, leastDispersion: 1e-12}
	rows := &batch.CSR{Offsets: []uint32{0}}
	for i, fold := range noise(9, n) {
		columns, values, label := row(i)
		rows.Columns, rows.Values = append(rows.Columns, columns...), append(rows.Values, values...)
		rows.Labels, rows.Offsets = append(rows.Labels, float32(label)), append(rows.Offsets, uint32(len(rows.Columns)))
		p.folds = append(p.folds, uint8(3.5+2.5*fold))
	}
	draft := newLayout(b, 1, false)
	p.add(draft.Locator, draft.curved, rows, func(int) bool { return true })
	setShares(b, p.design)
	p.layout = newLayout(b, 1, false)
	p.setGroups()
	p.setLineColumns()
	s := newSearch(t.Context(), p, &plan.Plan{Job: new(job.Job), Train: new(plan.Manifest)})
	helps := s.run()
	return s.fits[0], helps
}

// oneCurve returns a basis with one curve, whose knots are 1 to n.
func oneCurve(n int) *basis.Basis {
	a := basis.Axis{End: 1, Shares: make([]float32, n)}
	for i := range n {
		a.Knots = append(a.Knots, float32(i+1))
	}
	return &basis.Basis{Columns: 1, Axes: []basis.Axis{a}, Terms: []basis.Term{{Axes: []int{0}}}}
}

// TestOutlierInThinTail: the values from 6 to 12 have one row each, and the curve does not follow an outlier at 9.
func TestOutlierInThinTail(t *testing.T) {
	const outlier = 30
	errors := noise(1, 1000)
	errors[3] = outlier
	f, _ := searched(t, oneCurve(12), len(errors), func(i int) ([]uint32, []float32, float64) {
		x := 1 + i%5
		if i < 7 {
			x = 6 + i
		}
		return []uint32{0}, []float32{float32(x)}, float64(min(x, 3)) + errors[i]
	})
	if m := f.outputs[0].margins; m[3]-m[2] > outlier/5 {
		t.Errorf("the tail of the curve is %.1f", m[:7])
	}
}

// TestSharpCurveWithoutNoise: the floor does not flatten a zigzag that the validation rows confirm.
func TestSharpCurveWithoutNoise(t *testing.T) {
	errors := noise(1, 200)
	f, _ := searched(t, oneCurve(20), len(errors), func(i int) ([]uint32, []float32, float64) {
		return []uint32{0}, []float32{float32(1 + i%20)}, float64(i%2) + errors[i]/100
	})
	if m := f.outputs[0].margins; m[9]-m[8] < 0.95 {
		t.Errorf("the curve is %.2f, where the labels alternate between 0 and 1", m[:20])
	}
}

// TestOutlierProposesNoPair: a row that is alone in its cell is no evidence of an interaction.
func TestOutlierProposesNoPair(t *testing.T) {
	errors := noise(1, 1000)
	errors[0] = 30
	f, _ := searched(t, oneCurve(2), len(errors), func(i int) ([]uint32, []float32, float64) {
		return []uint32{0}, []float32{float32(1 + i%2)}, errors[i]
	})
	a, b := &pairFeature{count: 6}, &pairFeature{count: 6}
	for i := range errors {
		a.bins, b.bins = append(a.bins, uint8(i%5)), append(b.bins, uint8(i%6))
	}
	a.bins[0] = 5
	if got := f.screen([]*pair{{a: a, b: b}}, 1); len(got) > 0 {
		t.Errorf("the pair is proposed: %+v", got)
	}
}

// twoGroups fits a fine group of 600 categories, followed by a coarse one of 40 that alone has an effect. It returns the
// root mean square error of all weights.
func twoGroups(t *testing.T, coarseOf func(row int) int) (rmse float64, helps bool) {
	const fine, coarse = 600, 40
	b := &basis.Basis{Columns: fine + coarse, Groups: []basis.Group{{End: fine}, {First: fine, End: fine + coarse}}}
	want, errors := append(make([]float64, fine), noise(2, coarse)...), noise(1, 3*fine)
	f, helps := searched(t, b, len(errors), func(i int) ([]uint32, []float32, float64) {
		c := fine + coarseOf(i)%coarse
		return []uint32{uint32(i / 3), uint32(c)}, []float32{1, 1}, want[c] + errors[i]/5
	})
	if f.groupOrder[0] != 1 {
		t.Error("the coarse group is not solved first")
	}
	for c, w := range f.outputs[0].columns {
		rmse += (w - want[c]) * (w - want[c]) / (fine + coarse)
	}
	return math.Sqrt(rmse), helps
}

// TestUselessGroup: a group without an effect of its own gets none, whether it subdivides the other group, as a cross
// does, or is independent of it. That beats a common penalty.
func TestUselessGroup(t *testing.T) {
	for name, coarseOf := range map[string]func(int) int{"nested": func(i int) int { return i / 3 }, "independent": func(i int) int { return i }} {
		if rmse, helps := twoGroups(t, coarseOf); rmse > 0.011 || !helps {
			t.Errorf("%s: the weights are off by %.3f, and better than with a common penalty: %t", name, rmse, helps)
		}
	}
}

func TestPoolGroups(t *testing.T) {
	for how, want := range map[pooling][]float64{separatePenalties: {1, 90, 50}, cappedPenalties: {1, 4, 50}, commonPenalty: {3, 3, 3}} {
		large := make([]float64, largeGroup)
		o := &output{dispersion: 1, groups: []part{{w: large, penalty: 1, freedom: 5, ownRoughness: 5}, {w: large, penalty: 90, freedom: 5}, {penalty: 50, freedom: 5}}}
		(&solver{fit: &fit{pooling: how}, output: o, total: 100}).poolGroups()
		same(t, "the penalties", []float64{o.groups[0].penalty, o.groups[1].penalty, o.groups[2].penalty}, want)
	}
}
