package decimal

import (
	"encoding/binary"
	"math/bits"
)

// Digits parses up to eight decimal digits at text[i], without branching on their number, and returns their value and
// the index after them. text must have at least eight bytes from i on.
func Digits(text []byte, i int) (n uint64, end int) {
	const each = 0x0101010101010101
	v := binary.LittleEndian.Uint64(text[i:]) ^ each*'0' // digits are 0 to 9, all other bytes more
	others := (v + each*(0x80-10) | v) & (each * 0x80)   // flags non-digits; exact up to the first one
	count := bits.TrailingZeros64(others) / 8
	v <<= 64 - 8*count // drop the other bytes, leaving leading zeros
	v = v * (10<<8 + 1) >> 8 & 0x00FF00FF00FF00FF
	v = v * (100<<16 + 1) >> 16 & 0x0000FFFF0000FFFF
	return v * (10000<<32 + 1) >> 32, i + count
}
