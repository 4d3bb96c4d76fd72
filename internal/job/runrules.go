package job

import "parley/internal/job/compat"

// Has reports whether the job's version of the training rules has a behavior.
func (j *Job) Has(b compat.RunBehavior) bool { return j.Run.Rules.Has(b) }

// PoolsCurvature reports whether the preconditioner of the job is the same for all classes.
func (j *Job) PoolsCurvature() bool {
	return j.Has(compat.PooledCurvature) && j.Method().Name == "lbfgs"
}

// HasPenaltyFactors reports whether the job's explicit penalty is solved in standardized units, with a factor for
// each parameter. Before version 3 of the training rules such jobs trained on unscaled rows, as the solvers of
// inference and additive models do.
func (j *Job) HasPenaltyFactors() bool {
	return j.Model.RawPenalty && j.Has(compat.PenaltyFactors) && !j.Model.Inference && !j.Additive()
}

// FitsPilot reports whether the job leaves the penalty of adagrad to a pilot fit on a sample (choice.Pilot).
func (j *Job) FitsPilot() bool {
	return j.Has(compat.PilotFit) && j.Open != nil && j.Open.Given && j.Open.L2
}

// MayHaveCounts reports whether the job has weights, and could treat them as counts.
func (j *Job) MayHaveCounts() bool {
	return j.Data.Weight != nil && j.Has(compat.WeightsAsCounts) && j.Task == nil && !j.IsStream() && len(j.Model.About().Losses) > 0
}
