package additive

import (
	"slices"

	"parley/internal/numeric/basis"
	"parley/internal/rows/batch"
)

// Explain appends each feature's contribution to a row's margin, for a model with one output. A numeric feature is
// identified by its first column. A pair's effect is divided equally between its two features.
func (m *Model) Explain(dst []batch.Contribution, columns []uint32, values, weights []float32) []batch.Contribution {
	l := m.Locator
	add := func(column uint32, x float32) {
		if i := slices.IndexFunc(dst, func(c batch.Contribution) bool { return c.Column == column }); i >= 0 {
			dst[i].Value += x
		} else {
			dst = append(dst, batch.Contribution{Column: column, Value: x})
		}
	}
	for i, column := range columns {
		if weights[column] != 0 || !l.HasCurve(column) {
			dst = append(dst, batch.Contribution{Column: column, Value: weights[column] * values[i]})
		}
	}
	places := make([]basis.Place, len(l.Axes))
	l.Locate(places, columns, values)
	var effects []uint32
	var shares []float32
	for term, t := range l.Terms {
		effects, shares = l.AppendTerm(effects[:0], shares[:0], term, places)
		if len(effects) == 0 {
			continue
		}
		var sum float32
		for i, effect := range effects {
			sum += float32(weights[effect] * shares[i])
		}
		for _, axis := range t.Axes {
			column := l.Axes[axis].First
			if !l.Axes[axis].Numeric() {
				at, _ := slices.BinarySearch(columns, column)
				column = columns[at]
			}
			add(column, sum/float32(len(t.Axes)))
		}
	}
	return dst
}
