package ps

import (
	"math/bits"
	"slices"

	"parley/internal/linalg"
)

// This file sums the sparse contributions to a round for sparseParameters, the store of a range that updates only the
// parameters that a round touches. That store calls sparseAdder.each when a round completes, or earlier if many
// contributions wait. A contribution lists some columns by their offsets in the range. A column has width parameters
// (keys), and a contribution has one or more floats (slots) for each key. Slot-major values have slot 0 of all keys
// first, then slot 1, and so on.

// sparseAddend is one sparse vector of a sum: ascending columns and their values.
type sparseAddend struct {
	offsets []uint32    // the columns, ascending
	counts  []uint32    // for each column, the number of contributions already summed in it; nil means 1
	values  [][]float32 // by slot, the values of the columns' keys
}

// sumChunk is a piece of a sparse sum: some columns with their summed values.
type sumChunk struct {
	offsets []uint32  // the columns, ascending
	counts  []uint32  // for each column, the number of contributions that touched it
	values  []float32 // the sums, slot-major
	sums    []float32 // the buffer behind values; while it is filled, its slots are sparseAdder.slotCapacity apart
}

// chunkKeys is the number of keys at which a sumChunk is passed on: large enough for the cache misses of looking them
// up in the range's store to overlap, and small enough for the chunk to stay in the cache.
const chunkKeys = 1 << 11

// A block is a run of keys whose sums fit in a core's cache, at 64 KiB for each slot, and at least one column.
const (
	blockBits = 14
	blockKeys = 1 << blockBits
)

// sparseAdder adds sparse vectors. It walks the range block by block, accumulates the addends in a dense array for the
// block, and then extracts the touched columns. So nothing is searched or compared, and the additions to each
// parameter happen in the order of the addends.
type sparseAdder struct {
	floats       int       // the number of slots that a contribution has for each key
	width        int       // the number of keys in a column
	columnBits   int       // log2 of the number of columns in a block
	slotCapacity int       // the most keys that a chunk can get: nearly chunkKeys, and then a whole block
	block        *sumBlock // all zeros between blocks; nil until the first sum that needs it
	chunk        sumChunk  // the chunk that is being filled
}

// sumBlock is the dense accumulator for the columns of one block. Its bitmaps let flushBlock find the touched columns
// without looking at the others.
type sumBlock struct {
	values  [][]float32                 // by slot, the sum for each key
	counts  [blockKeys]uint32           // by column, the number of contributions that touched it
	words   [blockKeys / 64]uint64      // a bit for each column, set if it was touched
	summary [blockKeys / 64 / 64]uint64 // a bit for each element of words, set if that is not 0
}

func newSparseAdder(floats, width int) sparseAdder {
	a := sparseAdder{floats: floats, width: width, columnBits: max(0, blockBits-bits.Len(uint(width-1)))}
	// Blocks are appended to a chunk until it has chunkKeys keys, so the last one can overshoot by its own size.
	a.slotCapacity = chunkKeys + width<<a.columnBits
	return a
}

// noBlock is above the number of every block.
const noBlock = ^uint32(0)

// each calls visit with the chunks of the sum, in column order. It reuses the chunk, and consumes the sources.
func (a *sparseAdder) each(sources []sparseAddend, visit func(p *sumChunk)) {
	sources = slices.DeleteFunc(sources, func(s sparseAddend) bool { return len(s.offsets) == 0 })
	if len(sources) == 1 {
		a.visitChunks(sources[0], visit)
		return
	}
	if a.block == nil {
		a.block = &sumBlock{values: make([][]float32, a.floats)}
		for f := range a.block.values {
			a.block.values[f] = make([]float32, max(blockKeys, a.width))
		}
		a.chunk.sums = make([]float32, a.floats*a.slotCapacity)
	}
	p := &a.chunk
	for p.offsets = p.offsets[:0]; ; {
		next := noBlock // the first block in which a source has columns left
		for i := range sources {
			if o := sources[i].offsets; len(o) > 0 {
				next = min(next, o[0]>>a.columnBits)
			}
		}
		if len(p.offsets)*a.width >= chunkKeys || next == noBlock && len(p.offsets) > 0 {
			a.compactSlots()
			visit(p)
			p.offsets = p.offsets[:0]
		}
		if next == noBlock {
			return
		}
		for i := range sources {
			a.addToBlock(&sources[i], next)
		}
		a.flushBlock(next)
	}
}

// visitChunks calls visit with the sum of one addend, some columns at a time.
func (a *sparseAdder) visitChunks(s sparseAddend, visit func(p *sumChunk)) {
	if a.chunk.sums == nil {
		a.chunk.sums = make([]float32, a.floats*a.slotCapacity)
	}
	for at, most := 0, max(1, chunkKeys/a.width); at < len(s.offsets); at += most {
		m := min(most, len(s.offsets)-at)
		p := sumChunk{offsets: s.offsets[at : at+m], counts: ones[:m], values: a.chunk.sums[:a.floats*m*a.width]}
		if s.counts != nil {
			p.counts = s.counts[at : at+m]
		}
		for f, values := range s.values {
			// BeginSum stores 0 + x. Unlike a copy it turns -0 into 0, as the sum in a block does.
			linalg.BeginSum(p.values[f*m*a.width:][:m*a.width], values[at*a.width:][:m*a.width])
		}
		visit(&p)
	}
}

