package stats

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestQuantilesOfManyValuesAreNearlyExact(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 9))
	var q, a, b QuantileSketch
	var values []float64
	for i := range 3 * maxExact {
		x := math.Exp(3 * r.NormFloat64())
		values = append(values, x)
		q.Add(x, 1)
		if i%3 == 0 {
			a.Add(x, 1)
		} else {
			b.Add(x, 1)
		}
	}
	if q.dropped == 0 {
		t.Fatal("not on the grid")
	}
	slices.Sort(values)
	edges := q.Edges(100)
	for i, edge := range edges {
		exact := percentile(func(rank int64) float64 { return values[rank] }, int64(len(values)), i, 100)
		if math.Abs(edge/exact-1) > 0x1p-13 {
			t.Errorf("percentile %d is %v, exact %v", i, edge, exact)
		}
	}
	a.Merge(&b)
	if !slices.Equal(a.Edges(100), edges) {
		t.Error("merged quantiles are others")
	}
}

func TestQuantilesStayExactUpToTheLimit(t *testing.T) {
	var q QuantileSketch
	for i := range maxExact {
		q.Add(float64(i), 2)
	}
	if q.Add(0, 1); q.dropped > 0 {
		t.Error("coarse within the limit")
	}
	if q.Add(-1, 1); q.dropped == 0 {
		t.Error("exact beyond the limit")
	}
}

func TestEdges(t *testing.T) {
	tests := []struct {
		name   string
		values []float64
		bins   int
		want   []float64
	}{
		{"one value", []float64{3, 3, 3}, 4, []float64{3}},
		{"halves", []float64{0, 1, 2, 3}, 2, []float64{0, 1.5, 3}},
		{"repeated edges are one", []float64{0, 0, 0, 0, 1}, 4, []float64{0, 1}},
		{"edges too close", []float64{0, 1e-9, 1}, 2, []float64{0, 1}},
		{"minus zero", []float64{math.Copysign(0, -1), 0, 1}, 2, []float64{0, 1}},
	}
	for _, test := range tests {
		var q QuantileSketch
		for _, x := range test.values {
			q.Add(x, 1)
		}
		if got := q.Edges(test.bins); !slices.Equal(got, test.want) {
			t.Errorf("%s: %v, want %v", test.name, got, test.want)
		}
	}
}

func TestQuantilesAroundAnOffset(t *testing.T) {
	const n = maxExact + 9000
	whole, parts := QuantileSketch{Relative: true}, [2]QuantileSketch{{Relative: true}, {Relative: true}}
	for i := range n {
		x := 1e9 + 10*float64(i)/n
		whole.Add(x, 1)
		parts[min(1, i/100)].Add(x, 1)
	}
	parts[0].Merge(&parts[1])
	got := whole.Edges(2)
	if !cmp.Equal(got, []float64{1e9, 1e9 + 5, 1e9 + 10}, cmpopts.EquateApprox(0, 0.01)) || !slices.Equal(got, parts[0].Edges(2)) {
		t.Errorf("edges are %v, and of merged parts %v", got, parts[0].Edges(2))
	}
}
