package lsi

import (
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file implements trainer.FitRecorder, by which a trainer evaluates the training rows of a large model without
// reading its vectors. The model is a truncated singular value decomposition of the matrix A of these rows: each topic
// is a right singular vector v with its singular value σ. The metric is the squared error of the rows' projections onto
// the topics: the squared norm of the rows minus that of their projections. The trainer calls AddUnfitted for the first
// part, and CreditFit for the second.
//
// The last passes of training measure each singular value σ as ‖A·v‖, with the vector v that is saved. So the squared
// norms of the projections of all training rows add up to Σσ².

// Σσ² replaces a pass with a model of so many parameters, or so many columns. A smaller model is quick to read and to
// apply. It is also more likely to explain nearly all of its rows, and float32 values of σ are too coarse for the rest.
const (
	recordedKeys    = 1 << 20
	recordedColumns = 1 << 13
)

// RecordsFit reports whether a large model has decomposed exactly the rows that a job evaluates. A centered model would
// also need the mean of each column, and the singular values of an update include the rows of the earlier model.
// Training must also have seen the rows as the evaluation does: not rescaled (Plan.Scaling), and with their sample
// weights, which jobs from older releases ignore (WeightsSVD). An update is a job that continues the model of
// model.init.
func (m *Model) RecordsFit(p *plan.Plan) bool {
	j := p.Job
	large := p.Keys >= recordedKeys || p.Train.Columns >= recordedColumns
	return large && !j.Model.Center && j.Model.Init == "" && p.Scaling == nil && j.Run.WeightsSVD()
}

// AddUnfitted adds rows of which nothing is explained.
func (m *Model) AddUnfitted(rows *batch.CSR, keep func(i int) bool, into *metric.Summary) {
	for i := range rows.Rows() {
		if keep(i) {
			length := linalg.SumSquares(rows.Values[rows.Offsets[i]:rows.Offsets[i+1]])
			// length is the row's squared norm, and 0 stands for that of its projection, so all of it counts as error.
			into.AddProjected(length, 0, batch.Weight(rows.Weights, i))
		}
	}
}

// CreditFit subtracts Σσ² from the squared error of the rows. The tail, which is the parameters after those of the last
// column, begins with the singular values.
func (m *Model) CreditFit(tail []float32, from *metric.Summary) {
	from.SubtractProjected(linalg.SumSquares(tail[:m.topics]))
}
