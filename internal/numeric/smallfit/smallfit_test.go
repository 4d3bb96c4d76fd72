package smallfit

import (
	"math"
	"testing"

	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// Two groups have a closed form: the weight is the logarithm of their rate ratio, with the variance 1/80 + 1/360.
func TestPoissonRateRatio(t *testing.T) {
	rows := &batch.CSR{Offsets: []uint32{0}}
	for range 20 {
		n := uint32(len(rows.Values))
		rows.Offsets = append(rows.Offsets, n+1, n+3)
		rows.Columns, rows.Values = append(rows.Columns, 0, 0, 1), append(rows.Values, 1, 1, 1)
		rows.Labels, rows.Weights, rows.Exposure = append(rows.Labels, 4, 6), append(rows.Weights, 1, 3), append(rows.Exposure, 2, 1)
	}
	p := Problem{Loss: objective.Of("poisson").New(objective.Settings{}), Rows: rows, Offset: -3,
		Converged: func(before, after float64) bool { return before-after < 1e-12 }}
	null, fit := p.Minimize(1), p.Minimize(2)
	p.L2 = []float64{0, 50}
	ridge := p.Minimize(2)
	for name, x := range map[string][2]float64{
		"null rate":  {math.Exp(null.Weights[0] - 3), 4.4},
		"rate ratio": {math.Exp(fit.Weights[1]), 3},
		"Wald":       {fit.Wald()[1], math.Log(3) * math.Log(3) / (1.0/80 + 1.0/360)},
		"deviance":   {null.Objective - fit.Objective, 80*math.Log(2/4.4) + 360*math.Log(6/4.4)},
		"penalty":    {50 * ridge.Weights[1], 360 - 60*math.Exp(ridge.Margins[1])},
	} {
		if !(math.Abs(x[0]/x[1]-1) < 0.005) {
			t.Errorf("%s: %v, want %v", name, x[0], x[1])
		}
	}
}
