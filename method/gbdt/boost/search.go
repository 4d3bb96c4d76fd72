package boost

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/radix"
	"parley/internal/numeric/stats"
)

// limits are the regularization settings of the split search. L2, MinHessian and Smoothing are in the unit of the rows'
// weighted Hessians.
type limits struct {
	L2, MinHessian float64
	MinRows        int64
	// These apply to splits on sets of categories. A category needs CategoryRows rows in the node to join the set, and
	// each side needs GroupRows rows. Smoothing shrinks the mean gradients by which categories are sorted, and is added
	// to L2 for such splits, which overfit easily.
	CategoryRows, GroupRows int64
	Smoothing               float64
}

func (l *limits) code(c *stats.Codec) {
	codeFloats(c, &l.L2, &l.MinHessian, &l.Smoothing)
	stats.CodeInts(c, &l.MinRows, &l.CategoryRows, &l.GroupRows)
}

// featureSample is the random subset of features that a tree may split on: those whose hash is at most cutoff.
type featureSample struct{ seed, cutoff uint64 }

func (s featureSample) hash(feature int) uint64 { return linalg.Mix(s.seed + uint64(feature)) }

// includes reports whether the sample has one of a column's features. Trainers push only the bins of such columns.
func (s featureSample) includes(c column) bool {
	return slices.ContainsFunc(c.digits, func(d digit) bool { return s.hash(d.feature) <= s.cutoff })
}

// firstOf returns the bins of the first column that the sample includes, or none. They add up to the node's total.
func firstOf[Bin any](histogram []Bin, columns []column, sample featureSample) []Bin {
	for _, c := range columns {
		if sample.includes(c) {
			return histogram[:c.size()]
		}
		histogram = histogram[c.size():]
	}
	return nil
}

// fit returns the best value for a leaf with the sums s, and its gain. See step.
func (l *leaf) fit(f *scale, s sums, l2 float64) (value, gain float64) {
	return l.step(f.gradient(s), f.hessian(s)+l2)
}

// step minimizes the second-order approximation of the loss, g·value + h·value²/2, within the leaf's bounds. g is the
// sum of the gradients, and h that of the Hessians plus the L2 penalty. The gain is twice the decrease, which is the
// usual g²/h unless the value was clamped.
func (l *leaf) step(g, h float64) (value, gain float64) {
	value = -g / h
	if value < l.lo {
		value = l.lo
	} else if value > l.hi {
		value = l.hi
	}
	return value, float64(-value * (g + g + float64(h*value)))
}

// searcher finds the best split of a leaf.
type searcher struct {
	limits
	scale
	leaf
	total  sums
	random bool // model.random_splits

	// The next five fields describe the search of the current feature.
	seed     uint64 // of the random splits
	monotone int
	l2       float64
	score    float64 // the best sum of the two children's gains so far, which a split must exceed
	left     sums    // the sums of the left child of that best split

	marginal [byteBins]sums
	keys     []uint64
	sorter   radix.Sorter
	short    []sums // the buffer for the result of shorten
}

const (
	// A split must beat the unsplit node's gain by the fraction negligibleGain, as less may be rounding error.
	negligibleGain = 1e-9
	// A feature with up to fewCategories categories is split one against the rest. With more, a split separates a set
	// of at most maxSetSize. The values equal LightGBM's max_cat_to_onehot and max_cat_threshold.
	fewCategories, maxSetSize = 4, 32
)

// search returns the best split in the histograms of some columns.
func (s *searcher) search(columns []column, histogram []sums, sample featureSample) (best candidate) {
	s.total = totalOf(firstOf(histogram, columns, sample))
	if s.rows(s.total) < 2*s.MinRows {
		return best
	}
	_, own := s.fit(&s.scale, s.total, s.L2)
	least := own + float64(negligibleGain*max(own, -own))
	for _, c := range columns {
		for _, d := range c.digits {
			hash := sample.hash(d.feature)
			s.seed = linalg.Mix(hash + uint64(s.node))
			if hash > sample.cutoff || s.random && !s.draws(d) {
				continue
			}
			// Most features are far from the best one, and so need no exact gain. The wide margin keeps rounding from
			// making the result depend on which features a range has.
			floor := max(least, own+best.gain/2)
			s.monotone, s.l2, s.score = d.monotone, s.L2, floor
			found := s.searchFeature(d, s.binsOf(d, histogram[:c.size()]))
			if s.score <= floor {
				continue
			}
			x := candidate{split: found}
			x.feature, x.gain, x.sides = int32(d.feature), s.score-own, [2]sums{s.left, s.total.minus(s.left)}
			if x.beats(&best) {
				best = x
			}
		}
		histogram = histogram[c.size():]
	}
	return best
}

