package feature

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/rows/table"
)

// useSIMD says that the AVX2 kernels are used. Tests change it.
var useSIMD = linalg.Kernels() == "avx2"

// lastWord returns the last offset at which 8 bytes of a column's text can be read.
func lastWord(c *table.Column) uint32 { return uint32(min(len(c.Text)-8, math.MaxUint32)) }

// hashWide does the first rows of hashShortCells with vector instructions, and returns their number.
func (p murmurPrefix) hashWide(dst []uint32, c *table.Column, mask uint32) int {
	n := len(dst) &^ 7
	if !useSIMD || n == 0 || len(c.Text) < 8 {
		return 0
	}
	bits := p.length % 4 * 8
	murmurAVX2(&dst[0], &[6]uint32{p.hash, p.length, uint32(p.pending), bits, 32 - bits, mask}, &c.Text[0], &c.Start[:n][0], &c.End[:n][0], lastWord(c), n)
	return n
}

// parseWide does what parseShort would for many of the unparsed cells of a Text column.
func (n *NumericCells) parseWide(c *table.Column) {
	if rows := len(n.States) &^ 3; useSIMD && rows > 0 && len(c.Text) >= 8 {
		parseShortAVX2(&n.States[0], &n.Values[:rows][0], &c.Text[0], &c.Start[:rows][0], &c.End[:rows][0], lastWord(c), rows)
	}
}

func hasTileKernels() bool { return useSIMD }

// sort sorts the tile that begins at a row. The keys of rows beyond the batch are undefined.
func (s *tileSorter) sort(m *slotMatrix, first int) {
	_ = m.columns[:(m.slots-1)*m.stride+first+tileRows]
	slotKeysAVX2(&s.keys[0][0], &m.columns[first], 4*m.stride, m.slots)
	exchangeAVX2(&s.keys[0][0], &s.comparators[0], len(s.comparators))
}
