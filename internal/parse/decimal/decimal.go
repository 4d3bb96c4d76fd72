// Package decimal parses and formats decimal numbers. Parsing is fast, rounds exactly, and
// accepts nothing but plain decimal notation. The parsers of data formats and
// internal/feature call it. The functions are pure.
package decimal

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
)

// power[e] is 10^e; from 10^23 on it is rounded.
var power = [...]float64{
	1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19,
	1e20, 1e21, 1e22, 1e23, 1e24, 1e25, 1e26, 1e27, 1e28, 1e29, 1e30, 1e31, 1e32, 1e33, 1e34, 1e35, 1e36, 1e37,
}

// wholePower[e] is 10^e.
var wholePower = [...]uint64{
	1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19,
}

// Float32 parses the decimal number that begins at text[i]. It returns the same value as strconv.ParseFloat with
// bitSize 32, and the index after the number. The index is -1 if there is no number, or it overflows a float32. text
// must end in a newline.
func Float32(text []byte, i int) (float32, int) {
	begin := i
	negative := text[i] == '-'
	if negative || text[i] == '+' {
		i++
	}
	mantissa, digits, exponent := uint64(0), -i, 0
	for ; text[i]-'0' <= 9; i++ {
		mantissa = mantissa*10 + uint64(text[i]-'0')
	}
	digits += i
	if text[i] == '.' {
		i++
		exponent = i
		for ; text[i]-'0' <= 9; i++ {
			mantissa = mantissa*10 + uint64(text[i]-'0')
		}
		exponent -= i
		digits -= exponent
	}
	if digits == 0 {
		return 0, -1
	}
	if text[i]|0x20 == 'e' {
		e, next, ok := parseExponent(text, i+1)
		if !ok {
			return 0, -1
		}
		exponent, i = exponent+e, next
	}
	if digits <= 19 { // then the mantissa has not wrapped around
		if value, ok := scale(mantissa, exponent); ok {
			if negative {
				value = -value
			}
			return value, i
		}
	}
	value, err := strconv.ParseFloat(string(text[begin:i]), 32)
	if err != nil {
		return 0, -1
	}
	return float32(value), i
}

// scale returns mantissa · 10^exponent as a float32, correctly rounded, or false
// where it cannot tell.
//
// The float64 d is off by at most three roundings (of the mantissa, the power
// and the result), less than 4 units in its last place. Rounding d to a float32
// then errs only if the midpoint of two float32 lies between d and the true
// value. The midpoints are the float64 whose lower 29 bits are 1<<28, so d is safe
// when its lower bits are more than 4 away from that. Subnormal float32 have
// other midpoints, but 10^-37, the least d that is not 0, is above them.
func scale(mantissa uint64, exponent int) (float32, bool) {
	d := float64(mantissa)
	switch {
	case mantissa == 0:
		return 0, true
	case exponent == 0:
	case 0 < exponent && exponent < len(power):
		d *= power[exponent]
	case -len(power) < exponent && exponent < 0:
		d /= power[-exponent]
	default:
		return 0, false
	}
	const middle = 1 << 28
	lower := math.Float64bits(d) & (2*middle - 1)
	if lower-(middle-4) <= 8 || d > math.MaxFloat32 {
		return 0, false
	}
	return float32(d), true
}

// Float64 parses a whole cell: a decimal float without blanks around it. It
// returns the bits that strconv.ParseFloat of 64 bits gives, and false if the cell
// is no number in plain decimal notation (so no nan, inf, hexadecimal digits or
// underscores) or is beyond a float64.
func Float64(cell []byte) (float64, bool) {
	if len(cell) == 0 {
		return 0, false
	}
	// Signs and the number of decimals are not predictable, so neither takes a branch.
	sign := oneIf(cell[0] == '-')
	i := int(sign | oneIf(cell[0] == '+'))
	mantissa, digits, exponent := uint64(0), -i, 0
	for ; i < len(cell) && cell[i]-'0' <= 9; i++ {
		mantissa = mantissa*10 + uint64(cell[i]-'0')
	}
	digits += i
	if i < len(cell) && cell[i] == '.' {
		i++
		exponent = i
		if rest, ok := lastDigits(cell, i); ok {
			mantissa = mantissa*wholePower[len(cell)-i] + rest
			i = len(cell)
		}
		for ; i < len(cell) && cell[i]-'0' <= 9; i++ {
			mantissa = mantissa*10 + uint64(cell[i]-'0')
		}
		exponent -= i
		digits -= exponent
	}
	if digits == 0 {
		return 0, false
	}
	if i < len(cell) && cell[i]|0x20 == 'e' {
		e, next, ok := parseExponent(cell, i+1)
		if !ok {
			return 0, false
		}
		exponent, i = exponent+e, next
	}
	if i != len(cell) {
		return 0, false
	}
	// Both are exact, so the quotient or product is rounded once (Clinger,
	// "How to read floating point numbers accurately", 1990).
	if digits <= 19 && mantissa <= 1<<53 && -22 <= exponent && exponent <= 22 {
		value := float64(mantissa)
		if exponent < 0 {
			value /= power[-exponent]
		} else {
			value *= power[exponent]
		}
		return math.Float64frombits(math.Float64bits(value) | sign<<63), true
	}
	if digits <= 19 && mantissa != 0 && -len(wholePower) < exponent && exponent <= 0 {
		return math.Float64frombits(math.Float64bits(quotient(mantissa, wholePower[-exponent])) | sign<<63), true
	}
	if mantissa != 0 && exponent > 308 { // as in the id 12e34567, for which strconv would build an error
		return 0, false
	}
	value, err := strconv.ParseFloat(string(cell), 64)
	return value, err == nil
}

