package boost

import (
	"cmp"
	"slices"
	"sort"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
)

// column is the unit in which blocks store features, with one integer code per row. It has a single feature, or several
// with few bins, whose bin numbers are the digits of a mixed-radix code. One addition to the column's joint histogram
// then serves all of its features.
type column struct {
	digits []digit
}

// digit describes one feature as a digit of its column's code.
type digit struct {
	feature, bins       int
	stride              int // the digit's place value: the product of the bin counts of the earlier digits
	monotone            int
	ordered, hasDefault bool
}

// size returns the number of distinct codes, which is the number of bins in the column's histogram.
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
	codec.Require(len(c.digits) == 1 || len(c.digits) > 1 && stride <= byteBins)
}

// rangeColumns are the columns that a parameter range owns. Every task names them, so their encoding is kept.
type rangeColumns struct {
	list    []column
	bins    int
	encoded []byte
	numbers []int // of the columns in the layout; only trainers know them
}

func newRangeColumns(list []column) rangeColumns {
	r := rangeColumns{list: list, bins: offsetsOf(list)[len(list)]}
	r.encoded = encode(r.code)
	return r
}

// code leaves r as it is if it decodes the same columns.
func (r *rangeColumns) code(c *stats.Codec) {
	if c.Reuse(r.encoded) {
		return
	}
	if c.Decoding() {
		*r = rangeColumns{}
	}
	stats.CodeList(c, &r.list, func(x *column) { x.code(c) })
	if c.Decoding() && !c.Failed() {
		*r = newRangeColumns(r.list)
	}
}

// layout assigns the features to columns. It affects speed and memory, but not the model.
type layout struct {
	columns []column
	narrow  int     // the number of one-byte columns, which come before the two-byte columns
	offsets []int   // where each column starts in a node's histogram, followed by the total size
	places  []place // the column and digit of each feature
	rowFormat
}

type place struct {
	column int
	digit
}

// newLayout packs features into columns. Features share a column only if the product of their bin counts is at most
// codes.
func newLayout(features []binning, codes int) *layout {
	digits := make([]digit, len(features))
	for i, f := range features {
		digits[i] = digit{feature: i, bins: f.bins(), stride: 1, monotone: f.Monotone, ordered: f.Numeric || f.Ordered, hasDefault: f.hasDefault()}
	}
	slices.SortStableFunc(digits, func(a, b digit) int { return cmp.Compare(a.bins, b.bins) })
	l := &layout{places: make([]place, len(features))}
	// Start a column with the feature that has the most bins, and fill it with those that have the fewest.
	for len(digits) > 0 {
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
	l.arrange(nil)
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

// columnsOfRanges shares the columns among parameter ranges, so that each gets about equally many bins. dealt is
// setup.Dealt.
//
// The bytes of a packed histogram follow its bins that have rows. Few bins of a rare category have any, and nearly all
// of a number or a statistic. The columns are ordered by size, which keeps each sort together, so dealing them out gives
// all ranges a similar mix.
func (l *layout) columnsOfRanges(ranges int, dealt bool) (all []rangeColumns) {
	owners := dealLargestFirst(buffer.Map(l.columns, column.size), ranges)
	for c := 0; c < len(owners) && !dealt; c++ {
		owners[c] = sort.Search(ranges-1, func(i int) bool { return l.offsets[c] < l.size()*(i+1)/ranges })
	}
	for i := range ranges {
		numbers := slices.DeleteFunc(buffer.Sequence[int](len(owners)), func(c int) bool { return owners[c] != i })
		all = append(all, newRangeColumns(buffer.Map(numbers, func(c int) column { return l.columns[c] })))
		all[i].numbers = numbers
	}
	return all
}

// dealLargestFirst returns the owner of each of some sizes. The largest one that is left goes to the owner with the least.
func dealLargestFirst(sizes []int, owners int) []int {
	order, loads, dealt := buffer.Sequence[int](len(sizes)), make([]int, owners), make([]int, len(sizes))
	slices.SortStableFunc(order, func(a, b int) int { return sizes[b] - sizes[a] })
	for _, i := range order {
		dealt[i] = slices.Index(loads, slices.Min(loads))
		loads[dealt[i]] += sizes[i]
	}
	return dealt
}

// route returns the column that a split tests, and appends the split's lookup table to dst. The table has one entry per
// code: 1 if the code goes left, and 0 if it goes right.
func (l *layout) route(dst []uint32, s *split) (column int, goesLeft []uint32) {
	p := l.places[s.feature]
	return p.column, p.route(dst, l.columns[p.column].size(), s)
}

// route appends to dst the lookup table of a split on this feature, whose column has size codes. See layout.route.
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
	// The higher digits do not affect the split, so the pattern repeats for each of their values.
	for at := d.stride * d.bins; at < size; {
		at += copy(table[at:], table[:at])
	}
	return dst
}
