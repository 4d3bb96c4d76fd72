package gunzip

import (
	"math/bits"
	"slices"
	"sync"
)

const (
	maxCodeBits = 15
	tableBits   = 10 // longer codes are rare, and are decoded bit by bit

	literalSymbols, distanceSymbols = 286, 30
	endSymbol                       = 256
)

// An entry says what a symbol means: bits 0 to 5 are the length of its code with the extra bits that
// follow, 6 and 7 are flags, 8 to 15 are the length of the code alone, and the rest is the literal, or
// the least length or distance.
type entry uint32

const (
	isLiteral entry = 1 << 6
	isSpecial entry = 1 << 7

	longCode    = isSpecial
	invalidCode = isSpecial | 1<<16
	endOfBlock  = isSpecial | 2<<16
)

func (e entry) bits() uint { return uint(e & 63) }

// withCode returns the entry of a symbol whose code has n bits.
func (e entry) withCode(n int) entry { return e + entry(n) + entry(n)<<8 }

// value returns the match length or distance that begins at the lowest bit of word: the entry's base value, plus the
// extra bits that follow its code.
func (e entry) value(word uint64) int {
	return int(e>>16) + int(word&(1<<e.bits()-1)>>(e>>8&63))
}

// The meanings of the symbols of the three alphabets (RFC 1951, 3.2.5 and 3.2.7), without codes.
var literalEntries, distanceEntries, lengthEntries = alphabets()

func alphabets() (literals, distances, lengths []entry) {
	for c := range entry(endSymbol) {
		literals = append(literals, c<<16|isLiteral)
	}
	literals = append(literals, endOfBlock)
	for i, least := 0, 3; i < 28; i++ {
		extra := max(0, i/4-1)
		literals, least = append(literals, entry(least<<16|extra)), least+1<<extra
	}
	for i, least := 0, 1; i < distanceSymbols; i++ {
		extra := max(0, i/2-1)
		distances, least = append(distances, entry(least<<16|extra)), least+1<<extra
	}
	return append(literals, 258<<16, invalidCode, invalidCode), append(distances, invalidCode, invalidCode), literals[:19]
}

// huffmanCode decodes a canonical Huffman code.
type huffmanCode struct {
	table  [1 << tableBits]entry // by the next bits of the input
	counts [maxCodeBits + 1]int  // of the codes of each length
	sorted [literalSymbols + 2]entry
}

// build sets the code from the length of each symbol's code, which is 0 for unused symbols. It is false
// if these are no complete code. As in zlib, a single code of one bit and no code at all are allowed.
func (h *huffmanCode) build(lengths []byte, meanings []entry) bool {
	clear(h.counts[:])
	for _, n := range lengths {
		h.counts[n]++
	}
	var code, place [maxCodeBits + 2]int // for each length: the next code, and the next index in h.sorted
	for n := 1; n <= maxCodeBits; n++ {
		code[n+1], place[n+1] = (code[n]+h.counts[n])<<1, place[n]+h.counts[n]
	}
	if used := place[maxCodeBits+1]; code[maxCodeBits+1] != 2<<maxCodeBits {
		if used > 1 || used != h.counts[1] {
			return false
		}
		for i := range h.table {
			h.table[i] = invalidCode
		}
	}
	for symbol, n := range lengths {
		if n == 0 {
			continue
		}
		e, first := meanings[symbol].withCode(int(n)), int(bits.Reverse16(uint16(code[n]))>>(16-n))
		h.sorted[place[n]] = e
		if code[n], place[n] = code[n]+1, place[n]+1; n > tableBits {
			e = longCode
		}
		for i := first % len(h.table); i < len(h.table); i += 1 << n {
			h.table[i] = e
		}
	}
	return true
}

// search returns the entry of a code that is too long for the table.
func (h *huffmanCode) search(word uint64) entry {
	offset, place := 0, 0 // offset is the code so far less the first one of its length
	for _, count := range h.counts[1:] {
		if offset = offset<<1 | int(word&1); offset < count {
			return h.sorted[place+offset]
		}
		offset, place, word = offset-count, place+count, word>>1
	}
	return invalidCode
}

// blockCodes are the two codes of a block.
type blockCodes struct{ literals, distances huffmanCode }

// fixedCodes are those of RFC 1951, 3.2.6.
var fixedCodes = sync.OnceValue(func() *blockCodes {
	c, of := new(blockCodes), func(length byte, n int) []byte { return slices.Repeat([]byte{length}, n) }
	c.literals.build(slices.Concat(of(8, 144), of(9, 112), of(7, 24), of(8, 8)), literalEntries)
	c.distances.build(of(5, 32), distanceEntries)
	return c
})
