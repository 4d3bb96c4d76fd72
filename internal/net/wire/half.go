package wire

import (
	"math"
	"unsafe"

	"parley/internal/linalg"
)

// F16 and BF16 are converted by the vector kernels of linalg, which follow IEEE 754. The wire format
// differs from that only in values whose exponent has all bits set. These are rare, so they are
// looked for afterwards and corrected one by one.

// The exponent bits of the 16-bit formats, which are also their positive infinities.
const (
	f16Infinity  = 0x7c00
	bf16Infinity = 0x7f80
)

// narrow converts src to F16 or BF16. A finite value saturates where IEEE 754 rounds it to infinity,
// and a NaN of F16 has no payload.
func (e Encoding) narrow(dst []uint16, src []float32) {
	inf := uint16(bf16Infinity)
	if e == F16 {
		inf = f16Infinity
		linalg.ToFloat16(dst, src)
	} else {
		linalg.ToBFloat16(dst, src)
	}
	for i := finitePrefix(dst, inf); i < len(dst); i++ {
		switch magnitude := math.Float32bits(src[i]) &^ signBit; {
		case magnitude < infinity && dst[i]&inf == inf:
			dst[i]-- // the largest finite value is next to infinity
		case magnitude > infinity && e == F16:
			dst[i] &^= 0x1ff
		}
	}
}

// widen converts src from F16 or BF16. It is exact: a signaling NaN stays one.
func (e Encoding) widen(dst []float32, src []uint16) {
	if e == BF16 {
		linalg.FromBFloat16(dst, src)
		return
	}
	linalg.FromFloat16(dst, src)
	for i := finitePrefix(src, f16Infinity); i < len(src); i++ {
		if h := uint32(src[i]); h&f16Infinity == f16Infinity {
			dst[i] = math.Float32frombits(h&0x8000<<16 | infinity | h&0x3ff<<13)
		}
	}
}

// finitePrefix returns an n such that halves[:n] has neither infinity nor NaN. If no value is one, n is
// within 16 of the end. A word holds four values: adding 1 to an exponent whose bits are all set
// carries into the sign bit.
func finitePrefix(halves []uint16, inf uint16) (n int) {
	const lanes = 0x0001_0001_0001_0001
	mask, one := lanes*uint64(inf), lanes*uint64(inf&-inf)
	for ; n+16 <= len(halves); n += 16 {
		w := (*[4]uint64)(unsafe.Pointer(&halves[n]))
		if ((w[0]&mask+one)|(w[1]&mask+one)|(w[2]&mask+one)|(w[3]&mask+one))&(lanes<<15) != 0 {
			break
		}
	}
	return n
}
