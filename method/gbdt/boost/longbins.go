package boost

import (
	"math"
	"math/bits"
	"slices"
)

// The row count and the Hessians of a bin share a word, in which twice as many rows leave a row's Hessian two bits less.
// Large jobs therefore push and store long bins, which have a word for each. The loops over rows and over splits stay
// those of short bins: a trainer empties its short bins before their counts overflow, and a range rounds the long bins
// of a node to short ones of that node's own scale.

// longBin has the exact sums over some rows, in the units of a long scale.
type longBin struct{ gradient, hessian, rows int64 }

func (b longBin) plus(o longBin) longBin {
	return longBin{b.gradient + o.gradient, b.hessian + o.hessian, b.rows + o.rows}
}

// longRows is the number of rows from which short bins would have fewer than 16 bits for the mean Hessian.
const longRows = 1 << 23

// newLongScale is newScale for long bins. The mean Hessian has at least 19 bits, like the mean gradient.
func newLongScale(rows int64, gradients, hessians float64) scale {
	const rowBits = 21 // more would make trainers empty their short bins more often
	f, hessianBits := newScale(rows, gradients, hessians), min(valueBits, bits.Len64(uint64(rows))+rowBits)
	f.hessianUnit, f.shift, f.long = math.Ldexp(hessians+tiny, -hessianBits), uint64(hessianBits+1), true
	return f
}

// capacity returns the number of rows that a short bin can count.
func (f *scale) capacity() int { return 1<<(64-f.shift) - 1 }

// empty adds short bins to long ones, and clears them.
func (f *scale) empty(dst []longBin, src []sums) {
	for i, s := range src {
		dst[i] = dst[i].plus(longBin{s.gradient, int64(s.packed & (1<<f.shift - 1)), f.rows(s)})
	}
	clear(src)
}

// searchLong is search for long bins in the scale of a tree. The sums of the sides are not those of the rounded bins,
// so the value of a small leaf is accurate beside a sibling of any size.
func (s *searcher) searchLong(columns []column, histogram []longBin, sample featureSample) candidate {
	best := s.search(columns, s.shorten(columns, histogram), sample)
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

// shorten rounds the histogram of a node, and changes the searcher's scale to that of the result. It rounds running sums,
// so that all columns have the same total, and the gain of a split does not depend on which range has which columns.
func (s *searcher) shorten(columns []column, histogram []longBin) []sums {
	var total longBin
	for _, bin := range histogram[:columns[0].size()] {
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

// side returns the form that a candidate has: the rows in the high half of a word, and the Hessians as a float32 below.
func (b longBin) side() sums {
	return sums{b.gradient, uint64(b.rows)<<32 | uint64(math.Float32bits(float32(b.hessian)))}
}

// ofSide decodes a side of a candidate.
func (f *scale) ofSide(s sums) (gradient, hessian float64, rows int64) {
	if !f.long {
		return f.gradient(s), f.hessian(s), f.rows(s)
	}
	return f.gradient(s), float64(float64(math.Float32frombits(uint32(s.packed))) * f.hessianUnit), int64(s.packed >> 32)
}

// binWords returns the size of a bin in words.
func binWords(long bool) int {
	if long {
		return 3
	}
	return 2
}
