package boost

import (
	"math"
	"math/bits"
	"slices"
)

// In a short bin (sums), the row count and the Hessians share a word. Doubling the rows costs each row's Hessian two
// bits of precision: one goes to the count, and one to the larger sum. Large jobs therefore push and store long bins,
// which have a word for each.
//
// The inner loops still work on short bins. A trainer empties its short bins into long ones before their counts
// overflow, and a range rounds a node's long bins to short ones, in a scale chosen for that node, to search them.

// longBin is a histogram bin with a full word for each sum. Its units are those of newLongScale.
type longBin struct{ gradient, hessian, rows int64 }

func (b longBin) plus(o longBin) longBin {
	return longBin{b.gradient + o.gradient, b.hessian + o.hessian, b.rows + o.rows}
}

// longRows is the number of training rows from which a job uses long bins. Short bins would then leave an average row's
// Hessian fewer than 16 bits.
const longRows = 1 << 23

// newLongScale is like newScale, but for long bins. Even with maxRows rows, an average row's Hessian keeps 18 bits
// (valueBits - 32), as does its gradient.
func newLongScale(rows int64, gradients, hessians float64) scale {
	// rowBits is the precision of an average row's Hessian. More bits would leave fewer for the count, so that trainers
	// would have to empty their short bins more often.
	const rowBits = 21
	f, hessianBits := newScale(rows, gradients, hessians), min(valueBits, bits.Len64(uint64(rows))+rowBits)
	f.hessianUnit, f.shift, f.long = math.Ldexp(hessians+tiny, -hessianBits), uint64(hessianBits+1), true
	return f
}

// capacity returns the number of rows that a short bin can count.
func (f *scale) capacity() int { return 1<<(64-f.shift) - 1 }

// empty adds short bins to long ones, and clears them.
func (f *scale) empty(dst []longBin, src []sums) {
	for i, s := range src {
		dst[i] = dst[i].plus(f.lengthen(s))
	}
	clear(src)
}

// lengthen converts a short bin to a long one.
func (f *scale) lengthen(s sums) longBin {
	return longBin{s.gradient, int64(s.packed & (1<<f.shift - 1)), f.rows(s)}
}

// searchLong is like search, but for long bins. It finds the split in rounded short bins, and then sums its two sides
// from the exact long bins, so that a small leaf's value is accurate however large its sibling is.
func (s *searcher) searchLong(columns []column, histogram []longBin, sample featureSample) candidate {
	best := s.search(columns, s.shorten(columns, histogram, sample), sample)
	for _, c := range columns {
		i := slices.IndexFunc(c.digits, func(d digit) bool { return d.feature == int(best.feature) })
		if i >= 0 && best.gain > 0 {
			var sides [2]longBin
			for code, left := range c.digits[i].route(nil, c.size(), &best.split) {
				sides[1-left] = sides[1-left].plus(histogram[code])
			}
			best.sides = [2]sums{sides[0].side(), sides[1].side()}
		}
		histogram = histogram[c.size():]
	}
	return best
}

// shorten rounds a node's long bins to short ones, and sets the searcher's scale to theirs. It rounds cumulative sums
// instead of single bins, so that all columns keep the same total, and the gain of a split does not depend on how the
// columns are divided among ranges.
func (s *searcher) shorten(columns []column, histogram []longBin, sample featureSample) []sums {
	var total longBin
	for _, bin := range firstOf(histogram, columns, sample) {
		total = total.plus(bin)
	}
	shift := 64 - bits.Len64(uint64(max(1, total.rows)))
	dropped := max(0, bits.Len64(uint64(total.hessian))-shift)
	s.scale = scale{gradientUnit: s.gradientUnit, hessianUnit: math.Ldexp(s.hessianUnit, dropped), shift: uint64(shift)}
	s.short = s.short[:0]
	for _, c := range columns {
		var before int64
		for _, bin := range histogram[len(s.short):][:c.size()] {
			hessian := (before+bin.hessian)>>dropped - before>>dropped
			s.short = append(s.short, sums{bin.gradient, uint64(bin.rows)<<shift + uint64(hessian)})
			before += bin.hessian
		}
	}
	return s.short
}

// side packs a long bin into an element of candidate.sides, with the row count in the high half of packed, and the sum
// of the Hessians as a float32 in the low half.
func (b longBin) side() sums {
	return sums{b.gradient, uint64(b.rows)<<32 | uint64(math.Float32bits(float32(b.hessian)))}
}

// ofSide decodes an element of candidate.sides.
func (f *scale) ofSide(s sums) (gradient, hessian float64, rows int64) {
	if !f.long {
		return f.gradient(s), f.hessian(s), f.rows(s)
	}
	return f.gradient(s), float64(float64(math.Float32frombits(uint32(s.packed))) * f.hessianUnit), int64(s.packed >> 32)
}

// binWords returns the size of a histogram bin in 64-bit words.
func binWords(long bool) int {
	if long {
		return 3
	}
	return 2
}
