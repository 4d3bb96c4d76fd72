package decimal

import (
	"bytes"
	"math"
	"math/big"
	"strconv"
	"strings"
)

// AppendScaled appends x times 10^-scale, without an exponent.
func AppendScaled(dst []byte, x *big.Int, scale int) []byte {
	if x.Sign() < 0 {
		dst, x = append(dst, '-'), new(big.Int).Neg(x)
	}
	digits := x.String()
	if scale <= 0 {
		if digits != "0" {
			digits += strings.Repeat("0", -scale)
		}
		return append(dst, digits...)
	}
	if short := scale + 1 - len(digits); short > 0 {
		digits = strings.Repeat("0", short) + digits
	}
	point := len(digits) - scale
	dst = append(dst, digits[:point]...)
	return append(append(dst, '.'), digits[point:]...)
}

// Unscaled decodes a big-endian integer in two's complement, as Parquet and Avro store decimals.
func Unscaled(b []byte) *big.Int {
	x := new(big.Int).SetBytes(b)
	if len(b) > 0 && b[0] >= 0x80 {
		x.Sub(x, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	return x
}

// AppendFloat32 appends the fewest digits that read back as the same bits. It is fast for small integers.
func AppendFloat32(dst []byte, x float32) []byte {
	if i := int32(x); float32(i) == x && -1e6 < x && x < 1e6 && (i != 0 || 1/x > 0) {
		return strconv.AppendInt(dst, int64(i), 10)
	}
	return strconv.AppendFloat(dst, float64(x), 'g', -1, 32)
}

// Widen returns the float64 that the fewest digits of x stand for: 0.1 for the float32 0.1, not 0.10000000149. Whole
// numbers keep their value.
func Widen(x float32) float64 {
	exact := float64(x)
	if exact == math.Trunc(exact) {
		return exact
	}
	// x has 24 bits, so its products with the powers up to 10^12 are exact. 2^10 is about 10^3, so the first number of
	// places gives at most 6 digits, and no two decimals of that length are the same float32.
	_, exponent := math.Frexp(exact)
	for places := max(1, (16-exponent)*3/10); places <= 12; places++ {
		if short := math.RoundToEven(exact*power[places]) / power[places]; float32(short) == x {
			return short
		}
	}
	var room [24]byte
	short, _ := strconv.ParseFloat(string(strconv.AppendFloat(room[:0], exact, 'e', -1, 32)), 64)
	return short
}

// CutDigits splits a text after its leading digits.
func CutDigits(text []byte) (digits, rest []byte) {
	n := 0
	for n < len(text) && text[n]-'0' <= 9 {
		n++
	}
	return text[:n], text[n:]
}

// CutMantissa returns the digits before and after the point of the number that a text begins with, and what follows
// them. ok says that they are written as JSON requires: without a plus sign, leading zeros or a bare point.
func CutMantissa(text []byte) (whole, fraction, rest []byte, ok bool) {
	whole, rest = CutDigits(bytes.TrimPrefix(text, []byte{'-'}))
	ok = len(whole) == 1 || len(whole) > 1 && whole[0] != '0'
	if len(rest) > 0 && rest[0] == '.' {
		fraction, rest = CutDigits(rest[1:])
		ok = ok && len(fraction) > 0
	}
	return whole, fraction, rest, ok
}
