package param

import (
	"math"
	"strconv"
)

// MaxColumns bounds the columns of a row. The highest 32-bit number is left for the bias behind them.
const MaxColumns = math.MaxUint32

// MaxHashBits bounds data.hash.bits.
const MaxHashBits = 32

// HashedColumns returns the number of columns of feature hashing.
func HashedColumns(bits int) int64 { return min(int64(1)<<bits, MaxColumns) }

// HashedColumn returns the column of a hash that has been cut to its bits. With 32 bits, the two highest
// hashes share one.
func HashedColumn(hash uint32) uint32 { return min(hash, MaxColumns-1) }

// Up to MaxLabels distinct labels are listed if they are strings or integers, which may be classes, and otherwise up to
// FewLabels.
const (
	MaxLabels = 1 << 16
	FewLabels = 64
)

// TooManyLabels reports whether n distinct labels are too many to list. whole says that all are integers or strings.
func TooManyLabels(n int, whole bool) bool { return n > MaxLabels || n > FewLabels && !whole }

// FormatLabel writes the label of a class. Whole numbers that float32 holds exactly have no exponent.
func FormatLabel(label float32) string {
	if x := float64(label); x == math.Trunc(x) && math.Abs(x) < 1<<24 {
		return strconv.FormatFloat(x, 'f', 0, 32)
	}
	return strconv.FormatFloat(float64(label), 'g', -1, 32)
}
