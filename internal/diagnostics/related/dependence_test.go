package related

import (
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/stat"
)

func TestDependence(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	measure := func(effect float64) float64 {
		var labels, column []float64
		for range 500 {
			x := r.NormFloat64()
			column = append(column, x)
			labels = append(labels, math.Floor(r.Float64()+min(0.9, 0.2+effect*x*x))) // no AUC would show this
		}
		return Dependence(CenteredRanks(labels), column, 10)
	}
	var shuffled []float64
	for range 200 {
		shuffled = append(shuffled, measure(0))
	}
	if mean, deviation := stat.MeanStdDev(shuffled, nil); math.Abs(mean) > 0.2 || math.Abs(deviation-1) > 0.15 {
		t.Errorf("unrelated labels give %v ± %v", mean, deviation)
	}
	if got := measure(0.3); got < 5 {
		t.Errorf("related labels give %v", got)
	}
}
