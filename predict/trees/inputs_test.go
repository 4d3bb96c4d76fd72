package trees

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/method/gbdt"
)

// randomRow has a number or the position of a category for each feature. NaN is a missing number.
func randomRow(r *rand.Rand) []float32 {
	row := []float32{number(r), float32(r.IntN(noCategory + 1)), float32(r.IntN(noCategory + 1)), number(r), number(r)}
	if r.IntN(4) == 0 {
		row[0] = float32(math.NaN())
	}
	return row
}

// goesLeft is a split as gbdt.Node documents it.
func goesLeft(f *gbdt.Forest, n *gbdt.Node, row []float32) bool {
	switch x := row[n.Feature]; {
	case math.IsNaN(float64(x)):
		return n.MissingLeft
	case features[n.Feature].Numeric:
		return x <= n.Threshold
	case n.Statistic > 0:
		return f.Statistics[n.Statistic-1].Values[int(x)] <= n.Threshold
	default:
		return slices.Contains(n.Categories, uint32(x))
	}
}

// exportedGoesLeft is a split as an exported model computes it.
func exportedGoesLeft(m *Model, inputs *Inputs, n *gbdt.Node, row []float32) bool {
	i, threshold := inputs.Of(n)
	in := inputs.All[i]
	x := float64(row[in.Feature])
	switch {
	case m.ListsCategories(n):
		return slices.Contains(n.Categories, uint32(x))
	case in.Ranks != nil:
		x = float64(in.Ranks[int(x)])
	case math.IsNaN(x):
		x = in.Missing
	}
	return x <= float64(threshold)
}

func TestInputsDecideAsTheSplits(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 2))
		m := &Model{Forest: randomForest(r, 1)}
		inputs, used := m.Inputs(), map[int]bool{}
		for n := range m.Splits {
			i, _ := inputs.Of(n)
			used[i] = true
			for range 20 {
				if row := randomRow(r); exportedGoesLeft(m, inputs, n, row) != goesLeft(m.Forest, n, row) {
					t.Fatalf("seed %d: the input %+v sends %v the wrong way at %+v", seed, inputs.All[i], row, *n)
				}
			}
		}
		byFeature := func(a, b Input) int { return int(a.Feature - b.Feature) }
		if len(used) != len(inputs.All) || !slices.IsSortedFunc(inputs.All, byFeature) {
			t.Fatalf("seed %d: the inputs are out of order, or not all in use: %+v", seed, inputs.All)
		}
	}
}

func TestBisectFindsNeighbors(t *testing.T) {
	r, tiny := rand.New(rand.NewPCG(3, 4)), math.SmallestNonzeroFloat64
	edges := []float64{0, tiny, -tiny, math.MaxFloat64, -math.MaxFloat64, math.Inf(1)}
	for range 500 {
		edges = append(edges, math.Ldexp(r.NormFloat64(), r.IntN(2000)-1000))
	}
	for _, edge := range edges {
		before, from := Bisect(math.Inf(-1), math.Inf(1), func(x float64) bool { return x >= edge })
		if from != edge || before != math.Nextafter(edge, math.Inf(-1)) {
			t.Errorf("got %g and %g around %g", before, from, edge)
		}
	}
	before, _ := Bisect(-2, 3, func(float64) bool { return true })
	_, from := Bisect(-2, 3, func(float64) bool { return false })
	if before != -2 || from != 3 {
		t.Errorf("the search ends at %g and %g, not at its bounds", before, from)
	}
}
