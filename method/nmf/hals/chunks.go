package hals

import (
	"iter"

	"parley/internal/linalg/topicmath"
	"parley/internal/param"
)

// This file divides the terms into chunks. Blocks of consecutive terms are dealt to the chunks in turn, so every chunk
// takes the same share of all ranges, however many these are. The table of a chunk has a row of topics for each of its
// terms, in their order.

// blockTerms is the number of terms in a block. Ranges begin at multiples of it.
const blockTerms = topicmath.Lanes

// position returns the pass of a round, and the chunk that workers push in it.
func (m Method) position(round param.Round) (pass, chunk int) {
	return int(round) / m.ChunkCount, int(round) % m.ChunkCount
}

// locate returns the chunk of a term, and its row in the table of that chunk.
func (m Method) locate(term uint32) (chunk int, row uint32) {
	block, chunks := term/blockTerms, uint32(m.ChunkCount)
	return int(block % chunks), block/chunks*blockTerms + term%blockTerms
}

// keysBelow returns how many parameters of a chunk come before a key.
func (m Method) keysBelow(chunk int, key param.Key) int {
	keys, block := int(min(key, m.Tail)), blockTerms*m.topics()
	turn := block * m.ChunkCount
	return keys/turn*block + min(max(keys%turn-chunk*block, 0), block)
}

// partOf returns the part of a chunk's table that belongs to a range.
func (m Method) partOf(table []float32, chunk int, span param.Span) []float32 {
	return table[m.keysBelow(chunk, span.Lo):m.keysBelow(chunk, span.Hi)]
}

// firstBlock returns the offset at which a range has its first block of a chunk, if it has any.
func (m Method) firstBlock(chunk int, span param.Span) int {
	block := blockTerms * m.topics()
	return (chunk + m.ChunkCount - int(span.Lo)/block%m.ChunkCount) % m.ChunkCount * block
}

// blocks yields the bounds of a range's blocks of one chunk. first is the result of firstBlock.
func (s *solver) blocks(first int) iter.Seq2[int, int] {
	return func(yield func(lo, hi int) bool) {
		block, end := blockTerms*s.topics(), s.columns*s.topics()
		for lo := first; lo < end && yield(lo, min(lo+block, end)); {
			lo += block * s.ChunkCount
		}
	}
}

// shareOf returns the part of the encoded sums that is pushed with a chunk. Every range needs all of WᵀW, and with many
// topics and ranges these copies would outweigh a chunk if they were sent together.
func (m Method) shareOf(words []float32, chunk int) []float32 {
	n := len(words) / 2
	return words[2*(n*chunk/m.ChunkCount) : 2*(n*(chunk+1)/m.ChunkCount)]
}

// A pull of a chunk has a single offset, which is firstBlock plus one of these.
const (
	pullH     = 0
	pullPrior = 1
)
