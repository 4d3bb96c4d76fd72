package gibbs

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps/optim"
)

// TestGibbsNormal: what is drawn has the mean 0 and the variance 1, and neighbours have nothing to
// do with each other.
// sampled runs gibbs on labels that each hang on one of some columns, and returns the weights and the
// bias.
func sampled(t *testing.T, labels []float64, of []int, columns int, seed uint64) (weights []float64, bias float64) {
	t.Helper()
	const width = 3
	p, err := New(Settings{Block: width, Seed: seed})
	if err != nil {
		t.Fatal(err)
	}
	keys := (columns + 1) * width
	penalized := columns * width
	state, o := make([]float32, keys*p.Slots()), p.New()
	o.Begin(optim.Vectors{State: state, Keys: keys, Penalized: penalized, Key: func(place int) uint32 { return uint32(place) }})
	for round := 0; o.Task() != param.Over; round++ {
		if round > 1000 {
			t.Fatal("it does not end")
		}
		sums, loss := make([]float32, keys*o.Task().Pushed(keys)), 0.0
		for i, y := range labels {
			at := of[i] * width
			e := y - float64(state[at]) - float64(state[penalized])
			loss += e * e / 2
			if round%2 == 0 {
				sums[penalized] += float32(e)
				sums[keys+penalized]++
			} else {
				sums[at] += float32(e)
			}
			if round%2 == 1 || round == 0 { // the curvature, or what the first round says of values
				sums[keys+at]++
			}
			if round == 0 {
				sums[at]++
			}
		}
		o.Gather(sums, loss, float64(len(labels)))
		all, leaf := linalg.NewTreeSum(p.Terms()), make([]float64, p.Terms())
		for lo := 0; lo < keys; lo += optim.LeafKeys {
			o.Sum(leaf, lo, min(keys, lo+optim.LeafKeys))
			all.Add(lo/optim.LeafKeys, leaf)
		}
		o.Move(append([]float64{}, all.Total()...))
	}
	for i := range columns {
		weights = append(weights, float64(state[keys+i*width]))
	}
	return weights, float64(state[keys+penalized])
}

// TestGibbsShrinks: with one column a row, the weights have a known best estimate: the mean of the
// column's labels, drawn to the bias by the ratio of the variances (James, Stein).
func TestGibbsShrinks(t *testing.T) {
	const columns, rows, between, within = 200, 8, 2.0, 3.0
	rng := rand.New(rand.NewPCG(4, 4))
	for _, unit := range []float64{1, 1000} {
		var labels, means []float64
		var of []int
		for c := range columns {
			truth, sum := between*rng.NormFloat64(), 0.0
			for range rows {
				y := unit * (10 + truth + within*rng.NormFloat64())
				labels, of, sum = append(labels, y), append(of, c), sum+y
			}
			means = append(means, sum/rows)
		}
		weights, bias := sampled(t, labels, of, columns, 1)
		keeps := between * between / (between*between + within*within/rows)
		worst := 0.0
		for c, w := range weights {
			worst = max(worst, math.Abs(w-keeps*(means[c]-10*unit))/unit)
		}
		if math.Abs(bias/unit-10) > 0.5 || worst > 0.8 {
			t.Errorf("unit %v: bias %v, and a weight is off by %v", unit, bias/unit, worst)
		}
	}
}

// TestGibbsOfOneLabel ends at once: there is nothing to learn but that.
func TestGibbsOfOneLabel(t *testing.T) {
	weights, bias := sampled(t, []float64{4, 4, 4}, []int{0, 1, 1}, 2, 1)
	if weights[0] != 0 || weights[1] != 0 || bias != 4 {
		t.Errorf("weights %v, bias %v", weights, bias)
	}
}