// draws reports whether a node with random splits tries a feature. It tries 2 of 3, but only 1 in 12 of those with many
// categories: among their many sets, some always fit the noise better than other features fit the signal.
func (s *searcher) draws(d digit) bool {
	if !d.ordered && d.bins > maxSetSize {
		return s.seed%12 == 0
	}
	return s.seed%3 != 0
}

// binsOf returns a feature's histogram, by summing its column's joint histogram over the other features.
func (s *searcher) binsOf(d digit, joint []sums) []sums {
	if d.bins == len(joint) {
		return joint
	}
	bins := s.marginal[:d.bins]
	clear(bins)
	for len(joint) > 0 {
		for i, sum := range bins {
			for _, x := range joint[:d.stride] {
				sum = sum.plus(x)
			}
			bins[i], joint = sum, joint[d.stride:]
		}
	}
	return bins
}

func (s *searcher) searchFeature(d digit, bins []sums) (best split) {
	var rest sums
	if d.hasDefault {
		bins, rest = bins[:len(bins)-1], bins[len(bins)-1]
	}
	if !d.ordered {
		return split{bins: s.searchCategories(bins)}
	}
	// A mostly constant feature usually has that value at one end, and in small nodes too few other rows for a child.
	if len(bins) == 0 || s.rows(s.total)-max(s.rows(bins[0]), s.rows(bins[len(bins)-1])) < s.MinRows {
		return best
	}
	best.below = s.searchOrdered(bins, sums{})
	if rest.packed == 0 { // no row is in the default bin, so rows that fall into it later go to the larger child
		best.defaultLeft = d.hasDefault && 2*s.rows(s.left) > s.rows(s.total)
	} else if below := s.searchOrdered(bins, rest); below > 0 {
		best.below, best.defaultLeft = below, true
	}
	return best
}

// improves reports whether the split with the given left side satisfies the limits and the monotone constraint, and
// beats s.score. If so, it records the split as the feature's best.
func (s *searcher) improves(left sums, minRows int64) bool {
	right := s.total.minus(left)
	if s.rows(left) < minRows || s.rows(right) < minRows || s.hessian(left) < s.MinHessian || s.hessian(right) < s.MinHessian {
		return false
	}
	leftValue, leftGain := s.fit(&s.scale, left, s.l2)
	rightValue, rightGain := s.fit(&s.scale, right, s.l2)
	if leftGain+rightGain <= s.score || float64(s.monotone)*(rightValue-leftValue) < 0 {
		return false
	}
	s.score, s.left = leftGain+rightGain, left
	return true
}

// searchCategories returns the best set of categories to send left, or nil if none improves s.score. With few
// categories it tries each alone. Otherwise it sorts them by mean gradient and tries the prefixes from both ends, since
// the best partition is contiguous in that order (Fisher, "On grouping for maximum homogeneity", 1958).
func (s *searcher) searchCategories(bins []sums) (set []uint16) {
	if len(bins) <= fewCategories {
		for i, bin := range bins {
			if s.improves(bin, s.MinRows) {
				set = append(set[:0], uint16(i))
			}
		}
		return set
	}
	s.keys = s.keys[:0]
	for i, bin := range bins {
		if s.rows(bin) >= s.CategoryRows {
			mean := float32(s.gradient(bin) / (s.hessian(bin) + s.Smoothing))
			s.keys = append(s.keys, uint64(sortKey(mean))<<16|uint64(i))
		}
	}
	s.sorter.Sort(s.keys, 16, 32)
	s.l2 += s.Smoothing
	for range 2 {
		if n := s.searchPrefix(bins, s.keys[:min(maxSetSize, (len(s.keys)+1)/2)]); n > 0 {
			set = buffer.Map(s.keys[:n], func(key uint64) uint16 { return uint16(key) })
		}
		slices.Reverse(s.keys)
	}
	return set
}

// searchPrefix returns the length of the prefix of keys that is best sent left, or 0 if none improves s.score. The low
// 16 bits of a key are a bin's index.
func (s *searcher) searchPrefix(bins []sums, keys []uint64) (n int) {
	var left sums
	for i, key := range keys {
		left = left.plus(bins[uint16(key)])
		if s.improves(left, max(s.MinRows, s.GroupRows)) {
			n = i + 1
		}
	}
	return n
}
