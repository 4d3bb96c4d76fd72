package leakage

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/numeric/objective"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// leakySample has noise in column 0, a number in column 1 and a category from 2 on. One of the last two is the
// label, except in a share of the rows that is around the limit for leakage.
func leakySample(seed uint64) (*scaling.Sample, objective.LabelType) {
	r := rand.New(rand.NewPCG(seed, 1))
	labels := []objective.LabelType{objective.Numbers, objective.TwoClasses, objective.Classes}[seed%3]
	levels, wrong, tail := []int{2, 600}[r.IntN(2)], []float64{0, 0.001, 0.003, 0.01, 1}[r.IntN(5)], []float64{0.1, 1, 4}[r.IntN(3)]
	inCategory, weighted, sparse := r.IntN(2) == 0, r.IntN(3) == 0, r.IntN(2) == 0
	draw := func() (x, y float64) {
		switch x = math.Exp(tail * r.NormFloat64()); labels {
		case objective.TwoClasses:
			return x, min(1, math.Floor(x))
		case objective.Classes:
			y = float64(r.IntN(3))
			return y, y
		}
		return x, math.Round(20 * x)
	}
	s := &scaling.Sample{Rows: &batch.CSR{Offsets: []uint32{0}}, Columns: 2 + 3*600, Categories: []scaling.ColumnSpan{{First: 2, End: 2 + 3*600}}}
	add := func(column int, x float64) {
		s.Rows.Columns, s.Rows.Values = append(s.Rows.Columns, uint32(column)), append(s.Rows.Values, float32(x))
	}
	for range 6000 {
		x, y := draw()
		category := 3*r.IntN(levels) + r.IntN(3)
		if inCategory {
			x, category = r.Float64(), category/3*3+int(min(y, 2))
		}
		if add(0, r.NormFloat64()); !sparse || y > 0 {
			add(1, x)
		}
		if add(2+category, 1); r.Float64() < wrong {
			_, y = draw()
		}
		if weighted {
			s.Rows.Weights = append(s.Rows.Weights, float32(math.Exp(2*r.NormFloat64())))
		}
		s.Rows.Labels, s.Rows.Offsets = append(s.Rows.Labels, float32(y)), append(s.Rows.Offsets, uint32(len(s.Rows.Columns)))
	}
	s.Labels = slices.Compact(slices.Sorted(slices.Values(s.Rows.Labels)))
	return s, labels
}

func TestScreeningMissesNoLeak(t *testing.T) {
	leaks, screened := 0, 0
	for seed := range uint64(300) {
		s, labels := leakySample(seed)
		all := targetOf(s, labels)
		bound := leakError * all.error(all.all)
		want := all.predictors(s, bound)
		if got := Features(s, labels); !slices.Equal(got, want) {
			t.Errorf("seed %d: leaks %v, and %v without screening", seed, got, want)
		}
		if leaks += min(1, len(want)); !mayLeak(subsample(s, 8), labels, bound) {
			screened++
		}
	}
	if leaks < 80 || screened < 20 {
		t.Errorf("%d samples leak and %d are screened out: too few to tell", leaks, screened)
	}
}

func TestErrorByNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		rows  int
		draw  func(u float64) (x, y float64)
		leaks bool
	}{
		"line, far from 0": {20, func(u float64) (x, y float64) { return 1e12 + u, u }, true},
		"parabola":         {1000, func(u float64) (x, y float64) { return u, (u - 0.5) * (u - 0.5) }, true},
		"rarely missing":   {2000, func(u float64) (x, y float64) { return math.Sqrt(u - 0.005), math.Floor(u - 0.005) }, true},
		"noisy line":       {1000, func(u float64) (x, y float64) { return u, u + 0.06*r.NormFloat64() }, false},
		"noise":            {20, func(u float64) (x, y float64) { return u, r.Float64() }, false},
	} {
		xs, ys := make([]float64, c.rows), make([]float64, c.rows)
		for i := range xs {
			xs[i], ys[i] = c.draw(r.Float64())
		}
		target := ForNumbers(ys)
		if share := target.ErrorByNumbers(xs) / target.NullError(); (share <= 0.02) != c.leaks {
			t.Errorf("%s leaves %.3g of the error", name, share)
		}
	}
}
