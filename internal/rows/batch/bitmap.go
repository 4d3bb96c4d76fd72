package batch

import "math/bits"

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
