package optim

import "parley/internal/param"

// Progress is how far a full-batch method has come, for display.
type Progress struct {
	// Objective is that of the accepted point, in the method's own units. It changes when a point is accepted.
	Objective float64
	// Fold is the fold that the current pass holds out, from 1, and Weight the sample weight of the other rows.
	Fold   int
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

// Auxiliary reports whether a task computes a Hessian product or a validation loss, instead of evaluating a trial
// point.
func Auxiliary(task param.FullBatchTask) bool {
	return task == param.Product || task == param.ValidationLoss
}
