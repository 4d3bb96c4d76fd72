package boost

import (
	"math/rand/v2"
	"testing"
)

// randomNode returns the searcher of a node with 60 rows, and their histogram. Its last bin is the default bin.
func randomNode(r *rand.Rand, bins int) (*searcher, []sums) {
	f, rows := quantized(generate(60, func() derivatives { return derivatives{float32(r.NormFloat64()), r.Float32()} }))
	s := &searcher{limits: limits{MinRows: 3}, scale: f, leaf: leaf{lo: -100, hi: 100}, l2: 1, seed: r.Uint64()}
	histogram := make([]sums, bins+1)
	for _, row := range rows {
		bin := r.IntN(bins + 1)
		histogram[bin], s.total = histogram[bin].plus(row), s.total.plus(row)
	}
	return s, histogram
}

func TestThresholdsAgainstTryingEach(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for i := range 2000 {
		bins := []int{i % 7, i % 300}[i/2%2]
		s, histogram := randomNode(r, bins)
		s.random = i%2 == 0
		found := s.searchFeature(digit{ordered: true, hasDefault: true}, histogram)
		score, left := s.score, s.left

		var routed sums
		for bin, x := range histogram {
			if bin < int(found.below) || bin == bins && found.defaultLeft {
				routed = routed.plus(x)
			}
		}
		s.score = 0
		for _, sum := range []sums{{}, histogram[bins]} {
			for _, x := range histogram[:bins] {
				sum = sum.plus(x)
				s.improves(sum, s.MinRows)
			}
		}
		triesAll := !s.random || bins <= 1+randomThresholds
		if score > 0 && routed != left || score > s.score || triesAll && !near(score, s.score, 1e-12) {
			t.Fatalf("%d bins, random %t: %+v has the score %v, and the best is %v", bins, s.random, found, score, s.score)
		}
	}
}
