package boost

import (
	"cmp"
	"slices"

	"parley/internal/stats"
)

// column is what a block stores one code of for each row: a feature, or several with few bins. Their bins are the digits
// of the code, so one addition to the joint histogram serves all of them.
type column struct {
	digits []digit
}

// digit is a feature in its column.
type digit struct {
	feature, bins       int
	stride              int // the product of the bins of the earlier digits
	monotone            int
	ordered, hasDefault bool
}

// size returns the number of codes.
func (c column) size() int {
	last := c.digits[len(c.digits)-1]
	return last.stride * last.bins
}

func (c *column) code(codec *stats.Codec) {
	stride := 1
	stats.CodeList(codec, &c.digits, func(d *digit) {
		stats.CodeInts(codec, &d.feature, &d.bins, &d.stride, &d.monotone)
		codeFlags(codec, &d.ordered, &d.hasDefault)
		codec.Require(d.stride == stride && d.bins > 0 && d.bins <= maxBins/max(1, stride))
		stride *= d.bins
	})
	codec.Require(len(c.digits) > 0)
}

// layout arranges the features in columns. It does not affect the model.
type layout struct {
	columns []column
	narrow  int     // the number of columns of one byte, which come first
	offsets []int   // of each column in a histogram, and then its size
	places  []place // by feature
}

type place struct {
	column int
	digit
}

// newLayout joins features while their column has at most so many codes.
func newLayout(features []binning, codes int) *layout {
	digits := make([]digit, len(features))
	for i, f := range features {
		digits[i] = digit{feature: i, bins: f.bins(), stride: 1, monotone: f.Monotone, ordered: f.Numeric || f.Ordered, hasDefault: f.hasDefault()}
	}
	slices.SortStableFunc(digits, func(a, b digit) int { return cmp.Compare(a.bins, b.bins) })
	l := &layout{places: make([]place, len(features))}
	for len(digits) > 0 { // the largest feature takes the smallest ones
		c := column{[]digit{digits[len(digits)-1]}}
		for digits = digits[:len(digits)-1]; len(digits) > 0 && c.size()*digits[0].bins <= codes; digits = digits[1:] {
			digits[0].stride = c.size()
			c.digits = append(c.digits, digits[0])
		}
		l.columns = append(l.columns, c)
	}
	slices.Reverse(l.columns)
	l.offsets = offsetsOf(l.columns)
	for i, c := range l.columns {
		for _, d := range c.digits {
			l.places[d.feature] = place{i, d}
		}
		if c.size() <= byteBins {
			l.narrow++
		}
	}
	return l
}

func offsetsOf(columns []column) []int {
	offsets := make([]int, len(columns)+1)
	for i, c := range columns {
		offsets[i+1] = offsets[i] + c.size()
	}
	return offsets
}

// size returns the number of bins in a node's histogram.
func (l *layout) size() int { return l.offsets[len(l.columns)] }

// words returns the number of words that the narrow columns of a row take.
func (l *layout) words() int { return (l.narrow + wordColumns - 1) / wordColumns }

// divide returns the first column of each of so many ranges, and then the number of columns.
func (l *layout) divide(ranges int) []int {
	firsts := make([]int, ranges+1)
	for i := range firsts {
		firsts[i], _ = slices.BinarySearch(l.offsets, l.size()*i/ranges)
	}
	return firsts
}

// route returns the column of a split, and appends a 1 to dst for each of its codes that goes left, and else a 0.
func (l *layout) route(dst []uint32, s *split) (column int, goesLeft []uint32) {
	p := l.places[s.feature]
	return p.column, p.route(dst, l.columns[p.column].size(), s)
}

// route is layout.route for a feature whose column has so many codes.
func (d digit) route(dst []uint32, size int, s *split) []uint32 {
	dst = append(dst, make([]uint32, size)...)
	table := dst[len(dst)-size:]
	mark := func(from, to int) {
		for at := from * d.stride; at < to*d.stride; at++ {
			table[at] = 1
		}
	}
	mark(0, int(s.below))
	for _, bin := range s.bins {
		mark(int(bin), int(bin)+1)
	}
	if s.defaultLeft {
		mark(d.bins-1, d.bins)
	}
	for at := d.stride * d.bins; at < size; {
		at += copy(table[at:], table[:at])
	}
	return dst
}
