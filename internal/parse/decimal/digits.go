package decimal

import (
	"encoding/binary"
	"math/bits"
)

// Digits reads the digits at text[i], up to eight of them, without a branch that hangs on
// how many there are. There must be eight bytes.
func Digits(text []byte, i int) (n uint64, end int) {
	const each = 0x0101010101010101
	v := binary.LittleEndian.Uint64(text[i:]) ^ each*'0' // digits are 0 to 9, all other bytes more
	others := (v + each*(0x80-10) | v) & (each * 0x80)   // right up to the first
	count := bits.TrailingZeros64(others) / 8
	v <<= 64 - 8*count // as many zeros in front
	v = v * (10<<8 + 1) >> 8 & 0x00FF00FF00FF00FF
	v = v * (100<<16 + 1) >> 16 & 0x0000FFFF0000FFFF
	return v * (10000<<32 + 1) >> 32, i + count
}
