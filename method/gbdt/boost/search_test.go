package boost

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"testing"
)

// exhaustiveGain returns the best gain of all allowed sets of bins. bin returns that of a row.
func exhaustiveGain(d digit, rows []derivatives, bin func(row int) int, l limits) (best float64) {
	for set := uint(1); set < 1<<d.bins; set++ {
		own := set
		if d.hasDefault {
			own &^= 1 << (d.bins - 1)
		}
		if d.ordered && (own == 0 || own&(own+1) != 0) || !d.ordered && (own != set || bits.OnesCount(set) > 1) {
			continue
		}
		var g, h [2]float64 // right and left
		var n [2]int64
		for i, row := range rows {
			side := set >> bin(i) & 1
			g[side], h[side], n[side] = g[side]+float64(row.gradient), h[side]+float64(row.hessian), n[side]+1
		}
		right, left := -g[0]/(h[0]+l.L2), -g[1]/(h[1]+l.L2)
		if min(n[0], n[1]) >= l.MinRows && float64(d.monotone)*(right-left) >= 0 {
			best = max(best, -g[0]*right-g[1]*left-(g[0]+g[1])*(g[0]+g[1])/(h[0]+h[1]+l.L2))
		}
	}
	return best
}

// The three features share a column: a monotone number, one with missing values, and a categorical one.
func TestSearchFindsTheBestSplit(t *testing.T) {
	features := []binning{{Edges: make([]float32, 6), Monotone: -1}, {Edges: make([]float32, 4)}, {Categories: make([]uint32, 4)}}
	features[0].Numeric, features[0].End, features[1].Numeric, features[1].End = true, 1, true, 2
	l, r := newLayout(features, byteBins), rand.New(rand.NewPCG(1, 2))
	for range 200 {
		rows := generate(100, func() derivatives { return derivatives{float32(r.NormFloat64()), r.Float32()} })
		codes := generate(len(rows), func() uint64 { return r.Uint64N(uint64(l.size())) })
		f, fixed := quantized(rows)
		histogram := make([]sums, l.size())
		accumulate(histogram, []int{0}, codes, fixed)
		s := searcher{limits: limits{L2: 1, MinRows: 15}, scale: f, leaf: leaf{lo: -100, hi: 100}}
		got, want := s.search(l.columns, histogram, featureSample{cutoff: math.MaxUint64}), 0.0
		for _, d := range l.columns[0].digits {
			want = max(want, exhaustiveGain(d, rows, func(row int) int { return int(codes[row]) / d.stride % d.bins }, s.limits))
		}
		var routed [2]sums
		_, goesLeft := l.route(nil, &got.split)
		for i, code := range codes {
			routed[1-goesLeft[code]] = routed[1-goesLeft[code]].plus(fixed[i])
		}
		if !near(got.gain, want, 1e-9) || want > 0 && routed != got.sides {
			t.Fatalf("the split is %+v with the rows %v, want the gain %v", got, routed, want)
		}
	}
}

// A side without curvature would get a value of any size.
func TestSidesNeedAHessian(t *testing.T) {
	for _, hessians := range [][2]float32{{1e-4, 1}, {1, 1e-4}, {1e-2, 1}} {
		f, bins := quantized([]derivatives{{1, hessians[0]}, {-1, hessians[1]}})
		s := searcher{limits: limits{MinHessian: 1e-3, MinRows: 1}, scale: f, leaf: leaf{lo: -9, hi: 9}, total: bins[0].plus(bins[1])}
		if got := s.searchOrdered(bins, sums{}) > 0; got != (hessians[0] == 1e-2) {
			t.Errorf("rows with the Hessians %v are split: %t", hessians, got)
		}
	}
}

func TestStopper(t *testing.T) {
	auto := stopRule{Patience: 2, Tolerance: 0.01, Significant: 0.1}
	for name, c := range map[string]struct {
		rule   stopRule
		scores []float64 // of which the last ends the training
		kept   int
	}{
		"overfitting":    {auto, []float64{10, 8, 8.1, 7, 7.5, 8}, 3},
		"small gains":    {auto, []float64{10, 8, 7.99, 7.98}, 3},
		"noise":          {auto, []float64{10, 9.5, 9.6, 9.7}, 0},
		"solved":         {stopRule{Patience: 2, Tolerance: 0.01, RowShare: 0.1}, []float64{10, 0.1, 0.05, 0.04, 0.035}, 4},
		"min_delta":      {stopRule{Patience: 2, MinDelta: 0.5}, []float64{10, 9, 8, 7.7, 7.6}, 2},
		"explicit rules": {stopRule{Patience: 2}, []float64{10, 11, 12, 13}, 1},
	} {
		s := stopper{stopRule: c.rule}
		for i, score := range c.scores {
			if s.record(score) != (i == len(c.scores)-1) {
				t.Errorf("%s: the wrong decision after %d iterations", name, i)
			}
		}
		if s.result() != c.kept {
			t.Errorf("%s: keeps %d iterations, want %d", name, s.result(), c.kept)
		}
	}
}

// A gradient that rises evenly has its best threshold in the middle. Random splits must scatter around that, skip the
// feature in a third of the nodes, and report the true sides of the threshold that they take.
func TestRandomSplits(t *testing.T) {
	const bins, nodes = 100, 600
	feature, next := binning{Edges: make([]float32, bins-1)}, float32(-bins/2)
	feature.Numeric, feature.End = true, 1
	l := newLayout([]binning{feature}, byteBins)
	f, histogram := quantized(generate(bins, func() derivatives { next++; return derivatives{next, 1} }))
	thresholds := map[uint16]int{}
	for node := range nodes {
		s := searcher{random: true, limits: limits{MinRows: 1}, scale: f, leaf: leaf{node: node, lo: -100, hi: 100}}
		got := s.search(l.columns, histogram, featureSample{cutoff: math.MaxUint64})
		if thresholds[got.below]++; f.rows(got.sides[0]) != int64(got.below) {
			t.Fatalf("the split is %+v", got)
		}
	}
	if skipped := thresholds[0]; skipped < nodes/4 || skipped > nodes/2 || len(thresholds) < bins/3 {
		t.Errorf("the nodes by threshold are %v", thresholds)
	}
}
