package batch

import (
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/radix"
)

// Builder makes Blocks. It keeps its tables between calls; one goroutine uses
// it at a time.
type Builder struct {
	words  bitmap   // of all columns
	pairs  []uint64 // column<<32 | position of the nonzero
	sorter radix.Sorter
}

// Build fills dst with the given rows of parts, in that order, and overwrites
// what dst held. Each row gets the value 1 in the column bias, the one behind
// the last column of the model. All columns of parts must be below bias.
func (b *Builder) Build(dst *Block, parts []*CSR, rows []Row, bias uint32) {
	dst.Reset()
	dst.Append(parts, rows, bias)
	b.Number(dst, bias)
}

// Number builds the key list of a block whose Index holds column numbers up to bias.
func (b *Builder) Number(dst *Block, bias uint32) {
	dst.Columns = b.number(dst.Columns[:0], dst.Index, bias)
}

// number replaces columns, which are at most last, by their ranks. It returns the sorted distinct columns, reusing unique.
func (b *Builder) number(unique, columns []uint32, last uint32) []uint32 {
	// The bitmap is walked from end to end: more words than nonzeros are not worth it.
	if n := int(last>>6) + 1; n <= max(64, len(columns)) {
		b.words = buffer.Zeros(b.words, n)
		b.words.mark(columns)
		room := min(len(columns), 64*n) + listRoom
		unique = slices.Grow(unique, room)[:room]
		unique = unique[:b.words.list(unique)]
		b.words.rank(columns, columns, uint32(len(unique)))
		return unique
	}
	return b.sort(unique, columns, bits.Len32(last))
}

// sort is number by sorting, for when a bitmap would be mostly empty. Columns have at most width bits.
func (b *Builder) sort(unique, columns []uint32, width int) []uint32 {
	n := len(columns)
	b.pairs = slices.Grow(b.pairs[:0], n)[:n]
	for j, c := range columns {
		b.pairs[j] = uint64(c)<<32 | uint64(j)
	}
	b.sorter.Sort(b.pairs, 32, width)
	for i, pair := range b.pairs {
		c := uint32(pair >> 32)
		if i == 0 || c != unique[len(unique)-1] {
			unique = append(unique, c)
		}
		columns[uint32(pair)] = uint32(len(unique) - 1)
	}
	return unique
}
