package boost

import "parley/internal/linalg"

// searchOrdered finds the best threshold of an ordered feature, given the sums that are on the left in any case. It
// returns the number of leading bins that go left, or 0 if no threshold improves s.score.
func (s *searcher) searchOrdered(bins []sums, left sums) uint16 {
	test := gainTest{g: s.gradient(s.total), h: s.hessian(s.total) + s.l2 + s.l2, gradientUnit: s.gradientUnit,
		hessianUnit: s.hessianUnit, l2: s.l2, score: s.score, rounder: rounder, mask: 1<<(s.shift&63) - 1}
	if s.random {
		return s.searchRandom(bins, left, &test)
	}
	const vector = 4 // the bins that simdSkip tests together
	below := 0
	for i := 0; i < len(bins); {
		i += simdSkip(bins[i:], &left, &test)
		for end := min(len(bins), i+vector); i < end; i++ {
			// The test for an empty bin comes second, since that branch is often mispredicted in small nodes.
			if left = left.plus(bins[i]); test.passes(left) && bins[i].packed != 0 && s.improves(left, s.MinRows) {
				below, test.score = i+1, s.score
			}
		}
	}
	// If empty bins follow the threshold, it moves to the middle of that gap, as a compromise for new rows.
	next := below
	for below > 0 && next < len(bins) && bins[next].packed == 0 {
		next++
	}
	if next == len(bins) { // all regular bins go left, so the split separates only the default bin
		return uint16(next)
	}
	return uint16((below + next) / 2)
}

// gainTest rejects most thresholds without a division. A kernel reads its fields, in this order.
type gainTest struct {
	g, h                      float64 // the sums of the node, with the L2 penalties of both children
	gradientUnit, hessianUnit float64
	l2, score, rounder        float64
	mask                      uint64 // selects the Hessian in sums.packed
}

// passes tests gl²/hl + gr²/hr > score, with the denominators multiplied out. Clamping a leaf's value only lowers its
// gain, so a split that fails cannot be the best.
func (t *gainTest) passes(left sums) bool {
	gl := float64(float64(left.gradient) * t.gradientUnit)
	hl := float64(float64(int64(left.packed&t.mask))*t.hessianUnit) + t.l2
	gr, hr := t.g-gl, t.h-hl
	return float64(gl*gl*hr)+float64(gr*gr*hl) > t.score*hl*hr
}

// randomThresholds is the number of thresholds of a feature that a node tries with random splits. Successive trees then
// split at different places, and their sum is smoother (Geurts, Ernst and Wehenkel, "Extremely randomized trees",
// 2006).
const randomThresholds = 4

// searchRandom is searchOrdered with random splits. It divides the thresholds between the node's lowest and highest
// value into equal strata, and tries a random one of each. It also tries to separate the default bin.
func (s *searcher) searchRandom(bins []sums, left sums, test *gainTest) (below uint16) {
	first, last := 0, len(bins)-1
	for first < last && bins[first].packed == 0 {
		first++
	}
	for first < last && bins[last].packed == 0 {
		last--
	}
	next, random := first, linalg.Mix(s.seed)
	for stratum := range randomThresholds {
		lo, hi := (last-first)*stratum/randomThresholds, (last-first)*(stratum+1)/randomThresholds
		if lo >= hi {
			continue
		}
		end := first + lo + int(uint16(random>>(16*stratum)))*(hi-lo)>>16 + 1
		left, next = left.plus(totalOf(bins[next:end])), end
		if test.passes(left) && s.improves(left, s.MinRows) {
			below = uint16(end)
		}
	}
	if s.improves(left.plus(totalOf(bins[next:last+1])), s.MinRows) {
		return uint16(len(bins))
	}
	return below
}

// totalOf returns the sum of some bins. The loop is unrolled, since its own overhead would be half of the work.
func totalOf(bins []sums) (total sums) {
	for ; len(bins) > 4; bins = bins[4:] {
		total = total.plus(bins[0]).plus(bins[1]).plus(bins[2]).plus(bins[3])
	}
	for _, bin := range bins {
		total = total.plus(bin)
	}
	return total
}
