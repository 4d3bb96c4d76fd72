package columnar

import (
	"cmp"
	"encoding/binary"
	"math"

	"github.com/parquet-go/parquet-go/format"
)

// minMax is the minimum and maximum of a column chunk, which readers use to skip it.
type minMax[T cmp.Ordered] struct {
	least, most T
	known       bool
}

func (b *minMax[T]) add(x T) {
	switch {
	case !b.known:
		b.least, b.most, b.known = x, x, x == x // NaN has no order
	case x < b.least:
		b.least = x
	case x > b.most:
		b.most = x
	}
}

// longestBound is the longest string, in bytes, that is written as the minimum or maximum of a column chunk.
const longestBound = 64

// statistics returns the null count of the chunk and, where possible, its encoded minimum and maximum.
func (c *chunkWriter) statistics() (s format.Statistics) {
	s.NullCount = c.nulls
	switch {
	case c.isList: // lists have no order
	// The bounds were computed as signed integers, and are wrong for unsigned values whose top bit is set.
	case c.unsigned && c.whole.least < 0:
	case c.whole.known && c.physical == format.Int32:
		s.MinValue = binary.LittleEndian.AppendUint32(nil, uint32(c.whole.least))
		s.MaxValue = binary.LittleEndian.AppendUint32(nil, uint32(c.whole.most))
	case c.whole.known:
		s.MinValue = binary.LittleEndian.AppendUint64(nil, uint64(c.whole.least))
		s.MaxValue = binary.LittleEndian.AppendUint64(nil, uint64(c.whole.most))
	case c.real.known: // a zero is written as -0 if minimum and +0 if maximum, as some readers order them
		least, most := c.real.least, c.real.most
		if least == 0 {
			least = math.Copysign(0, -1)
		}
		if most == 0 {
			most = math.Copysign(0, 1)
		}
		s.MinValue = binary.LittleEndian.AppendUint64(nil, math.Float64bits(least))
		s.MaxValue = binary.LittleEndian.AppendUint64(nil, math.Float64bits(most))
	case c.words.bounds.known && !c.words.full && max(len(c.words.bounds.least), len(c.words.bounds.most)) <= longestBound:
		s.MinValue, s.MaxValue = []byte(c.words.bounds.least), []byte(c.words.bounds.most)
	}
	return s
}
