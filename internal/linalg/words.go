package linalg

import (
	"math"
	"slices"
)

// AppendWords appends the bits of each float64 as two float32 words, low first, so that scalars can travel with float32
// values. The words may only be copied, not computed with.
func AppendWords(dst []float32, x []float64) []float32 {
	dst = slices.Grow(dst, 2*len(x))
	for _, v := range x {
		b := math.Float64bits(v)
		dst = append(dst, math.Float32frombits(uint32(b)), math.Float32frombits(uint32(b>>32)))
	}
	return dst
}

// FromWords appends what AppendWords has written; the number of words is even.
func FromWords(dst []float64, words []float32) []float64 {
	dst = slices.Grow(dst, len(words)/2)
	for ; len(words) >= 2; words = words[2:] {
		dst = append(dst, math.Float64frombits(uint64(math.Float32bits(words[0]))|uint64(math.Float32bits(words[1]))<<32))
	}
	return dst
}

// AddMixed adds x to dst. Both hold n float32 values, followed by float64 values as AppendWords encodes them.
func AddMixed(dst, x []float32, n int) {
	if len(x) != len(dst) || (len(x)-n)%2 != 0 {
		panic(badLength)
	}
	AddTo(dst[:n], x[:n])
	words := FromWords(nil, dst[n:])
	for i, v := range FromWords(nil, x[n:]) {
		words[i] += v
	}
	AppendWords(dst[:n], words)
}
