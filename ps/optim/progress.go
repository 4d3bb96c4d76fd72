package optim

import "parley/internal/param"

// Progress is how far a full-batch method has come. The method reports it to its range, which turns it into a ps.Step
// for each epoch. It is only for display, and never affects training. Snapshots store it as JSON, under the names of
// its fields.
//
// Such a method evaluates a trial point, a candidate for the weights, in a pass over the rows. It accepts the point as
// its new model, or rejects it and tries another.
type Progress struct {
	// Objective is that of the accepted point, in the method's own units. It changes when a point is accepted.
	Objective float64
	// Fold is the fold that the current pass holds out for cross-validation, from 1. It is 0 for none.
	Fold int
	// Weight is the total sample weight of the rows that the pass trains on.
	Weight float64
	// Auxiliary is true if the current pass computes a Hessian product or a validation loss, instead of evaluating a
	// trial point.
	Auxiliary bool
	// The method has converged when Measure falls to Threshold. Threshold is 0 if the method has no such criterion. If
	// Measure is 0, the last decrease of Objective is used in its place.
	Measure, Threshold float64
	// Done is the completed share of a method whose amount of work is fixed or can be estimated, otherwise 0.
	Done float64
}

// Auxiliary reports whether a task, which is what the workers are asked to sum in a pass, computes a Hessian product
// or a validation loss, instead of evaluating a trial point.
func Auxiliary(task param.FullBatchTask) bool {
	return task == param.Product || task == param.ValidationLoss
}