// quotient returns n/d, correctly rounded. Neither may be 0.
func quotient(n, d uint64) float64 {
	nShift, dShift := bits.LeadingZeros64(n), bits.LeadingZeros64(d)
	n <<= nShift
	q, remainder := bits.Div64(n>>2, n<<62, d<<dShift)
	// q has 62 or 63 bits. With the lowest one set for a remainder, it rounds to 53 bits as the exact quotient does.
	rounded := float64(int64(q | oneIf(remainder != 0)))
	return rounded * math.Float64frombits(uint64(1023-62+dShift-nShift)<<52)
}

func oneIf(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

// parseExponent reads the signed digits at cell[i], and returns where they end. Huge exponents are clamped.
func parseExponent(cell []byte, i int) (exponent, next int, ok bool) {
	negative := i < len(cell) && cell[i] == '-'
	if negative || i < len(cell) && cell[i] == '+' {
		i++
	}
	begin := i
	for ; i < len(cell) && cell[i]-'0' <= 9; i++ {
		exponent = min(exponent*10+int(cell[i]-'0'), 1<<20)
	}
	if negative {
		exponent = -exponent
	}
	return exponent, i, i > begin
}

// SkipBlanks returns the index of the first byte from text[i] on that is neither a space nor a tab. text must end in a
// newline.
func SkipBlanks(text []byte, i int) int {
	for text[i] == ' ' || text[i] == '\t' {
		i++
	}
	return i
}

const eachByte = 0x0101010101010101

// digitsAt returns the eight bytes from text[i] on, in which digits are 0 to 9 and all other bytes more.
func digitsAt(text []byte, i int) uint64 { return binary.LittleEndian.Uint64(text[i:]) ^ eachByte*'0' }

// nonDigits flags the other bytes of such a word. It is exact up to the first one.
func nonDigits(v uint64) uint64 { return (v + eachByte*(0x80-10) | v) & (eachByte * 0x80) }

// valueOf returns the number that a word of eight such digits stands for.
func valueOf(v uint64) uint64 {
	v = v * (10<<8 + 1) >> 8 & 0x00FF00FF00FF00FF
	v = v * (100<<16 + 1) >> 16 & 0x0000FFFF0000FFFF
	return v * (10000<<32 + 1) >> 32
}

// Digits parses up to eight decimal digits at text[i], without branching on their number, and returns their value and
// the index after them. text must have at least eight bytes from i on.
func Digits(text []byte, i int) (n uint64, end int) {
	v := digitsAt(text, i)
	count := bits.TrailingZeros64(nonDigits(v)) / 8
	return valueOf(v << (64 - 8*count)), i + count // the shift drops the other bytes, leaving leading zeros
}

// SkipDigits returns the index of the first byte from text[i] on that is no digit. text must end in a newline.
func SkipDigits(text []byte, i int) int {
	if i+16 <= len(text) {
		first := bits.TrailingZeros64(nonDigits(digitsAt(text, i))) / 8
		i += first + first/8*(bits.TrailingZeros64(nonDigits(digitsAt(text, i+8)))/8)
	}
	for text[i]-'0' <= 9 {
		i++
	}
	return i
}

// lastDigits returns the value of cell[i:], if that is up to 16 digits of a cell of at least eight bytes.
func lastDigits(cell []byte, i int) (n uint64, ok bool) {
	last, count := len(cell)-8, uint(len(cell)-i)
	if last < 0 || count > 16 {
		return 0, false
	}
	inLow := min(count, 8)
	low := digitsAt(cell, last) &^ (math.MaxUint64 >> (8 * inLow))
	high := digitsAt(cell, min(i, last)) << (64 - 8*(count-inLow))
	return valueOf(high)*1e8 + valueOf(low), nonDigits(high)|nonDigits(low) == 0
}
