package penalty

import (
	"math"
	"slices"
	"testing"

	"parley/internal/param"
)

// search gives a Search the validation losses of each fold's levels, whose strengths are the powers of ten from 1 down.
// It returns the last level that each fold has tried, and the best one, which need not be whole.
func search(rough bool, settings param.NewtonSettings, folds ...[]float64) (reached []int, best float64) {
	settings.NullLoss = 0.7
	strengths := []float64{1, 1e-1, 1e-2, 1e-3, 1e-4, 1e-5, 1e-6, 1e-7}
	s := NewSearch(Path{Strengths: strengths, Usual: 3, Rough: rough}, &settings)
	noise := func(loss float64) float64 { return 2e-4 * loss } // that of the squared loss, on 10,000 rows
	for _, losses := range folds {
		for level, loss := range losses {
			s.Record(level, loss)
			if !s.TriesWeaker(level, noise(loss), settings.NullLoss) {
				s.EndFold(level, 2000)
				reached = append(reached, level)
				break
			}
		}
	}
	level, shift := s.Best(noise)
	return reached, float64(level) - shift/math.Ln10
}

// The tests of package quasinewton have further cases, with its solver.
func TestSearch(t *testing.T) {
	thorough := param.NewtonSettings{Thorough: true}
	counts := param.NewtonSettings{Deviance: 1}
	for name, c := range map[string]struct {
		rough    bool
		settings param.NewtonSettings
		losses   []float64
		reached  int
		best     float64
	}{
		"between two levels":        {losses: []float64{0.7, 0.6, 0.5, 0.51}, reached: 3, best: 2.409},
		"a clear rise":              {losses: []float64{0.7, 0.6, 0.7, 0.4, 0.5}, reached: 2, best: 1},
		"a slight rise":             {losses: []float64{0.7, 0.6, 0.605, 0.4, 0.605}, reached: 4, best: 3},
		"a rise in a rough fit":     {rough: true, losses: []float64{0.7, 0.6, 0.7, 0.4, 0.7}, reached: 4, best: 3},
		"the first level is best":   {losses: []float64{0.7, 0.705, 0.701, 0.705}, reached: 3, best: 0},
		"the first level is unfair": {rough: true, losses: []float64{0.7, 0.705, 0.701, 0.705}, reached: 3, best: 2},
		"a steep rise":              {settings: thorough, losses: []float64{0.7, 0.6, 0.7, 0.75, 0.8}, reached: 4, best: 1},
		"gains that are too small": {settings: thorough,
			losses: []float64{0.7, 0.6, 0.55, 0.5, 0.49998, 0.49996, 0.49994, 0.49992}, reached: 7, best: 3.5},
		"a negative prediction": {settings: thorough,
			losses: []float64{0.4, 0.04, 0.001, 0, -1e-4, -1e-4, -1e-4, -1e-4}, reached: 7, best: 4},
		"an overflow":     {losses: []float64{0.7, 0.6, math.NaN()}, reached: 2, best: 0.5},
		"noisy counts":    {settings: counts, losses: []float64{0.7, 0.6, 0.5, 0.6}, reached: 3, best: 2},
		"accurate counts": {settings: counts, losses: []float64{0.03, 0.02, 0.01, 0.02, 0.03}, reached: 4, best: 2},
	} {
		reached, best := search(c.rough, c.settings, c.losses)
		if !slices.Equal(reached, []int{c.reached}) || !(math.Abs(best-c.best) < 1e-3) {
			t.Errorf("%s: the search reaches %v and chooses %g, want %d and %g", name, reached, best, c.reached, c.best)
		}
	}
}

func TestSearchWithoutValidationRows(t *testing.T) {
	if _, best := search(false, param.NewtonSettings{}); best != 3 {
		t.Errorf("the level is %g, and not the usual one", best)
	}
}
