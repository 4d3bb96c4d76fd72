// Package additive is the model of a job with curves and pairs. It expands each row into the basis functions of its
// basis.Basis, and leaves the rest to the linear or softmax model. That model's weights are those of the original
// columns, then the terms' effects, and then the biases. Package method/gam trains it.
//
// A Model holds no parameters, and is safe for concurrent use.
package additive

import (
	"slices"
	"sync"

	"parley/internal/numeric/basis"
	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
	"parley/method/linear"
	"parley/method/softmax"
)

// Model evaluates and predicts. Exactly one of Single and Classes is set, and only the methods that delegate to that
// one may be called.
type Model struct {
	Single     *linear.Model
	Classes    *softmax.Model
	Locator    *basis.Locator
	expansions sync.Pool // of *expansion
	locators   sync.Pool // of *BlockLocator
}

// expansion is the reusable memory for expanded rows.
type expansion struct {
	rows   batch.CSR
	places []basis.Place
}

// expanded calls use with the rows expanded into basis functions. Rows for which keep is false stay empty.
func (m *Model) expanded(rows *batch.CSR, keep func(i int) bool, use func(*batch.CSR)) {
	b, _ := m.expansions.Get().(*expansion)
	if b == nil {
		b = &expansion{places: make([]basis.Place, len(m.Locator.Axes))}
	}
	defer m.expansions.Put(b)
	to := *rows
	to.Offsets, to.Columns, to.Values = append(b.rows.Offsets[:0], 0), b.rows.Columns[:0], b.rows.Values[:0]
	for i := range rows.Rows() {
		if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; keep == nil || keep(i) {
			m.Locator.Locate(b.places, rows.Columns[lo:hi], rows.Values[lo:hi])
			to.Columns, to.Values = m.Locator.Expand(to.Columns, to.Values, rows.Columns[lo:hi], rows.Values[lo:hi], b.places)
		}
		to.Offsets = append(to.Offsets, uint32(len(to.Columns)))
	}
	b.rows = to
	use(&b.rows)
}

// Evaluate adds the rows for which keep holds to a summary.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	m.expanded(rows, keep, func(rows *batch.CSR) {
		if m.Classes != nil {
			m.Classes.Evaluate(rows, keep, weights, into)
		} else {
			m.Single.Evaluate(rows, keep, weights, into)
		}
	})
}

// Predict expands the rows, and calls linear.Model.Predict.
func (m *Model) Predict(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	m.expanded(rows, nil, func(rows *batch.CSR) { dst = m.Single.Predict(dst, rows, weights) })
	return dst
}

// PredictClasses expands the rows, and calls softmax.Model.PredictClasses.
func (m *Model) PredictClasses(dst []int, rows *batch.CSR, weights []float32) []int {
	m.expanded(rows, nil, func(rows *batch.CSR) { dst = m.Classes.PredictClasses(dst, rows, weights) })
	return dst
}

// Probabilities expands the rows, and calls softmax.Model.Probabilities.
func (m *Model) Probabilities(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	m.expanded(rows, nil, func(rows *batch.CSR) { dst = m.Classes.Probabilities(dst, rows, weights) })
	return dst
}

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
