package predict

import (
	"cmp"
	"slices"

	"parley/internal/batch"
	"parley/trainer/additive"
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
	one := m.rowOf(rows, row)
	dst = dst[:0]
	if curved, ok := m.model.(*additive.Model); ok && m.classifier == nil {
		centered := m.centers.Apply(one)
		dst = additiveContributions(dst, curved.Locator, centered.Columns, centered.Values, m.parameters.all)
	} else if m.Stored.IsLinear() && m.classifier == nil {
		centered := m.centers.Apply(one)
		err := m.parameters.with(centered, func(placed *batch.CSR, weights []float32) {
			for i, column := range centered.Columns {
				dst = append(dst, Contribution{column, weights[placed.Columns[i]] * centered.Values[i]})
			}
		})
		if err != nil {
			return nil, err
		}
	} else {
		_, _, effects, err := m.effects(one)
		if err != nil {
			return nil, err
		}
		for i, column := range one.Columns {
			dst = append(dst, Contribution{column, effects[i]})
		}
	}
	return largest(dst, top), nil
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
