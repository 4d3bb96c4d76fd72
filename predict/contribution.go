package predict

import (
	"cmp"
	"slices"

	"parley/internal/rows/batch"
	"parley/internal/rows/table"
	"parley/method/models"
)

// Contribution is the amount that one column of the model adds to a prediction.
type Contribution = batch.Contribution

// Contributions returns the top contributions to the prediction for a row, the largest in magnitude first, and reuses
// the memory of dst. If the model is a models.Explainer, all contributions and the bias add up to the margin. For other
// models they are the effects of [Model.Explain], which may be SHAP values.
func (m *Model) Contributions(dst []Contribution, rows *batch.CSR, row, top int) ([]Contribution, error) {
	all, err := m.contributions(dst[:0], m.rowOf(rows, row), nil)
	return largest(m.foldVectors(all), top), err
}

// contributions appends all contributions for a single row to dst, which is empty. effects are the effects of the row's
// features, or nil if they have not been computed yet.
func (m *Model) contributions(dst []Contribution, one *batch.CSR, effects []float32) (_ []Contribution, err error) {
	if explainer, ok := m.model.(models.SHAPExplainer); ok {
		dst, _, _ = explainer.SHAP(dst, one, m.parameters.all, -1)
		return dst, nil
	}
	if explainer, ok := m.model.(models.Explainer); ok && m.classifier == nil {
		err = m.parameters.with(m.centers.Apply(one), func(row *batch.CSR, weights []float32) {
			dst = explainer.Explain(dst, row.Columns, row.Values, weights)
			for i := 0; row.Names != nil && i < len(dst); i++ { // the row of a mapped model has its own column numbers
				dst[i].Column = row.Names[dst[i].Column]
			}
		})
		return dst, err
	}
	if effects == nil {
		_, _, effects, err = m.effects(one)
	}
	for i, effect := range effects {
		dst = append(dst, Contribution{Column: one.Columns[i], Value: effect})
	}
	return dst, err
}

// foldVectors sums the contributions of each vector, under one of its columns.
func (m *Model) foldVectors(all []Contribution) []Contribution {
	return table.FoldVectors(all, func(c Contribution) string { return m.vectors[c.Column] },
		func(sum *Contribution, c Contribution, _ string) { sum.Column, sum.Value = c.Column, sum.Value+c.Value })
}

// largest moves the top contributions to the front, in order, and returns them. Equal ones keep their order.
func largest(all []Contribution, top int) []Contribution {
	size := func(c Contribution) float32 { return max(c.Value, -c.Value) }
	front := all[:0]
	for _, c := range all {
		if len(front) == top && size(c) <= size(front[top-1]) {
			continue
		}
		at, _ := slices.BinarySearchFunc(front, c, func(a, b Contribution) int { return cmp.Or(cmp.Compare(size(b), size(a)), -1) })
		front = slices.Insert(front[:min(len(front), top-1)], min(at, top-1), c)
	}
	return front
}