// ones serves as the counts of an addend that is a single contribution.
var ones = slices.Repeat([]uint32{1}, chunkKeys)

// compactSlots makes the slots of the chunk contiguous.
func (a *sparseAdder) compactSlots() {
	p := &a.chunk
	m := len(a.chunk.offsets) * a.width
	for f := 1; f < a.floats; f++ {
		copy(p.sums[f*m:], p.sums[f*a.slotCapacity:f*a.slotCapacity+m])
	}
	p.values = p.sums[:a.floats*m]
}

// addToBlock adds the part of an addend that lies in the block with the given number, and removes it from the addend.
func (a *sparseAdder) addToBlock(s *sparseAddend, number uint32) {
	if len(s.offsets) == 0 || s.offsets[0]>>a.columnBits != number {
		return
	}
	var m int
	if a.width == 1 && a.floats <= 2 && s.counts == nil {
		m = a.block.addKeys(s, number)
	} else {
		m = a.block.mark(s, number, a.columnBits)
		for f, values := range s.values {
			// Add adds the width values of each of these columns to that column's row of the table.
			a.table(f, number).Add(s.offsets[:m], values[:m*a.width])
		}
	}
	s.offsets = s.offsets[m:]
	for f := range s.values {
		s.values[f] = s.values[f][m*a.width:]
	}
	if s.counts != nil {
		s.counts = s.counts[m:]
	}
}

// table returns the accumulator for slot f of the block with the given number.
func (a *sparseAdder) table(f int, number uint32) linalg.Table {
	return linalg.Table{Data: a.block.values[f], Width: a.width, First: number << a.columnBits}
}

// touch counts contributions to a column of the block.
func (b *sumBlock) touch(column, count uint32) {
	column %= blockKeys // the column may be given by its offset in the range; this also saves the bounds checks
	b.counts[column] += count
	b.words[column/64] |= 1 << (column % 64)
	b.summary[column/4096] |= 1 << (column / 64 % 64)
}

// mark records which columns of the block with the given number an addend touches, and returns how many. A block has
// 1<<bits columns, and the addend must not start before it.
func (b *sumBlock) mark(s *sparseAddend, number uint32, bits int) int {
	first := number << bits
	size := uint32(1) << bits
	for i, o := range s.offsets {
		switch {
		case o-first >= size:
			return i
		case s.counts == nil:
			b.touch(o-first, 1)
		default:
			b.touch(o-first, s.counts[i])
		}
	}
	return len(s.offsets)
}

// addKeys does the work of mark and adds the values in the same loop. It handles the common case of one key per column
// and one or two floats per key. With many workers, each has only a few keys in a block, so the mispredicted branch at
// the end of every additional loop would be costly.
func (b *sumBlock) addKeys(s *sparseAddend, number uint32) int {
	last := len(s.values) - 1
	x, y := s.values[0][:len(s.offsets)], s.values[last][:len(s.offsets)]
	xSums, ySums := (*[blockKeys]float32)(b.values[0]), (*[blockKeys]float32)(b.values[last])
	for i, o := range s.offsets {
		if o>>blockBits != number {
			return i
		}
		b.touch(o, 1)
		xSums[o%blockKeys] += x[i]
		if last > 0 {
			ySums[o%blockKeys] += y[i]
		}
	}
	return len(s.offsets)
}

// flushBlock appends the sums of the block to the current chunk, and clears the block.
func (a *sparseAdder) flushBlock(number uint32) {
	b := a.block
	p := &a.chunk
	mask := uint32(1)<<a.columnBits - 1
	at := len(a.chunk.offsets)
	for i, words := range b.summary {
		for ; words != 0; words &= words - 1 {
			w := 64*i + bits.TrailingZeros64(words)
			first := number<<a.columnBits + 64*uint32(w)
			for word := b.words[w]; word != 0; word &= word - 1 {
				p.offsets = append(p.offsets, first+uint32(bits.TrailingZeros64(word)))
			}
			b.words[w] = 0
		}
		b.summary[i] = 0
	}
	some := p.offsets[at:]
	p.counts = slices.Grow(p.counts[:at], len(some))[:len(p.offsets)]
	for i, o := range some {
		p.counts[at+i] = b.counts[o&mask]
		b.counts[o&mask] = 0
	}
	for f := range b.values {
		takeSums(p.sums[f*a.slotCapacity+at*a.width:][:len(some)*a.width], a.table(f, number), some)
	}
}

// takeSums copies the sums of some columns to dst, and clears them.
func takeSums(dst []float32, sums linalg.Table, offsets []uint32) {
	if sums.Width > 1 {
		sums.Take(dst, offsets)
		return
	}
	sum := (*[blockKeys]float32)(sums.Data)
	dst = dst[:len(offsets)]
	for i, o := range offsets {
		dst[i] = sum[o%blockKeys]
		sum[o%blockKeys] = 0
	}
}
