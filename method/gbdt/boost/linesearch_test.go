package boost

import (
	"math"
	"math/rand/v2"
	"testing"

	_ "parley/internal/numeric/expression/symbolic"
	"parley/internal/numeric/objective"
)

// TestLineSearch compares the value of a leaf with the best one on a fine grid, for first guesses that are far off.
func TestLineSearch(t *testing.T) {
	const rows, l2 = 500, 100
	r := rand.New(rand.NewPCG(1, 2))
	k := &block{margins: [][][]float64{{generate(rows, r.Float64)}},
		trees: []blockTree{{order: allRows[:rows], spans: [][2]span{{inBag: {0, rows}}}}}}
	for i := range rows {
		k.labels, k.weights = append(k.labels, float32(r.NormFloat64()-float64(4*(i%2)))), append(k.weights, float32(1+8*(i%2))/5)
	}
	want, least := 0.0, math.Inf(1)
	for value := -6.0; value < 0; value += 0.01 {
		sum := l2 * value * value / 2
		for i, margin := range k.margins[0][0] {
			sum += float64(k.weights[i]) * math.Abs(margin+value-float64(k.labels[i]))
		}
		if sum < least {
			want, least = value, sum
		}
	}
	loss := objective.Of(objective.Formula{Expression: "abs(margin - label)", Link: "identity"}.String()).New(objective.Settings{})
	for guess, want := range map[float64]float64{-1: want, -7: want, -50: want, 1: 0} {
		g := &grower{tree: new(tree), setup: &setup{Rows: rows, limits: limits{L2: l2}}, nodes: []node{{value: guess}}, meanGradient: 1}
		b := &booster{growers: []*grower{g}}
		got := guess * b.leafSlopes(&deriver{loss: loss}, &workerRows{training: []*block{k}}, true)[0].minimum()
		if !near(got, want, 0.1) { // it interpolates between multiples that differ by a factor of 2
			t.Errorf("from %v the value is %v, want %v", guess, got, want)
		}
	}
	loss.Link = objective.Logit
	g := &grower{tree: new(tree), setup: &setup{Rows: rows}, nodes: []node{{value: -1}}, meanGradient: 1}
	b := &booster{growers: []*grower{g}}
	if got := b.leafSlopes(&deriver{loss: loss, damping: 1}, &workerRows{training: []*block{k}}, true)[0].minimum(); !near(got, 1, 1e-6) {
		t.Errorf("under the logit link the leaf takes %v Newton steps", got)
	}
}
