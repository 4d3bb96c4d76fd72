package columnar

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"parley/internal/linalg"
	"parley/internal/parse/decimal"
)

// maxExactInt is the largest integer up to which float64 has them all.
const maxExactInt = 1 << 53

const misfitText = "is larger than 4 GiB: split it into several rows"

// number is any fixed-size numeric type.
type number interface {
	~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~float32 | ~float64
}

// numbers returns the accessors of numeric values that all fit a float64 exactly.
func numbers[T number](v []T) valueAccessors {
	return valueAccessors{
		number:  func(i int) (float64, bool) { return float64(v[i]), true },
		numbers: func(dst []float64, c *columnCursor) { gather(dst, c, v) },
	}
}

// fromHalf widens a float of 16 bits. Arrow's library gets those below 6.1e-5 wrong, the subnormal ones.
func fromHalf(bits uint16) float64 {
	var x [1]float32
	linalg.FromFloat16(x[:], []uint16{bits})
	return float64(x[0])
}

// int64Values returns the accessors of 64-bit integers. Those beyond ±2^53 do not fit a float64, and are read as text.
func int64Values[T ~int64 | ~uint64](v []T) valueAccessors {
	a := numbers(v)
	for _, x := range v {
		if !isExact(x) {
			a.number, a.numbers = func(i int) (float64, bool) { return float64(v[i]), isExact(v[i]) }, nil
			break
		}
	}
	a.size = func(int) int { return len("-9223372036854775808") }
	a.text = func(dst []byte, i int) []byte {
		if x := v[i]; x > 0 {
			return strconv.AppendUint(dst, uint64(x), 10)
		}
		return strconv.AppendInt(dst, int64(v[i]), 10)
	}
	return a
}

func isExact[T ~int64 | ~uint64](x T) bool { return x <= maxExactInt && int64(x) >= -maxExactInt }

// times returns the accessors of timestamps that count units of unit nanoseconds since 1970. Times before 1677 or after
// 2262 do not fit an int64 of nanoseconds, and are read as text.
func times[T ~int32 | ~int64](v []T, unit int64) valueAccessors {
	return instantsOf(func(i int) (int64, bool) {
		x := int64(v[i])
		return x * unit, x <= math.MaxInt64/unit && x >= math.MinInt64/unit
	}, func(i int) time.Time {
		x := int64(v[i])
		if unit >= secondNanos {
			return time.Unix(x*(unit/secondNanos), 0)
		}
		return time.Unix(x/(secondNanos/unit), x%(secondNanos/unit)*unit)
	})
}

const secondNanos = 1_000_000_000

func instantsOf(nanos func(i int) (int64, bool), at func(i int) time.Time) valueAccessors {
	return valueAccessors{
		time: nanos,
		size: func(int) int { return len("-292277022399-01-01T00:00:00.000000000Z") },
		text: func(dst []byte, i int) []byte { return at(i).UTC().AppendFormat(dst, time.RFC3339Nano) },
	}
}

// booleans are booleans, as the words true and false.
func booleans(at func(i int) bool) valueAccessors {
	return valueAccessors{
		size: func(int) int { return len("false") },
		text: func(dst []byte, i int) []byte { return strconv.AppendBool(dst, at(i)) },
	}
}

// texts are byte strings.
func texts[T string | []byte](at func(i int) T) valueAccessors {
	return valueAccessors{
		size: func(i int) int { return len(at(i)) },
		text: func(dst []byte, i int) []byte { return append(dst, at(i)...) },
	}
}

// packedTexts are byte strings that lie one after another.
func packedTexts(bytes []byte, offsets []uint32) valueAccessors {
	v := texts(func(i int) []byte { return bytes[offsets[i]:offsets[i+1]] })
	v.bytes, v.offsets = bytes, offsets
	for i := 1; i < len(offsets); i++ {
		v.longest = max(v.longest, int(offsets[i]-offsets[i-1]))
	}
	v.uniform = len(offsets) > 0 && int(offsets[len(offsets)-1]-offsets[0]) == v.longest*(len(offsets)-1)
	return v
}

// decimals returns the accessors of decimals, whose value i is at(i) * 10^-scale. They are read as numbers if a float64
// holds every value of the type exactly, and otherwise as text, which keeps all digits.
func decimals(precision, scale int, at func(i int) *big.Int) valueAccessors {
	v := valueAccessors{
		size: func(int) int { return 100 + max(scale, -scale) },
		text: func(dst []byte, i int) []byte { return decimal.AppendScaled(dst, at(i), scale) },
	}
	// Each value is still checked, since a corrupt file may exceed the declared precision.
	if exactDecimal(precision, scale) {
		v.number = func(i int) (float64, bool) {
			x := at(i)
			return float64(x.Int64()), x.IsInt64() && x.Int64() <= maxExactInt && x.Int64() >= -maxExactInt
		}
	}
	return v
}

// shortDecimals is like decimals, for values that are stored as 32-bit or 64-bit integers.
func shortDecimals[T int32 | int64](precision, scale int, x []T) valueAccessors {
	v := decimals(precision, scale, func(i int) *big.Int { return big.NewInt(int64(x[i])) })
	if scale <= maxInt64Digits {
		v.text = func(dst []byte, i int) []byte { return AppendShortDecimal(dst, int64(x[i]), scale) }
	}
	return v
}

// AppendShortDecimal is decimal.AppendScaled for up to 18 digits after the point.
func AppendShortDecimal(dst []byte, x int64, scale int) []byte {
	rest := uint64(x)
	if x < 0 {
		dst, rest = append(dst, '-'), -rest
	}
	one := uint64(powersOfTen[scale])
	dst = strconv.AppendUint(dst, rest/one, 10)
	if scale == 0 {
		return dst
	}
	dst, rest = append(dst, '.'), rest%one
	for one > 1 {
		one /= 10
		dst, rest = append(dst, byte('0'+rest/one)), rest%one
	}
	return dst
}

// exactDecimal reports whether float64 holds all decimals of a type.
func exactDecimal(precision, scale int) bool { return scale == 0 && precision <= 15 }

// maxScale bounds the zeros that a decimal's scale can ask for; the formats have
// at most 76 digits.
const maxScale = 128

// timesOfDay returns the accessors of times that count units of unit nanoseconds since midnight. They are read as text,
// such as 18:34:07.25.
func timesOfDay[T ~int32 | ~int64](v []T, unit int64) valueAccessors {
	return valueAccessors{
		size: func(int) int { return len("18:34:07.123456789") },
		text: func(dst []byte, i int) []byte {
			return time.Unix(0, int64(v[i])*unit).UTC().AppendFormat(dst, "15:04:05.999999999")
		},
	}
}

// IsTimeOfDay reports whether the column has Arrow's or Parquet's type for times without a date.
func (f Field) IsTimeOfDay() bool {
	return strings.HasPrefix(f.Type, "time") && !strings.HasPrefix(f.Type, "timestamp")
}
