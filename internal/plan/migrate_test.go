package plan

import (
	"math"
	"testing"

	"parley/internal/plan/scaling"
)

// TestSeedKeepsPredictions: converted weights give a row the margin that it had, in any two units.
func TestSeedKeepsPredictions(t *testing.T) {
	shape := scaling.Shape{Width: 1, Direct: 1, Tail: 1, Outputs: 1}
	units := []*scaling.Scaling{
		nil,
		{Columns: []scaling.Column{{Column: 0, Center: 3, Scale: 1}}, Rest: 1, LabelScale: 1, Offsets: []float64{-2}, Shape: shape},
		{Columns: []scaling.Column{{Column: 0, Center: 4, Scale: 2}}, Rest: 0.5, LabelCenter: 7, LabelScale: 3, Shape: shape},
	}
	margin := func(s *scaling.Scaling, w []float32) float64 {
		if s == nil {
			s = &scaling.Scaling{Rest: 1, LabelScale: 1}
		}
		sum := float64(w[2])
		for column, x := range []float64{5, -1} {
			c := s.Of(uint32(column))
			sum += float64(w[column]) * (x - c.Center) / c.Scale
		}
		return sum*s.LabelScale + s.Intercept()
	}
	for i, from := range units {
		for k, to := range units {
			w := []float32{0.5, -1.5, 2}
			want := margin(from, w)
			(&Seed{From: from, To: to}).Convert(w)
			if got := margin(to, w); !(math.Abs(got-want) < 1e-5) {
				t.Errorf("from units %d to %d: the margin is %v, and was %v", i, k, got, want)
			}
		}
	}
}
