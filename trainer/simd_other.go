//go:build !amd64

package trainer

// This file stands in for simd_amd64.go on processors without its kernels. The portable code in columnset.go then does
// all the work. A columnSet is a bitmap of columns, in words of 64. The kernels copy the values of its members, or add
// those of two sets, for as many of the first words as they can, and the caller goes on from the word that they return.

// simdGather reports that it has gathered no word of the set.
func (columnSet) simdGather(_, _ []float32) (words, members int) { return 0, 0 }

// simdAddUnion reports that it has added no word of the sets.
func simdAddUnion(_, _, _ []float32, _, _ columnSet) (words int) { return 0 }
