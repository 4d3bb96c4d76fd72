package feature

import (
	"bytes"
	"math"

	"parley/internal/parse/cell"
)

// Numeric and binned features take inf and -inf, which a division by zero leaves in a table.
// Such a cell has the state CellWrong, so labels, weights and statistics never see it. A finite number stands in for
// it.

// infinityNames end the names of the features that mark -inf and inf.
var infinityNames = [2]string{"-inf", "inf"}

// TakesInfinity reports whether a numeric or binned feature accepts the infinity of a sign in a column that is read as
// r.
func (f *Feature) TakesInfinity(sign int, r cell.Reading, options *cell.Options) bool {
	inDomain := len(f.Logs) == 0 || float64(sign)*f.Scale > 0
	return !options.OnlyFinite && inDomain && !f.Refuse && !f.Trend && !r.IsTime()
}

// Infinity returns the sign of a cell that is an infinity which the feature accepts, and 0 for other cells.
func (f *Feature) Infinity(in *Parser, column, row int) int {
	if sign := cell.Infinity(in.Cell(column, row)); sign != 0 &&
		f.TakesInfinity(sign, in.Binding.Readings[column], in.Binding.Options) {
		return sign
	}
	return 0
}

// markInfinite is prepare for a feature that marks an infinity.
func (f *Feature) markInfinite(in *Parser, column int, out []float64) []float64 {
	for row, state := range in.Numbers(column).States {
		out[row] = float64(bit(state == CellWrong && f.Infinity(in, column, row) == f.Infinite))
	}
	return out
}

// FiniteFor returns the number that a numeric feature has for an infinite one, both after scale and logarithms. Unless
// Infinities says otherwise, that is the nearest number of the training data. A stream has no range, and takes the
// mean.
func (b *State) FiniteFor(x float64) float64 {
	switch end := bit(x > 0); {
	case b.Infinities != nil:
		return b.Infinities[end]
	case b.Range != nil:
		return b.Range[end]
	}
	return b.Mean
}

// StandIn returns the number, after scale and logarithms, that a numeric or binned feature has for a cell with the
// infinity of a sign. It is false if such a cell makes its row bad.
func (f Fitted) StandIn(sign int, rules *CellRules) (float64, bool) {
	x := math.Copysign(math.MaxFloat32, float64(sign)*f.Scale)
	if f.IsNumeric() {
		x = f.FiniteFor(x)
	}
	return x, f.TakesInfinity(sign, rules.Read[f.Column], &rules.Options)
}

// ValueOf returns what a numeric feature is for a number after scale and logarithms that is no outlier.
func (f Fitted) ValueOf(x float64) float64 {
	if f.Constant {
		return f.mean(f.Feature)
	}
	return f.value(f.Feature, x)
}

// flagMarker is prepare for a feature that flags a marker.
func (f *Feature) flagMarker(in *Parser, column int, out []float64) []float64 {
	for row, state := range in.Numbers(column).States {
		out[row] = float64(bit(state == CellWrong && string(bytes.Trim(in.Cell(column, row), " ")) == f.Marker))
	}
	return out
}
