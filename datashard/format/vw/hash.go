package vw

import (
	"encoding/binary"
	"math/bits"
)

// hash implements Vowpal Wabbit's --hash strings. A name of only digits is added to the seed as a number, and any other
// name is hashed. The seed is 0 for a namespace, and the namespace's hash for a feature. Vowpal Wabbit keeps more than
// 32 bits of a number, but the further ones never affect a column.
func hash(name []byte, seed uint32) uint32 {
	number := uint32(0)
	for _, c := range name {
		if c-'0' > 9 {
			return murmur(name, seed)
		}
		number = number*10 + uint32(c-'0')
	}
	return number + seed
}

// murmur computes Austin Appleby's MurmurHash3_x86_32. It is written out here because feature names are short, and the
// library twmb/murmur3 is optimized for long keys.
func murmur(name []byte, seed uint32) uint32 {
	const c1, c2 = 0xCC9E2D51, 0x1B873593
	h, n := seed, uint32(len(name))
	for len(name) >= 4 {
		k := binary.LittleEndian.Uint32(name) * c1
		h ^= bits.RotateLeft32(k, 15) * c2
		h = bits.RotateLeft32(h, 13)*5 + 0xE6546B64
		name = name[4:]
	}
	tail := uint32(0)
	switch len(name) {
	case 3:
		tail = uint32(name[2])<<16 | uint32(name[1])<<8 | uint32(name[0])
	case 2:
		tail = uint32(name[1])<<8 | uint32(name[0])
	case 1:
		tail = uint32(name[0])
	}
	h ^= bits.RotateLeft32(tail*c1, 15) * c2 // this changes nothing if the tail is empty
	h ^= n
	h = (h ^ h>>16) * 0x85EBCA6B
	h = (h ^ h>>13) * 0xC2B2AE35
	return h ^ h>>16
}
