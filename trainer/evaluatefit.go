package trainer

import (
	"context"

	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file evaluates the training rows of a model that already says how well it fits them. That spares every trainer
// from reading all parameters, which for a large model takes longer than several passes.
//
// The training rows are divided into units, which trainers evaluate separately, each into a summary of sums such as the
// squared error. Here each unit gets the error of a model of zeros, which needs only its rows. What the real model
// gains over that is known only for all rows together, and is subtracted once.

// FitRecorder is a Model whose tail (the parameters after the last column) records how well it fits its training rows,
// such as the singular values of a decomposition.
type FitRecorder interface {
	// RecordsFit reports whether the tail does so for the rows of a job.
	RecordsFit(p *plan.Plan) bool
	// AddUnfitted adds the kept rows to a summary, as a model whose parameters are all 0 would.
	AddUnfitted(rows *batch.CSR, keep func(i int) bool, into *metric.Summary)
	// CreditFit subtracts from a summary what the model gains over AddUnfitted, on all training rows together.
	CreditFit(tail []float32, from *metric.Summary)
}

// unfittedModel is the Model that evaluates rows with FitRecorder.AddUnfitted.
type unfittedModel struct {
	// recorder is the job's model.
	recorder FitRecorder
}

// Evaluate implements Model. It needs no parameters.
func (m unfittedModel) Evaluate(rows *batch.CSR, keep func(i int) bool, _ []float32, into *metric.Summary) {
	m.recorder.AddUnfitted(rows, keep, into)
}

// evaluateRecordedFit evaluates and reports those units for which the model has recorded its fit, and returns the
// others. evaluateUnits calls it before it reads the model.
func (e *evaluator) evaluateRecordedFit(ctx context.Context, units []plan.Unit) (others []plan.Unit, err error) {
	recorder, ok := e.config.Model.(FitRecorder)
	if !ok || !recorder.RecordsFit(e.config.Plan) {
		return units, nil
	}
	var training []plan.Unit
	for _, u := range units {
		if u.Set == plan.SetTrain {
			training = append(training, u)
		} else {
			others = append(others, u)
		}
	}
	// Weights that are not nil tell evaluate that it need not fetch any.
	unfitted := evaluationModel{Model: unfittedModel{recorder}, weights: []float32{}}
	return others, e.evaluateEach(ctx, training, unfitted, func(u plan.Unit, sum *metric.Summary) error {
		// The coordinator adds up the summaries of all units, so exactly one of them must have the gain.
		if u.Number != 0 {
			return nil
		}
		// Given no columns, readValues fetches just the tail from the servers.
		tail, err := e.reader.readValues(ctx, nil)
		if err == nil {
			recorder.CreditFit(tail, sum)
		}
		return err
	})
}
