package batch

import (
	"math/bits"
	"slices"

	"parley/internal/numeric/radix"
)

// ColumnIndex is a set of columns, each with its rank in the set. It is a bitmap or, where that would be
// too large, a sorted list.
type ColumnIndex struct {
	words bitmap // nil if it is a list
	count int

	limit   int64    // of the columns
	sorted  []uint32 // distinct
	pending []uint64 // marked since the list was sorted
	starts  []uint32 // by column>>shift: the position in sorted where those columns begin
	shift   int      // reduces a column to its index in starts
}

// A bitmap takes a byte for 4 columns. It is limited to 16 MB, and beyond 1 MB it must be repaid by a mark for each word.
const maxBitmapColumns, smallBitmapColumns = 1 << 26, 1 << 22

// NewColumnIndex returns the empty set, of columns below n.
func NewColumnIndex(n int64) *ColumnIndex { return NewColumnIndexFor(n, n) }

// NewColumnIndexFor is NewColumnIndex for a caller that will mark about so many columns, counting repeated ones.
func NewColumnIndexFor(n, marks int64) *ColumnIndex {
	if n > maxBitmapColumns || n > max(smallBitmapColumns, 64*marks) {
		return &ColumnIndex{limit: n}
	}
	return &ColumnIndex{words: make(bitmap, (n+63)/64)}
}

// Mark adds columns, ignoring those out of range.
func (p *ColumnIndex) Mark(columns []uint32) {
	if p.words != nil {
		p.words.mark(columns)
		return
	}
	for _, c := range columns {
		if int64(c) < p.limit {
			p.pending = append(p.pending, uint64(c))
		}
	}
	if len(p.pending) > max(1<<16, len(p.sorted)/4) {
		p.sortPending()
	}
}

func (p *ColumnIndex) sortPending() {
	if len(p.pending) > 0 {
		new(radix.Sorter).Sort(p.pending, 0, bits.Len64(uint64(p.limit-1)))
		p.sorted, p.pending = union(p.sorted, slices.Compact(p.pending)), p.pending[:0]
	}
}

// union merges two ascending lists of distinct columns into a new one.
func union(a []uint32, b []uint64) []uint32 {
	both := make([]uint32, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		x, y := a[0], uint32(b[0])
		both = append(both, min(x, y))
		if x <= y {
			a = a[1:]
		}
		if y <= x {
			b = b[1:]
		}
	}
	for _, c := range b {
		both = append(both, uint32(c))
	}
	return append(both, a...)
}

// Number computes the ranks, and returns the columns in ascending order.
func (p *ColumnIndex) Number() []uint32 {
	if p.words == nil {
		return p.numberList()
	}
	p.count = 0
	for i := range p.words {
		p.count += bits.OnesCount64(p.words[i].present)
	}
	columns := make([]uint32, p.count+listRoom)
	return columns[:p.words.list(columns)]
}

func (p *ColumnIndex) numberList() []uint32 {
	p.sortPending()
	p.count, p.pending = len(p.sorted), nil
	p.shift = max(0, bits.Len64(uint64(p.limit))-bits.Len(uint(p.count/4)))
	p.starts = make([]uint32, p.limit>>p.shift+2)
	for _, c := range p.sorted {
		p.starts[uint64(c)>>p.shift+1]++
	}
	for i := range p.starts[1:] {
		p.starts[i+1] += p.starts[i]
	}
	return append([]uint32{}, p.sorted...)
}

// Of appends the ranks of columns in the set. Columns out of range get the rank after the last.
func (p *ColumnIndex) Of(dst, columns []uint32) []uint32 {
	n := len(dst)
	dst = slices.Grow(dst, len(columns))[:n+len(columns)]
	if p.words != nil {
		p.words.rank(dst[n:], columns, uint32(p.count))
		return dst
	}
	for i, c := range columns {
		bucket := min(int64(c), p.limit) >> p.shift
		lo := p.starts[bucket]
		at, _ := slices.BinarySearch(p.sorted[lo:p.starts[bucket+1]], c)
		dst[n+i] = lo + uint32(at)
	}
	return dst
}

// bitmap is a set of columns with rank queries: a column's rank is the number of members below it.
type bitmap []bitmapWord

// bitmapWord covers 64 columns: which of them are present, and how many are present before them.
type bitmapWord struct {
	present uint64
	before  uint32
}

// mark adds columns; those that are beyond the bitmap are left out.
func (m bitmap) mark(columns []uint32) {
	for _, c := range columns[m.simdMark(columns):] {
		if w := int(c >> 6); w < len(m) {
			m[w].present |= 1 << (c & 63)
		}
	}
}

// listRoom is how many elements list may write past its result.
const listRoom = 2

// list computes the ranks, writes the columns to dst in ascending order, and returns their number.
func (m bitmap) list(dst []uint32) (n int) {
	if n, taken := m.simdList(dst); taken {
		return n
	}
	for i := range m {
		rest, first := m[i].present, uint32(i<<6)
		m[i].before = uint32(n)
		// Few words have more than two columns, so always writing two avoids branch mispredictions. The excess is overwritten.
		two := dst[n : n+listRoom]
		n += bits.OnesCount64(rest)
		two[0] = first + uint32(bits.TrailingZeros64(rest))
		rest &= rest - 1
		two[1] = first + uint32(bits.TrailingZeros64(rest))
		for at := n - bits.OnesCount64(rest&(rest-1)); at < n; at++ {
			rest &= rest - 1
			dst[at] = first + uint32(bits.TrailingZeros64(rest))
		}
	}
	return n
}

// rank sets dst, which may be columns, to their ranks. Columns outside the bitmap get the value beyond.
func (m bitmap) rank(dst, columns []uint32, beyond uint32) {
	dst = dst[:len(columns)]
	for j := m.simdRank(dst, columns); j < len(columns); j++ {
		c, place := columns[j], beyond
		if at := int(c >> 6); at < len(m) {
			w := &m[at]
			place = w.before + uint32(bits.OnesCount64(w.present&(1<<(c&63)-1)))
		}
		dst[j] = place
	}
}
