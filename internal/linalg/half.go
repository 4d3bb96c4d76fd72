package linalg

import "math"

// ToFloat16 rounds src to IEEE half precision, to nearest, ties to even: beyond
// ±65504 to infinity where that is nearest, below 2^-14 to the multiples of 2^-24.
// A NaN keeps its sign and the top of its payload, and is quiet.
func ToFloat16(dst []uint16, src []float32) {
	checkLength(len(dst), len(src))
	for i := simdPack16(dst, src); i < len(src); i++ {
		dst[i] = toFloat16(src[i])
	}
}

// FromFloat16 widens IEEE half precision, which is exact. A NaN becomes quiet.
func FromFloat16(dst []float32, src []uint16) {
	checkLength(len(dst), len(src))
	for i := simdUnpack16(dst, src); i < len(src); i++ {
		dst[i] = fromFloat16(src[i])
	}
}

// ToBFloat16 rounds src to bfloat16, the top half of a float32, to nearest, ties
// to even. A NaN keeps its sign and the top of its payload, and is quiet.
func ToBFloat16(dst []uint16, src []float32) {
	checkLength(len(dst), len(src))
	for i := simdPackB16(dst, src); i < len(src); i++ {
		dst[i] = toBFloat16(src[i])
	}
}

// FromBFloat16 widens bfloat16, which keeps its bits as the top ones.
func FromBFloat16(dst []float32, src []uint16) {
	checkLength(len(dst), len(src))
	for i := simdUnpackB16(dst, src); i < len(src); i++ {
		dst[i] = math.Float32frombits(uint32(src[i]) << 16)
	}
}

const (
	signBit     = 1 << 31
	infinity    = 0x7f800000
	halfNormal  = 0x38800000 // 2^-14, the smallest normal half
	halfTooMuch = 0x47800000 // 2^16; less may still round to infinity
)

func toFloat16(x float32) uint16 {
	b := math.Float32bits(x)
	sign, b := uint16(b>>16)&0x8000, b&^signBit
	switch {
	case b > infinity:
		return sign | 0x7e00 | uint16(b>>13)&0x3ff
	case b >= halfTooMuch:
		return sign | 0x7c00
	case b >= halfNormal:
		// Rebias the exponent, and round off 13 bits of the mantissa to nearest even. A carry moves into the exponent,
		// and from the largest exponent to infinity.
		return sign | uint16((b-(112<<23)+0xfff+b>>13&1)>>13)
	}
	// A subnormal half is a multiple of 2^-24. That is the last place of a float32 near 0.5, so adding 0.5 rounds to
	// it.
	return sign | uint16(math.Float32bits(math.Float32frombits(b)+0.5)-0x3f000000)
}

func fromFloat16(h uint16) float32 {
	sign, magnitude := uint32(h&0x8000)<<16, uint32(h&0x7fff)
	switch {
	case magnitude > 0x7c00:
		return math.Float32frombits(sign | 0x7fc00000 | magnitude&0x3ff<<13)
	case magnitude == 0x7c00:
		return math.Float32frombits(sign | infinity)
	case magnitude >= 0x400:
		return math.Float32frombits(sign | (magnitude<<13 + 112<<23))
	}
	return math.Float32frombits(sign | math.Float32bits(float32(magnitude)*(1./(1<<24))))
}

func toBFloat16(x float32) uint16 {
	b := math.Float32bits(x)
	if b&^signBit > infinity {
		return uint16(b>>16) | 0x40
	}
	return uint16((b + 0x7fff + b>>16&1) >> 16)
}
