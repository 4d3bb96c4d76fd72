package optim

import "parley/internal/param"

// Progress is how far a full-batch method has come, for display.
type Progress struct {
	// Objective is that of the accepted point, in the method's own units. It changes when a point is accepted.
	Objective float64
	// Fold is the fold that the current pass holds out, from 1, and Weight the sample weight of the other rows.
	Fold   int
	Weight float64
	// Auxiliary says that the current pass is not over a trial point, but a Hessian product or a validation.
	Auxiliary bool
	// The method converges when Measure has fallen to Threshold, which is 0 if it has no such rule. A Measure
	// of 0 stands for the last decrease of Objective.
	Measure, Threshold float64
	// Done is the completed share of a method with a fixed amount of work, otherwise 0.
	Done float64
}

// Auxiliary reports whether the pass of a task is not over a trial point.
func Auxiliary(task param.FullBatchTask) bool {
	return task == param.Product || task == param.ValidationLoss
}
