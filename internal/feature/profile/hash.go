package profile

import (
	"encoding/binary"
	"math"
	"math/bits"

	"parley/internal/linalg"
	"parley/internal/rows/table"
)

// HashCell hashes a cell, and returns 0 for a missing one.
func HashCell(c *table.Column, row int) uint64 {
	if c.Codes != nil {
		c, row = c.Values, int(c.Codes[row])
	}
	switch {
	case c.IsMissing(row):
		return 0
	case c.Kind == table.Number:
		return hashNumber(c.Numbers[row])
	case c.Kind == table.Time:
		return linalg.Mix(uint64(c.Times[row]))
	}
	return HashText(c.Cell(row))
}

func hashNumber(x float64) uint64 { return linalg.Mix(math.Float64bits(x + 0)) } // -0 is 0

// HashText hashes a cell, eight bytes at a time, by folded multiplication (Wang's
// wyhash has the idea).
func HashText(cell []byte) uint64 {
	const a, b = 0xa0761d6478bd642f, 0xe7037ed1a0b428db
	h := uint64(len(cell)+1) * b // far from the bits of a short cell
	for ; len(cell) >= 8; cell = cell[8:] {
		h = fold(h^binary.LittleEndian.Uint64(cell), b)
	}
	tail := uint64(0)
	for i, c := range cell {
		tail |= uint64(c) << (8 * i)
	}
	return fold(fold(h^tail, a), b)
}

func fold(x, y uint64) uint64 {
	high, low := bits.Mul64(x, y)
	return high ^ low
}
