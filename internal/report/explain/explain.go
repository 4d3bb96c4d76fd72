// Package explain describes what a model has learned in terms of its features. Heaviest returns the
// largest coefficients of a linear model, and Topics the top terms of each topic. parley model show
// and job reports use them. Parameters are read in chunks. The package has no state and is safe for
// concurrent use.
package explain

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/artifact"
)

// Weight is that of a feature.
type Weight struct {
	Column  int64   `json:"column"`  // from 0
	Feature string  `json:"feature"` // its name, or its id where columns have no names
	Weight  float32 `json:"weight"`
}

// OutputWeights holds the bias and the largest coefficients of one output of a linear model.
type OutputWeights struct {
	Class string  `json:"class,omitempty"` // empty if the model has one margin
	Bias  float32 `json:"bias"`
	// Positive and Negative are the weights farthest from 0, the heaviest first; of
	// equal ones the lower column. Weights of 0 are in neither.
	Positive []Weight `json:"positive"`
	Negative []Weight `json:"negative"`
	// Vectors has the Euclidean norm of the weights of each vector, whose elements are in neither list.
	Vectors map[string]float64 `json:"vectors,omitempty"`
}

// Heaviest returns at most top positive and top negative weights of each output of
// a model for which IsLinear holds. Errors are those of artifact.Model.Linear.
func Heaviest(m *artifact.Model, top int) ([]OutputWeights, error) {
	names, err := m.ColumnNames()
	if err != nil {
		return nil, err
	}
	t, err := m.Transform()
	if err != nil {
		return nil, err
	}
	l, err := m.Linear()
	if err != nil {
		return nil, err
	}
	defer l.Close()
	outputs, vectors := make([]OutputWeights, len(l.Bias)), t.Layout().VectorColumns()
	for k, bias := range l.Bias {
		outputs[k] = OutputWeights{Bias: float32(bias), Positive: []Weight{}, Negative: []Weight{},
			Vectors: map[string]float64{}}
		if len(l.Bias) > 1 {
			outputs[k].Class = m.Class(k, len(l.Bias))
		}
	}
	if err := l.EachStored(func(column int64, weights []float32) error {
		vector := vectors[uint32(column)]
		for k, v := range weights {
			outputs[k].add(Weight{Column: column, Feature: vector, Weight: v}, top)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	byColumn := map[int64][]*Weight{}
	for _, o := range outputs {
		for _, list := range [][]Weight{o.Positive, o.Negative} {
			for i := range list {
				list[i].Feature = m.FeatureName(names, list[i].Column)
				byColumn[list[i].Column] = append(byColumn[list[i].Column], &list[i])
			}
		}
	}
	if names == nil && t.HashesNames() {
		err = nameHashed(m, t, byColumn)
	}
	return outputs, err
}

// add considers a weight, which has a Feature only if it belongs to that vector.
func (o *OutputWeights) add(w Weight, top int) {
	switch {
	case w.Feature != "":
		o.Vectors[w.Feature] = math.Hypot(o.Vectors[w.Feature], float64(w.Weight))
	case w.Weight > cutoff(o.Positive, top):
		o.Positive = insert(o.Positive, w, top)
	case -w.Weight > cutoff(o.Negative, top):
		o.Negative = insert(o.Negative, w, top)
	}
}

// cutoff returns the magnitude that a weight must exceed to enter a list of at most top weights. Most weights do not.
func cutoff(list []Weight, top int) float32 {
	if top == 0 || len(list) < top {
		return 0
	}
	return abs(list[top-1].Weight)
}

// insert adds w to a list of at most top weights, which is sorted by descending magnitude. Weights must be inserted in
// the order of their columns, so that the lower column wins a tie.
func insert(list []Weight, w Weight, top int) []Weight {
	at, _ := slices.BinarySearchFunc(list, w, func(a, b Weight) int {
		return cmp.Or(cmp.Compare(abs(b.Weight), abs(a.Weight)), cmp.Compare(a.Column, b.Column))
	})
	if at == top {
		return list
	}
	return slices.Insert(list[:min(len(list), top-1)], at, w)
}

func abs(v float32) float32 { return max(v, -v) }
