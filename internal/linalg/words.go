package linalg

import (
	"encoding/binary"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
)

// AppendWords appends the bits of each float64 as two float32 words, low first, so that scalars can travel with float32
// values. The words may only be copied, not computed with.
func AppendWords(dst []float32, x []float64) []float32 {
	if littleEndian {
		return append(dst, buffer.View[float32](x)...)
	}
	dst = slices.Grow(dst, 2*len(x))
	for _, v := range x {
		b := math.Float64bits(v)
		dst = append(dst, math.Float32frombits(uint32(b)), math.Float32frombits(uint32(b>>32)))
	}
	return dst
}

// littleEndian says that a float64 in memory is its two words, so that it can be copied.
var littleEndian = binary.NativeEndian.Uint16([]byte{1, 0}) == 1

// FromWords appends what AppendWords has written; the number of words is even.
func FromWords(dst []float64, words []float32) []float64 {
	dst = slices.Grow(dst, len(words)/2)
	if littleEndian {
		all := dst[:len(dst)+len(words)/2]
		copy(buffer.View[float32](all[len(dst):]), words)
		return all
	}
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
	var sums, terms [256]float64
	for ; n < len(x); n += 2 * len(sums) {
		end := min(len(x), n+2*len(sums))
		some := FromWords(sums[:0], dst[n:end])
		AddScaled(some, FromWords(terms[:0], x[n:end]), 1)
		AppendWords(dst[:n], some)
	}
}
