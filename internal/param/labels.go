package param

import (
	"math"
	"strconv"
)

// The distinct labels of a dataset are listed up to MaxLabels of them where they are names
// or whole numbers, which may be classes. Of others, which are those of a regression mostly,
// FewLabels are.
const (
	MaxLabels = 1 << 16
	FewLabels = 64
)

// TooManyLabels reports whether so many distinct labels are not listed; whole says that
// all of them are whole numbers, or names.
func TooManyLabels(n int, whole bool) bool { return n > MaxLabels || n > FewLabels && !whole }

// FormatLabel writes the label of a class. Whole numbers that float32 holds exactly have no exponent.
func FormatLabel(label float32) string {
	if x := float64(label); x == math.Trunc(x) && math.Abs(x) < 1<<24 {
		return strconv.FormatFloat(x, 'f', 0, 32)
	}
	return strconv.FormatFloat(float64(label), 'g', -1, 32)
}
