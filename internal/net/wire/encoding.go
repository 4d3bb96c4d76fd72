package wire

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Encoding is the number format of the values in a pull or a push. Conversions give the same bits on every machine.
// They round to nearest, ties to even, and a finite value saturates at the format's largest instead of overflowing. NaN
// and infinities stay non-finite, so that the receiver can reject them.
type Encoding uint8

// The encodings, with the bytes of a value.
const (
	F32  Encoding = iota // 4: the bits as they are
	F16                  // 2: IEEE 754 binary16, with its subnormals; largest 65504
	BF16                 // 2: the upper half of a float32
	Int8                 // 1 + 4/256: -127 to 127 times the block's scale
	// Masked is F32 without the zeros (masked.go). A Sender sends F32 in its place if that would save little.
	Masked
	encodings
)

// block is the number of values that share a scale in Int8.
const block = 256

var encodingNames = [...]string{"f32", "f16", "bf16", "int8"}

// String returns the name of the encoding. A job can ask for all but Masked.
func (e Encoding) String() string {
	switch {
	case e == Masked:
		return "masked"
	case e < Masked:
		return encodingNames[e]
	}
	return "unknown"
}

// isExact reports whether values arrive with the bits that they had.
func (e Encoding) isExact() bool { return e == F32 || e == Masked }

// Pulled returns the encoding for pulls when pushes use e. That is e, except that Int8 becomes BF16: the parameters and
// accumulators in a block differ by orders of magnitude, so they cannot share one scale.
func (e Encoding) Pulled() Encoding {
	if e == Int8 {
		return BF16
	}
	return e
}

// ParseEncoding returns the encoding of a name: f32 (also ""), f16, bf16 or int8.
// The error is Invalid.
func ParseEncoding(name string) (Encoding, error) {
	if e := slices.Index(encodingNames[:], cmp.Or(name, "f32")); e >= 0 {
		return Encoding(e), nil
	}
	return F32, param.Errorf(param.Invalid, "unknown wire encoding %q: use f32, f16, bf16 or int8", name)
}

// Size returns the bytes that n values take, which for Masked is an upper bound.
func (e Encoding) Size(n int) int {
	switch e {
	case F16, BF16:
		return 2 * n
	case Int8:
		return 4*((n+block-1)/block) + n
	}
	return 4 * n
}

// Round sets dst to what the other side reads when src is sent as one request or
// reply: src - dst is the error, which a worker may add to what it sends next. dst
// may be src; both have the same length.
func (e Encoding) Round(dst, src []float32) {
	switch e {
	case F16, BF16:
		var halves [1024]uint16
		for len(src) > 0 {
			n := min(len(halves), len(src))
			e.narrow(halves[:n], src[:n])
			e.widen(dst[:n], halves[:n])
			dst, src = dst[n:], src[n:]
		}
	case Int8:
		for len(src) > 0 {
			n := min(block, len(src))
			s := scale(src[:n])
			for i, x := range src[:n] {
				dst[i] = float32(quantize(x, s)) * s
			}
			dst, src = dst[n:], src[n:]
		}
	default:
		copy(dst, src)
	}
}

// encode sets dst, of Size(len(src)) bytes, to the values.
// Hosts are little-endian, as the wire, and allow unaligned access.
func (e Encoding) encode(dst []byte, src []float32) {
	switch e {
	case F16, BF16:
		e.narrow(buffer.View[uint16](dst[:2*len(src)]), src)
	case Int8:
		for len(src) > 0 {
			n := min(block, len(src))
			s := scale(src[:n])
			binary.LittleEndian.PutUint32(dst, math.Float32bits(s))
			for i, x := range src[:n] {
				dst[4+i] = byte(quantize(x, s))
			}
			dst, src = dst[4+n:], src[n:]
		}
	default:
		copy(dst, buffer.View[byte](src))
	}
}

// decode sets dst to the values of src, which has Size(len(dst)) bytes.
func (e Encoding) decode(dst []float32, src []byte) {
	switch e {
	case F16, BF16:
		e.widen(dst, buffer.View[uint16](src[:2*len(dst)]))
	case Int8:
		for len(dst) > 0 {
			n := min(block, len(dst))
			s := math.Float32frombits(binary.LittleEndian.Uint32(src))
			for i := range dst[:n] {
				dst[i] = float32(int8(src[4+i])) * s
			}
			dst, src = dst[n:], src[4+n:]
		}
	default:
		copy(buffer.View[byte](dst), src)
	}
}

const (
	signBit  = 1 << 31
	infinity = 0xff << 23
)

// scale is a 127th of the largest magnitude, and NaN if any value is not finite.
func scale(x []float32) float32 {
	var m uint32 // non-negative floats compare like their bit patterns
	for _, v := range x {
		m = max(m, math.Float32bits(v)&^signBit)
	}
	if m >= infinity {
		return float32(math.NaN())
	}
	s := math.Float32frombits(m) / 127
	if 127*s > math.MaxFloat32 { // it was rounded up
		return math.Float32frombits(math.Float32bits(s) - 1)
	}
	return s
}

// quantize returns x/s rounded to the nearest integer, within ±127. It rounds by adding and subtracting 1.5·2^23, since
// a float32 of that magnitude has no fractional bits.
func quantize(x, s float32) int8 {
	const integers = 3 << 22
	q := float32(float32(x/s)+integers) - integers
	if !(q >= -127 && q <= 127) { // 0/0, or a scale that was rounded among the subnormals
		switch {
		case q > 127:
			return 127
		case q < -127:
			return -127
		}
		return 0
	}
	return int8(q)
}
