package trainer

import (
	"context"

	"parley/internal/linalg"
	"parley/internal/numeric/conformal"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file samples the predictions and labels of a regression model on the holdout and the test data, as a part of
// evaluator.evaluate. They calibrate the model's prediction intervals (internal/numeric/conformal).
//
// A set is the training rows, the holdout or the test data. Plan.HeldOut is the number of rows in the holdout, and
// Config.Held describes the test data, or is nil without any. Each trainer adds its sampled rows to the summary of its
// metrics, and the coordinator joins the summaries.

// residualShare returns the share of a set's rows that is sampled, so that the sample has about conformal.SampleRows
// rows. It exceeds 1 for a smaller set, and is 0 if the set or the model has no sample.
func (e *evaluator) residualShare(set plan.Set) float64 {
	switch p := e.config.Plan; {
	case !p.Job.Model.IsRegression():
	case set == plan.SetHoldout:
		return conformal.SampleRows / float64(p.HeldOut)
	case set == plan.SetTest && e.config.Held != nil:
		return conformal.SampleRows / float64(e.config.Held.Rows)
	}
	return 0
}

// isSampled selects a share of the rows by their position, so that the sample does not depend on the division of work.
// The upper 53 bits of a hash, which a float64 holds exactly, serve as a uniform random number.
func isSampled(row int64, share float64) bool {
	return float64(linalg.Mix(uint64(row)+1)>>11) < share*(1<<53)
}

// addResiduals predicts rows, which the caller has sampled from a set with isSampled, and adds their predictions and
// labels to sum.Residuals. It leaves out rows without weight, and predictions that are not finite.
func (e *evaluator) addResiduals(ctx context.Context, sum *metric.Summary, model evaluationModel, set plan.Set,
	rows *batch.CSR) error {
	if rows.Rows() == 0 {
		return nil
	}
	var outcomes []metric.Outcome
	// withWeights supplies the parameters for the rows. A recorder lists each row's outcome instead of summing metrics.
	err := e.reader.withWeights(ctx, model, set, rows, func(rows *batch.CSR, weights []float32) {
		model.Evaluate(rows, func(int) bool { return true }, weights, metric.NewRecorder(&outcomes))
	})
	if err != nil {
		return err
	}
	for _, o := range outcomes {
		row := conformal.Row{Prediction: float32(o.Prediction), Label: float32(o.Label), Count: 1}
		// ByCount says that a row's weight is the number of identical rows that it stands for.
		if sum.ByCount {
			row.Count = batch.Count(o.Weight)
		}
		if o.Weight > 0 && linalg.FiniteScalar(float64(row.Prediction)) {
			sum.Residuals = append(sum.Residuals, row)
		}
	}
	return nil
}
