package checksum

import (
	"encoding/binary"
	"hash/crc32"
	"sync"

	"parley/internal/process/simd"
)

var useSIMD = simd.AVX512Carryless

const (
	foldBytes = 256 // the distance over which data is folded
	// leastBytes is the smallest input for which folding is faster than hash/crc32.
	leastBytes = 2 << 10
)

// powers are the constants by which the two halves of a 16-byte block are multiplied to move it foldBytes ahead. Their
// exponents are reduced by 33: by 1 because a carry-less product of bit-reflected numbers is shifted by one bit, and by
// 32 because a 32-bit power occupies the high-order coefficients of its 64-bit operand.
var powers = [2]uint64{power(8*foldBytes + 64 - 33), power(8*foldBytes - 33)}

// power returns x^n modulo the CRC's polynomial, in the bit-reflected form that the CRC uses.
func power(n int) uint64 {
	x := uint32(1) << 31
	for range n {
		x = x>>1 ^ crc32.Castagnoli&-(x&1)
	}
	return uint64(x)
}

// states pools the buffers of fold. A local array would escape to the heap in each call, through hash/crc32.
var states = sync.Pool{New: func() any { return new([foldBytes]byte) }}

// fold updates sum with as many whole blocks of foldBytes as p has, and returns it with the rest of p. It does nothing
// if p is short or the processor lacks the instructions.
//
// A CRC is the remainder of a polynomial division. So a block can be removed by multiplying it by x^(8·foldBytes),
// modulo the CRC's polynomial, and adding the product to the next block. One block remains, whose CRC is that of all
// the data.
func fold(sum uint32, p []byte) (uint32, []byte) {
	if !useSIMD || len(p) < leastBytes {
		return sum, p
	}
	state := states.Get().(*[foldBytes]byte)
	defer states.Put(state)
	copy(state[:], p)
	binary.LittleEndian.PutUint32(state[:], binary.LittleEndian.Uint32(state[:])^^sum)
	p = p[foldBytes:]
	n := len(p) &^ (foldBytes - 1)
	foldAVX512(state, &p[0], n, &powers)
	return crc32.Update(^uint32(0), castagnoli, state[:]), p[n:]
}
