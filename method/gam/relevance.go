package gam

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// relevance measures how much a single column says about the label, whatever the shape of its effect.
type relevance struct {
	*columnIndex
	outputs []uint8 // each row's class, or 0 if the model has one output
	// weights has each row's weight times its exposure. values has its weighted label, or in a multiclass model its
	// weight.
	weights, values []float64
	totals          []float64 // the sum of the values for each output, followed by the sum of the weights
}

func (s *Sample) newRelevance(columns *columnIndex) *relevance {
	r, classes := &relevance{columnIndex: columns, totals: make([]float64, s.Plan.Width+1)}, s.Plan.Train.LabelValues()
	for i, label := range s.Rows.Labels {
		k, weight := 0, batch.Weight(s.Rows.Weights, i)
		if s.Plan.Job.Model.RowLoss().Labels == objective.Classes {
			k, _ = slices.BinarySearch(classes, label)
			label = 1
		}
		value := float64(weight * float64(label))
		// Multiply by the row's exposure.
		weight = float64(weight * linalg.Exp(linalg.WithExposure(0, s.Rows.Exposure, i)))
		r.outputs, r.weights, r.values = append(r.outputs, uint8(k)), append(r.weights, weight), append(r.values, value)
		r.totals[k] += value
		r.totals[s.Plan.Width] += weight
	}
	return r
}

// of returns the sum of squares of the label that a column explains, as in a one-way analysis of variance. The groups
// are a few quantile bins of its nonzeros, and one more for its zeros.
func (r *relevance) of(column uint32) (squares float64) {
	const bins, sampled = 8, 256
	rows, values := r.column(column)
	var some, cuts []float32
	for i := 0; i < len(values); i += 1 + len(values)/sampled {
		some = append(some, values[i])
	}
	slices.Sort(some)
	for bin := 1; bin < bins && len(some) > 0; bin++ {
		cuts = append(cuts, some[bin*len(some)/bins])
	}
	n := len(r.totals)
	sums := append(make([]float64, bins*n), r.totals...)
	for i, row := range rows {
		bin, _ := slices.BinarySearch(cuts, values[i])
		sums[bin*n+int(r.outputs[row])] += r.values[row]
		sums[bin*n+n-1] += r.weights[row]
	}
	for bin := range bins {
		linalg.AddScaled(sums[bins*n:], sums[bin*n:][:n], -1)
	}
	for own := range slices.Chunk(sums, n) {
		if weight := own[n-1]; weight > 1e-9*r.totals[n-1] {
			linalg.AddScaled(own, r.totals, -weight/r.totals[n-1])
			squares += linalg.Dot(own[:n-1], own[:n-1]) / weight
		}
	}
	return squares
}
