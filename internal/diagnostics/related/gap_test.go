package related

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/linalg"
)

// sampleOf returns a sample of rows whose last number is the label.
func sampleOf(rows [][]float64) *Sample {
	s := &Sample{Columns: make([]Column, len(rows[0])-1), Rate: 1}
	for _, row := range rows {
		for i := range s.Columns {
			c := &s.Columns[i]
			c.Cells, c.Numbers = append(c.Cells, uint32(linalg.Mix(math.Float64bits(row[i])))|1), append(c.Numbers, row[i])
		}
		s.Labels = append(s.Labels, row[len(s.Columns)])
	}
	return s
}

// The best model has a closed form. With m other rows of a group, an effect of variance 1 keeps the variance v/(m+v),
// where v is that of the noise.
func TestGapOfGroupsHasTheScoresOfTheBestModel(t *testing.T) {
	for seed := range uint64(12) {
		r, size, noise := rand.New(rand.NewPCG(seed, 4)), 2+int(seed%4)*2, 0.3+0.3*float64(seed%3)
		var rows [][]float64
		for _, id := range r.Perm(1500) {
			effect := r.NormFloat64()
			for range size {
				a, b := r.NormFloat64(), r.NormFloat64()
				rows = append(rows, []float64{a, float64(id), b, 2*a + math.Abs(b) + effect + noise*r.NormFloat64()})
			}
		}
		r.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
		v := noise * noise
		known, unknown := math.Sqrt(v+v/(float64(size-1)+v)), math.Sqrt(v+1)
		g := sampleOf(rows).Gap()
		if g == nil || g.Columns[0] != 1 || g.Drift || g.GivesAway || !g.Matters ||
			math.Abs(g.Known-known) > 0.1 || math.Abs(g.New-unknown) > 0.1 {
			t.Errorf("seed %d: %+v, want the scores %.2f and %.2f", seed, g, known, unknown)
		}
	}
}

// The level rises by 1 in each sixth of the rows, so the last known one is off by 1/√3 in the root mean square.
func TestGapOfDriftInEitherOrder(t *testing.T) {
	for _, descending := range []bool{false, true} {
		r := rand.New(rand.NewPCG(1, 5))
		var rows [][]float64
		for i := range 3000 {
			if descending {
				i = 2999 - i
			}
			a := r.NormFloat64()
			rows = append(rows, []float64{a, float64(i / 10), a + float64(i)/500 + 0.3*r.NormFloat64()})
		}
		g := sampleOf(rows).Gap()
		if g == nil || g.Columns[0] != 1 || !g.Drift || math.Abs(g.Known-0.3) > 0.05 || math.Abs(g.New-0.65) > 0.08 {
			t.Errorf("descending %v: %+v", descending, g)
		}
	}
}

func TestIndependentRowsHaveNoGap(t *testing.T) {
	for seed := range uint64(120) {
		r, n := rand.New(rand.NewPCG(seed, 6)), []int{60, 300, 2000}[seed%3]
		values := 12 + r.IntN(n/3)
		var rows [][]float64
		for i := range n {
			quantity, a := float64(r.IntN(values)), r.NormFloat64()
			y := a + float64(seed%5)*math.Sqrt(quantity/float64(values)) + r.NormFloat64()
			y = []float64{y, math.Exp(y), math.Round(min(max(y, 0), 1)), math.Round(y)}[seed%4]
			rows = append(rows, []float64{float64(i / 7), quantity, float64(r.IntN(values)), a, y})
		}
		s := sampleOf(rows)
		s.Classes = seed%4 >= 2
		if g := s.Gap(); g != nil {
			t.Errorf("seed %d: %+v", seed, g)
		}
	}
}
