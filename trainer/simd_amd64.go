package trainer

import (
	"math/bits"

	"parley/internal/process/simd"
)

// This file calls the AVX2 kernels for columnSet.gather and addUnion (columnset.go), for columns with one value each. A
// kernel moves 8 values at a time, and so touches up to 8 behind the last one. It therefore gets only the first words
// of a set, and the portable code does the rest. Both give the same bits.
//
// A columnSet is a bitmap of uint64 words, whose set bits are its members. A vector for a set has one value for each
// member, in order, without gaps. gather copies the members' values from src, which has a value for every column, to
// such a vector. addUnion adds the vectors a and b of the sets left and right, which gives the vector of their union.

// useSIMD says that the AVX2 kernels are used.
var useSIMD = simd.AVX2Bits

// spreading and packing are the permutations by which the kernels move 8 values at a time. Both have a row for each
// possible byte of a set. That of spreading has the rank of each member among the members, and -1 for the other
// columns. That of packing lists the members.
var spreading, packing = func() (spreading, packing [256][8]int8) {
	for members := range 256 {
		rank := int8(0)
		for lane := range int8(8) {
			spreading[members][lane] = -1
			if members>>lane&1 == 1 {
				spreading[members][lane] = rank
				packing[members][rank] = lane
				rank++
			}
		}
	}
	return spreading, packing
}()

// simdWords returns how many of the first words of a set have at least 8 members behind them, so that a kernel stays
// within the values of the set. It also returns the members of the other words.
func (s columnSet) simdWords() (words, rest int) {
	for words = len(s); words > 0 && rest < 8; words-- {
		rest += bits.OnesCount64(s[words-1])
	}
	return words, rest
}

// simdGather does the work of gather for the first words of the set, and returns their number and their members.
func (s columnSet) simdGather(dst, src []float32) (words, members int) {
	// The kernel reads all of src, which does not pay if fewer than one in so many columns are members.
	const mostSparse = 32
	if !useSIMD || len(dst) < len(src)/mostSparse {
		return 0, 0
	}
	words, rest := s.simdWords()
	if words > 0 {
		gatherMembersAVX2(&dst[0], &src[0], &s[0], words, &packing[0][0])
	}
	return words, len(dst) - rest
}

// simdAddUnion does the work of addUnion for the first words of the sets, and returns their number.
func simdAddUnion(dst, a, b []float32, left, right columnSet) (words int) {
	if !useSIMD {
		return 0
	}
	ofLeft, _ := left.simdWords()
	ofRight, _ := right.simdWords()
	if words = min(ofLeft, ofRight); words > 0 {
		addUnionAVX2(&dst[0], &a[0], &b[0], &left[0], &right[0], words, &spreading[0][0])
	}
	return words
}
