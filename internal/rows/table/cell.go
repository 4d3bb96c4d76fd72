package table

import (
	"math"
	"strconv"
)

// AppendText appends the text of cell i, of a column of any kind; nothing if it is missing.
func (c *Column) AppendText(dst []byte, i int) []byte {
	switch {
	case c.IsMissing(i):
		return dst
	case c.Kind == Number:
		return AppendNumber(dst, c.Numbers[i])
	case c.Kind == Time:
		return appendTime(dst, c.Times[i])
	}
	return append(dst, c.Cell(i)...)
}

// AppendNumber appends a number as the shortest text that reads back as it, whole
// numbers up to 2^53 without a point or exponent.
func AppendNumber(dst []byte, x float64) []byte {
	if -1<<53 <= x && x <= 1<<53 && x == float64(int64(x)) {
		return strconv.AppendInt(dst, int64(x), 10)
	}
	if size := math.Abs(x); 1e-4 <= size && size < 1e6 { // most numbers have few digits, and strconv takes four times as long
		if n := math.RoundToEven(x * 1e6); n/1e6 == x {
			return appendShort(dst, int64(n))
		}
	}
	return strconv.AppendFloat(dst, x, 'g', -1, 64)
}

// AppendLegacyNumber is AppendNumber with an exponent from 10^15 on. Models and jobs with type inference rules before
// version 4 have hashed that text.
func AppendLegacyNumber(dst []byte, x float64) []byte {
	if math.Abs(x) >= 1e15 {
		return strconv.AppendFloat(dst, x, 'g', -1, 64)
	}
	return AppendNumber(dst, x)
}

// appendShort appends n / 10^6, which is not whole. No other text that reads back as the same
// number is shorter, since two decimals of up to 15 digits are never the same.
func appendShort(dst []byte, n int64) []byte {
	if n < 0 {
		dst, n = append(dst, '-'), -n
	}
	dst = append(strconv.AppendInt(dst, n/1e6, 10), '.')
	for n %= 1e6; n > 0; n = n % 1e5 * 10 {
		dst = append(dst, byte('0'+n/1e5))
	}
	return dst
}
