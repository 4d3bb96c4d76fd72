package decimal

import (
	"encoding/binary"
	"math"
	"math/bits"
)

const eachByte = 0x0101010101010101

// digitsAt returns the eight bytes from text[i] on, in which digits are 0 to 9 and all other bytes more.
func digitsAt(text []byte, i int) uint64 { return binary.LittleEndian.Uint64(text[i:]) ^ eachByte*'0' }

// nonDigits flags the other bytes of such a word. It is exact up to the first one.
func nonDigits(v uint64) uint64 { return (v + eachByte*(0x80-10) | v) & (eachByte * 0x80) }

// valueOf returns the number that a word of eight such digits stands for.
func valueOf(v uint64) uint64 {
	v = v * (10<<8 + 1) >> 8 & 0x00FF00FF00FF00FF
	v = v * (100<<16 + 1) >> 16 & 0x0000FFFF0000FFFF
	return v * (10000<<32 + 1) >> 32
}

// Digits parses up to eight decimal digits at text[i], without branching on their number, and returns their value and
// the index after them. text must have at least eight bytes from i on.
func Digits(text []byte, i int) (n uint64, end int) {
	v := digitsAt(text, i)
	count := bits.TrailingZeros64(nonDigits(v)) / 8
	return valueOf(v << (64 - 8*count)), i + count // the shift drops the other bytes, leaving leading zeros
}

// SkipDigits returns the index of the first byte from text[i] on that is no digit. text must end in a newline.
func SkipDigits(text []byte, i int) int {
	if i+16 <= len(text) {
		first := bits.TrailingZeros64(nonDigits(digitsAt(text, i))) / 8
		i += first + first/8*(bits.TrailingZeros64(nonDigits(digitsAt(text, i+8)))/8)
	}
	for text[i]-'0' <= 9 {
		i++
	}
	return i
}

// lastDigits returns the value of cell[i:], if that is up to 16 digits of a cell of at least eight bytes.
func lastDigits(cell []byte, i int) (n uint64, ok bool) {
	last, count := len(cell)-8, uint(len(cell)-i)
	if last < 0 || count > 16 {
		return 0, false
	}
	inLow := min(count, 8)
	low := digitsAt(cell, last) &^ (math.MaxUint64 >> (8 * inLow))
	high := digitsAt(cell, min(i, last)) << (64 - 8*(count-inLow))
	return valueOf(high)*1e8 + valueOf(low), nonDigits(high)|nonDigits(low) == 0
}
