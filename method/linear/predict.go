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
	unknown := eachGroup(rows, keep, weights, func(r *rowGroup) {
		for k, i := range r.rows[:r.size] {
			scored.Add(rows, i, r.margins[k])
		}
	})
	into.Unknown += int64(unknown)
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
	// The margins of the sparse rows also have the bias and the exposure, which AddMargins leaves out.
	eachGroup(&b.CSR, keep, weights, func(r *rowGroup) {
		for k, i := range r.rows[:r.size] {
			scored.Add(&b.CSR, i, margins[i]+r.margins[k])
		}
	})
	m.loss.Observe(into, scored)
}

// Predict appends the inverse link of each row's margin to dst.
func (m *Model) Predict(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	var block [groupRows]float64
	for first := 0; first < rows.Rows(); first += len(block) {
		margins := block[:min(len(block), rows.Rows()-first)]
		setMargins(margins, rows, first, weights)
		dst = m.loss.Link.AppendInverses(dst, margins)
	}
	return dst
}

// groupRows is the most rows of a rowGroup, which are few enough to stay in the processor's cache.
const groupRows = 64

// rowGroup has the margins of some kept rows.
type rowGroup struct {
	size    int            // the number of rows
	rows    [groupRows]int // their indexes, ascending
	margins [groupRows]float64

	// These are room for the rows' derivatives, which eachDerived computes.
	labels                      [groupRows]float32
	losses, gradients, hessians [groupRows]float64
}

var rowGroups = sync.Pool{New: func() any { return new(rowGroup) }}

// eachGroup calls visit with all kept rows in order, a group at a time. It returns the number of their nonzeros in
// columns that the model does not know.
func eachGroup(rows *batch.CSR, keep func(i int) bool, weights []float32, visit func(r *rowGroup)) (unknown int) {
	r := rowGroups.Get().(*rowGroup)
	defer rowGroups.Put(r)
	for next := 0; next < rows.Rows(); {
		n := 0
		for ; n < groupRows && next < rows.Rows(); next++ {
			if keep(next) {
				r.rows[n] = next
				n++
			}
		}
		for first, end := 0, 1; end <= n; end++ { // each run of consecutive rows
			if end == n || r.rows[end] != r.rows[end-1]+1 {
				unknown += setMargins(r.margins[first:end], rows, r.rows[first], weights)
				first = end
			}
		}
		r.size = n
		visit(r)
	}
	return unknown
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
