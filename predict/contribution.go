package predict

import (
	"cmp"
	"slices"

	"parley/internal/batch"
	"parley/method/additive"
)

// Contribution is the part that one column of the model has in a prediction.
type Contribution struct {
	Column uint32
	Value  float32
}

// Contributions returns the top contributions to the prediction for a row, the largest in magnitude first, in the memory of
// dst. Of a linear model with one output they are the terms of its margin, weight × value, so with the bias they add up to
// it. So do those of an additive one, which has one for each feature. Of other models they are the effects of [Model.Explain].
func (m *Model) Contributions(dst []Contribution, rows *batch.CSR, row, top int) ([]Contribution, error) {
	all, err := m.contributions(dst[:0], m.rowOf(rows, row), nil)
	return largest(all, top), err
}

// contributions appends all those of a single row. effects are those of its features, or nil if they are not known yet.
func (m *Model) contributions(dst []Contribution, one *batch.CSR, effects []float32) (_ []Contribution, err error) {
	switch curved, isAdditive := m.model.(*additive.Model); {
	case isAdditive && m.classifier == nil:
		centered := m.centers.Apply(one)
		return additiveContributions(dst, curved.Locator, centered.Columns, centered.Values, m.parameters.all), nil
	case m.Stored.IsLinear() && m.classifier == nil:
		centered := m.centers.Apply(one)
		err = m.parameters.with(centered, func(placed *batch.CSR, weights []float32) {
			for i, column := range centered.Columns {
				dst = append(dst, Contribution{column, weights[placed.Columns[i]] * centered.Values[i]})
			}
		})
		return dst, err
	case effects == nil:
		_, _, effects, err = m.effects(one)
	}
	for i, effect := range effects {
		dst = append(dst, Contribution{one.Columns[i], effect})
	}
	return dst, err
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
