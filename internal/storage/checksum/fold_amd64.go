package checksum

import (
	"encoding/binary"
	"hash/crc32"
	"sync"

	"golang.org/x/sys/cpu"
)

var wide = cpu.X86.HasAVX512F && cpu.X86.HasAVX512VPCLMULQDQ

const (
	foldBytes = 256 // the distance over which data is folded
	// leastBytes is the size from which on it pays to fold.
	leastBytes = 2 << 10
)

// powers are what the halves of 16 bytes are multiplied by to stand foldBytes further
// on. The product of two mirrored numbers is off by one bit, and a power stands in the
// upper half of its 64.
var powers = [2]uint64{power(8*foldBytes + 64 - 33), power(8*foldBytes - 33)}

// power returns x^n modulo the polynomial of the CRC, mirrored as all is.
func power(n int) uint64 {
	x := uint32(1) << 31
	for range n {
		x = x>>1 ^ crc32.Castagnoli&-(x&1)
	}
	return uint64(x)
}

// states are the bytes at hand; hash/crc32 would have them on the heap each time.
var states = sync.Pool{New: func() any { return new([foldBytes]byte) }}

// fold takes the greater part of long data. It returns the sum with that, and the rest.
//
// A CRC is a remainder, so 256 bytes may be added, as polynomials, to those behind
// them once they are multiplied by what x to the distance leaves. What is left in the
// end are 256 bytes with the CRC of all.
func fold(sum uint32, p []byte) (uint32, []byte) {
	if !wide || len(p) < leastBytes {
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
