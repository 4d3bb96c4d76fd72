package feature

import (
	"bytes"
	"cmp"
	"math"
	"strconv"
	"strings"
)

// Model rows have float32 labels, which cannot tell 43211503 from 43211504. If a fit finds such class codes, it makes
// them named classes (Config.LabelCodes). The functions here give a code its name, for the fit and for the Applier
// alike.

// Model rows have float32 labels, which cannot tell 43211503 from 43211504. A Transform therefore recodes labels that
// would lose too much: class codes become named classes (LabelCodes), and numbers are taken relative to an offset
// (LabelOffset).

// UnseenClass is the label of a test row whose class has a name that the training data lacks.
const UnseenClass = -1

// leastCode is the magnitude from which float32 cannot represent all integers.
const leastCode = 1 << 24

// IsClassCode reports whether a label is so large that float32 may round it to the same value as its neighbors.
func IsClassCode(x float64) bool { return math.Abs(float64(float32(x))) >= leastCode }

// AppendClassCode appends the name of the class with the label x. Beyond 2^53 only the digits of the
// cell tell integers apart.
func AppendClassCode(dst []byte, x float64, cell []byte) []byte {
	if !IsClassCode(x) {
		return strconv.AppendFloat(dst, float64(float32(x)+0), 'f', -1, 32)
	}
	if digits := bytes.TrimLeft(cell, "+-0"); math.Abs(x) >= 1<<53 && len(digits) > 0 && len(bytes.TrimLeft(digits, "0123456789")) == 0 {
		if x < 0 {
			dst = append(dst, '-')
		}
		return append(dst, digits...)
	}
	return strconv.AppendFloat(dst, x, 'f', -1, 64)
}

// CompareClassCodes orders the names that AppendClassCode gives by their numbers.
func CompareClassCodes(a, b string) int {
	x, _ := strconv.ParseFloat(a, 64)
	y, _ := strconv.ParseFloat(b, 64)
	order := cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
	if x < 0 {
		order = -order
	}
	return cmp.Or(cmp.Compare(x, y), order)
}

// ExactLabel returns the numeric label of a good row before rounding, and its text if AppendClassCode may need that.
func (b *Binding) ExactLabel(in *Parser, row int) (x float64, cell []byte) {
	if b.Label.Map == nil {
		x = in.Numbers(b.LabelAt).Values[row]
		if IsClassCode(x) {
			cell = in.Cell(b.LabelAt, row)
		}
		return x, cell
	}
	key, _ := MapKey(b.Label.Map, b.LabelKeys, in.Cell(b.LabelAt, row))
	return b.Label.Map[key], nil
}
