package feature

import (
	"math"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

// repeatFinder is the memory of Parser.repeats.
type repeatFinder struct {
	// slots maps the RecentSlot of a number to a row that probably has it. It is never cleared, since each hit is
	// verified.
	slots []uint32
	first []int32 // the result
}

// RecentBits is the size in bits of a RecentSlot. A larger table would find more repeats, but take more of the
// processor's cache.
const RecentBits = 11

// RecentSlot hashes the bits of a number to its position in a table of recent numbers, by Fibonacci hashing.
func RecentSlot(bits uint64) uint64 {
	return (bits ^ bits>>32) * 0x9E3779B97F4A7C15 >> (64 - RecentBits)
}

// repeats returns for each row of a Number column an earlier good row with the same number, or the row
// itself, so that a number that is a category is written and looked up once. It is nil for other columns.
func (in *Parser) repeats(column int) []int32 {
	c, recent := in.Column(column), &in.recent
	if c.Kind != table.Number {
		return nil
	}
	recent.slots, recent.first = buffer.Resize(recent.slots, 1<<RecentBits), buffer.Resize(recent.first, in.Batch.Rows)
	for row, x := range c.Numbers[:in.Batch.Rows] {
		recent.first[row] = int32(row)
		if in.Bad[row] || c.IsMissing(row) {
			continue
		}
		slot := &recent.slots[RecentSlot(math.Float64bits(x))]
		if other := int(*slot); other < row && c.Numbers[other] == x && !in.Bad[other] && !c.IsMissing(other) {
			recent.first[row] = int32(other)
		} else {
			*slot = uint32(row)
		}
	}
	return recent.first
}
