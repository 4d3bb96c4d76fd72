package table

import (
	"math/bits"

	"parley/internal/linalg/buffer"
)

// A block packs the codes of a column into an even number of bits each, so that a group of four codes fills whole bytes.
// A group is packed and unpacked within one 64-bit word, which relies on a little-endian processor.
const groupCodes = 4

// groupBytes returns the size of a group for a column with n values.
func groupBytes(n int) int { return max(1, (bits.Len(uint(n-1))+1)/2) }

// packedSize returns the bytes for the codes of so many rows. Padding lets the last group be accessed as a word too.
func packedSize(rows, n int) int { return rows/groupCodes*groupBytes(n) + 8 }

// appendCodes appends the codes of a column with n values.
func appendCodes(dst []byte, codes []uint16, n int) []byte {
	dst, out := extend(dst, packedSize(len(codes), n))
	var last [groupCodes]uint16
	whole := len(codes) / groupCodes
	copy(last[:], codes[whole*groupCodes:])
	packGroups(out, buffer.View[[8]byte](codes), groupBytes(n))
	packGroups(out[whole*groupBytes(n):], buffer.View[[8]byte](last[:]), groupBytes(n))
	return dst
}

// packGroups joins the codes of each group to two pairs, and then the pairs. It shifts by multiplying, since a shift by
// a variable is slower on processors without BMI2, and Go does not assume that.
func packGroups(dst []byte, groups [][8]byte, size int) {
	const evenCodes = 0x0000FFFF0000FFFF
	code, pair := uint64(1)<<(2*size), uint64(1)<<(4*size)
	for i := range groups {
		word := le.Uint64(groups[i][:])
		word = word&evenCodes + (word>>16&evenCodes)*code
		le.PutUint64(dst[i*size:i*size+8], uint64(uint32(word))+(word>>32)*pair)
	}
}

// readCodes unpacks len(dst) codes of a column with n values, beginning with a group, and reports whether all are below
// n. dst has whole groups.
func readCodes(dst []uint16, packed []byte, group, n int) bool {
	size, groups := groupBytes(n), buffer.View[[8]byte](dst)
	unpackGroups(groups, packed[group*size:], size)
	// Adding 2¹⁶ - n to a code carries exactly if the code is n or more.
	const ones, high = 0x0001000100010001, 0x8000800080008000
	added, carries := uint64(MaxCodes-n)*ones, uint64(0)
	for i := range groups {
		word := le.Uint64(groups[i][:])
		carries |= word&added | (word|added)&(word&^high+added&^high)
	}
	return carries&high == 0
}

// unpackGroups is the inverse of packGroups.
func unpackGroups(groups [][8]byte, packed []byte, size int) {
	evenCodes := (uint64(1)<<(2*size) - 1) * (1<<32 + 1)
	oddCodes, code, pair := evenCodes<<16, uint64(1)<<(16-2*size), uint64(1)<<(32-4*size)
	for i := range groups {
		word := le.Uint64(packed[i*size : i*size+8])
		word = uint64(uint32(word)) | word*pair>>32<<32
		le.PutUint64(groups[i][:], word&evenCodes|word*code&oddCodes)
	}
}
