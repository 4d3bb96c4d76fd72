package linear

import (
	"sync"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// This file applies a linear model to rows: trainers call the Evaluate methods to compute metrics, and package predict
// calls Predict. In all of them, weights is the whole model: a weight for each column, and then the bias. keep selects
// the rows that count, such as those of the holdout.
//
// A row's margin is its dot product with the weights, plus the bias, plus the logarithm of its exposure if it has one.
// The inverse link of the loss, such as the sigmoid, turns that into a prediction. Columns beyond those of the model
// are unknown. An objective.Scored collects margins with their rows' labels, from which Observe computes the metrics.

// Evaluate implements trainer.Model. Nonzeros in unknown columns are ignored, and counted.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	scored := objective.NewScored(rows.Rows())
	for i := range rows.Labels {
		if keep(i) {
			margin, unknown := marginOf(rows, i, weights)
			into.Unknown += int64(unknown)
			scored.Add(rows, i, margin)
		}
	}
	m.loss.Observe(into, scored)
}

// multipliers holds the scratch memory for multiplying coded blocks.
var multipliers = sync.Pool{New: func() any { return new(coded.Multiplier) }}

// EvaluateBlock implements trainer.BlockEvaluator. It is Evaluate for a coded block, the compact form in which a
// trainer keeps a table. Each of its Fields holds one feature for all rows, as dictionary codes or as numbers, and its
// CSR has the remaining nonzeros as sparse rows. A margin is the sum of both parts.
func (m *Model) EvaluateBlock(b *coded.Block, keep func(i int) bool, weights []float32, into *metric.Summary) {
	m.EvaluateBlockFrom(make([]float64, b.Rows()), b, keep, weights, into)
}

// EvaluateBlockFrom is EvaluateBlock for rows that have a part of their margins already, as from the curves of an
// additive model. It overwrites margins.
func (m *Model) EvaluateBlockFrom(margins []float64, b *coded.Block, keep func(i int) bool, weights []float32,
	into *metric.Summary) {
	multiplier := multipliers.Get().(*coded.Multiplier)
	defer multipliers.Put(multiplier)
	scored := objective.NewScored(b.Rows())
	multiplier.AddMargins(margins, b.Fields, coded.Vector[float32]{Data: weights, Stride: 1})
	for i, margin := range margins {
		if keep(i) {
			// rest also has the bias and the exposure, which AddMargins leaves out.
			rest, _ := marginOf(&b.CSR, i, weights)
			scored.Add(&b.CSR, i, margin+rest)
		}
	}
	m.loss.Observe(into, scored)
}

// Predict appends the inverse link of each row's margin to dst.
func (m *Model) Predict(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	var block [64]float64
	for first := 0; first < rows.Rows(); first += len(block) {
		margins := block[:min(len(block), rows.Rows()-first)]
		setMargins(margins, rows, first, weights)
		dst = m.loss.Link.AppendInverses(dst, margins)
	}
	return dst
}

// marginOf is setMargins for row i.
func marginOf(rows *batch.CSR, i int, weights []float32) (margin float64, unknown int) {
	var one [1]float64
	unknown = setMargins(one[:], rows, i, weights)
	return one[0], unknown
}

// setMargins sets dst to the margins of the rows from first on, including the logarithms of their exposures. It returns
// the number of their nonzeros in columns that the model does not know.
func setMargins(dst []float64, rows *batch.CSR, first int, weights []float32) (unknown int) {
	d := len(weights) - 1
	for i := 0; i < len(dst); {
		if n, matrix := rows.FullRows(first+i, first+len(dst), d); n > 0 {
			linalg.DotRows(dst[i:i+n], matrix, weights[:d])
			i += n
			continue
		}
		// Known returns the row's nonzeros in the first d columns.
		index, values, beyond := rows.Known(first+i, d)
		dst[i] = linalg.GatherDot(index, values, weights)
		unknown += beyond
		i++
	}
	// An exposure is the time or size over which a row's count was observed. With a log link, adding its logarithm
	// makes the prediction proportional to it.
	for i := range dst {
		dst[i] += float64(weights[d])
		if rows.Exposure != nil {
			dst[i] = linalg.WithExposure(dst[i], rows.Exposure, first+i)
		}
	}
	return unknown
}

// Explain appends the terms of a row's margin (its raw score), weight × value, to dst. Package predict calls it to show
// how much each feature contributes to a prediction. columns and values are the row's nonzeros, and weights is the
// whole model.
func (*Model) Explain(dst []batch.Contribution, columns []uint32, values, weights []float32) []batch.Contribution {
	for i, column := range columns {
		dst = append(dst, batch.Contribution{Column: column, Value: weights[column] * values[i]})
	}
	return dst
}
