package leakage

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/dictionary"
)

// ForNumbers returns the Target of a regression.
func ForNumbers(labels []float64) *Target { return newTarget(labels, nil, 0) }

// ForClasses returns the Target of a classification.
func ForClasses(labels []string) *Target {
	var classes dictionary.Dictionary
	values := buffer.Map(labels, func(label string) float64 { return float64(classes.Add([]byte(label))) })
	return newTarget(values, nil, classes.Len())
}

// ErrorByCategories returns the error of predicting a constant for each value of a column. Rare values are pooled,
// so that an id which only some classes have is found too.
func (t *Target) ErrorByCategories(column []string) float64 {
	return t.byCategory(groupRows(column, recurring))
}

// ErrorByNumbers returns the error of a line or of thresholds on a column, or that of a step function if it is smaller.
// NaN is a missing value.
func (t *Target) ErrorByNumbers(column []float64) float64 {
	size := recurring
	if t.classes == 0 { // the means of small groups would fit much of the noise
		size = max(size, int(math.Sqrt(float64(len(column))))/2)
	}
	offsets, rows := groupRows(column, size)
	mean, deviation := stat.PopMeanStdDev(slices.DeleteFunc(slices.Clone(column), math.IsNaN), nil)
	standardized := make([]float32, len(rows))
	for i, row := range rows {
		if x := (column[row] - mean) / deviation; linalg.FiniteScalar(x) {
			standardized[i] = float32(x)
		}
	}
	return min(t.byCategory(offsets, rows), t.byNumber(rows, standardized))
}

// recurring is the number of rows from which a value is always a group of its own.
const recurring = 4

// groupRows sorts the rows by a column, and groups those with equal values. It pools adjacent rare values until they
// have size rows. Group i is rows[offsets[i]:offsets[i+1]].
func groupRows[T cmp.Ordered](column []T, size int) (offsets, rows []uint32) {
	rows = buffer.Sequence[uint32](len(column))
	compare := func(a, b uint32) int { return cmp.Compare(column[a], column[b]) }
	slices.SortFunc(rows, compare)
	same := func(i, j int) bool { return i >= 0 && j < len(rows) && compare(rows[i], rows[j]) == 0 }
	offsets = []uint32{0}
	for i := 1; i < len(rows); i++ {
		full := i-int(offsets[len(offsets)-1]) >= size
		if !same(i-1, i) && (full || same(i-recurring, i-1) || same(i, i+recurring-1)) {
			offsets = append(offsets, uint32(i))
		}
	}
	return append(offsets, uint32(len(rows))), rows
}
