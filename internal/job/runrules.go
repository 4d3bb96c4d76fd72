package job

import "parley/internal/job/kind"

// RunRules is the version of this release's training rules: its arithmetic, its division of the work, and the messages
// of a job. Raise it when any of these changes, and keep no code for the earlier version. Nodes of different versions
// then never work on the same job, and interrupted jobs are migrated (docs/adr/0050-one-implementation.md).
const RunRules = 23

// Run.Rules never selects an algorithm. The methods below say only what the checkpoints of earlier versions mean: which
// rows and features their parameters belong to, and in which units and layout they are stored. Version 1 is written as 0.

// RoundsLabels reports whether labels are only rounded to float32, instead of being read as the loss needs them.
func (r *Run) RoundsLabels() bool { return r.Rules < 2 }

// FitsHeldOutRows reports whether the rows of a random holdout count in the statistics of the features.
func (r *Run) FitsHeldOutRows() bool { return r.Rules < 4 }

// MayHaveCounts reports whether the job has weights, and could treat them as counts.
func (j *Job) MayHaveCounts() bool {
	return j.Data.Weight != nil && j.Run.Rules >= 3 && j.Task == nil && !j.IsStream() && len(j.Model.About().Losses) > 0 &&
		!j.Model.RowLoss().Ranks
}

// WeightsSVD reports whether the sample weights count in the matrix that lsi decomposes.
func (r *Run) WeightsSVD() bool { return r.Rules >= 9 }

// HasRawUnits reports whether the parameters are those of raw rows, whatever the method and the penalty.
func (r *Run) HasRawUnits() bool { return r.Rules < 2 }

// HasPenaltyFactors reports whether the job's explicit penalty is solved in standardized units, with a factor for
// each parameter. Otherwise its rows are not scaled, as in the solvers of inference and additive models.
func (j *Job) HasPenaltyFactors() bool {
	return j.Model.RawPenalty && j.Run.Rules >= 3 && !j.Model.Inference && !j.Additive()
}

// SparseCounts reports whether the parameters are counts that are stored and sent as topicmath.SparseRows. Streams
// have dense counts.
func (j *Job) SparseCounts() bool {
	return j.Model.About().Values == kind.TermCounts && j.Run.Rules >= 3 && !j.IsStream()
}

// MayHaveShortState reports whether the job's checkpoints may lack the parts of a range's state that were added later.
// That is so for all of release 0.2.1 and earlier, for those of nmf from before it extrapolated, and for those of
// additive models and als up to release 0.6.0.
func (j *Job) MayHaveShortState() bool {
	return j.Run.Rules < 3 || j.Run.Rules < 14 && j.Method().Name == "hals" || j.Run.Rules < 15 && j.Method().HasTerms ||
		j.Run.Rules < 17 && j.Method().Name == "als"
}

// HasRoughTopics reports whether the job's saved nmf model finds a row's topic weights by coordinate descent alone.
func (r *Run) HasRoughTopics() bool { return r.Rules < 9 }

// HasUndividedPasses reports whether the job's rounds are counted as for a small vocabulary, whatever its size: a pass
// of nmf is one round, and lsi leaves one pass for every MeasuredTogether topics.
func (r *Run) HasUndividedPasses() bool { return r.Rules < 9 }

// HasEvenRanges reports whether the ranges of a mini-batch method have equal sizes, and the tail of a network has one
// range. Otherwise they follow the traffic.
func (j *Job) HasEvenRanges() bool { return j.Run.Rules < 11 || j.IsStream() }

// TopicsNeedLabel reports whether a topic model takes a column that is named like a label for one. It is then a part of
// the transform, and so of the plan that the checkpoints belong to.
func (r *Run) TopicsNeedLabel() bool { return r.Rules < 12 }

// HasFixedDefaults reports whether the job has begun under a release that chose hardly any settings of a named optimizer
// from the data. A stream stores no such choices, so it must do without them for good.
func (r *Run) HasFixedDefaults() bool { return r.Rules < 13 }

// HasEarlierDefaults reports whether the job has the defaults of releases up to 0.7.0. These refitted no job unasked,
// had trees validate on random rows, and gave a tuned fm the squared loss.
func (r *Run) HasEarlierDefaults() bool { return r.Rules < 19 }

// WithDefaultsOf returns j as the release that has begun an earlier job would have read it, so that a changed default
// or encoding does not make it another job.
func (j *Job) WithDefaultsOf(earlier *Job) *Job {
	former := *j
	const then, now = 200, 1000 // the passes of lsi up to 0.5.0, and since
	if earlier.Run.Rules < 9 && j.Model.Block != 0 && earlier.Model.Passes == then && j.Model.Passes == now {
		former.Model.Passes, former.Run.Epochs = then, then
	}
	const formerTolerance = 1e-5 // of nmf on text, up to version 16 of the rules
	if earlier.Run.Rules <= 16 && j.factorizesText() &&
		earlier.Model.Tolerance == formerTolerance && j.Model.Tolerance == nmfTextTolerance {
		former.Model.Tolerance = formerTolerance
	}
	if earlier.Run.HasFixedDefaults() && j.Auto != nil && j.Auto.Given && (earlier.Auto == nil || earlier.Auto.Given) {
		former.Auto = earlier.Auto
	}
	if loss := j.Model.OpenLoss; loss != nil && earlier.Model.OpenLoss != nil {
		former.Model.OpenLoss = new(*loss)
		former.Model.OpenLoss.Squared = earlier.Model.OpenLoss.Squared
	}
	if earlier.Run.HasEarlierDefaults() {
		former.Data.Refit = j.Data.Refit && (earlier.Data.Refit || !losesIDsToHoldout(j))
		former.Data.NoSplit = false
	}
	// The name of an optimizer was enough to deny a network its linear baseline.
	if earlier.Run.HasFixedDefaults() && j.Search != nil && earlier.Search != nil && !earlier.Search.Baseline {
		former.Search = new(*j.Search)
		former.Search.Baseline = false
	}
	// Up to version 19 of the rules, a user's own model had a fixed number of epochs.
	if earlier.Run.Rules <= 19 && j.Model.About().RunsCode && earlier.Search == nil {
		former.Search = nil
	}
	if sameEarlier(j.Data.Earlier, earlier.Data.Earlier) {
		former.Data.Earlier = earlier.Data.Earlier
	}
	return &former
}

// Renewed returns the job under this release's training rules. A job is renewed once its features are fitted.
func (j *Job) Renewed() *Job {
	if j.Run.Rules == RunRules {
		return j
	}
	renewed := *j
	renewed.Run.Rules = RunRules
	if j.Run.HasRawUnits() { // jobs of these rules lack settings that the parser now derives, so add them
		renewed.Model.RawPenalty = j.Model.L1 != 0 || j.Model.L2 != 0
		if j.Auto == nil && j.Optimizer.Kind == "newton" {
			renewed.Auto = &AutoSettings{Rules: AutoRules, Given: true}
		}
	}
	return &renewed
}

// HasRetiredSolver reports whether a completed job was trained by a solver that this release does not have: the first
// lbfgs, newton without settings or with an undamped Hessian, or that of additive models with one range. At most the
// weights of its checkpoints are of use.
func (j *Job) HasRetiredSolver() bool {
	s := j.Run.Solver
	return j.Method().Name == "lbfgs" || j.Method().Name == "newton" && (s == nil || s.Exact && !s.Damped) ||
		j.Method().HasTerms && j.Run.Rules < 10
}

// Continuing returns the job with which j resumes from a checkpoint. It has the settings of completed, the checkpoint's
// job with all automatic choices made, but the data and the placement of j.
func (j *Job) Continuing(completed *Job) *Job {
	next := completed.placedLike(j)
	next.Data = j.Data
	return next
}

// MayComplete reports whether completed, a job with all automatic choices made, can have resulted from j. It compares
// only the main settings that j fixes, since the choices of an earlier release cannot be repeated.
func (j *Job) MayComplete(completed *Job) bool {
	m, c := &j.Model, &completed.Model
	if j.Run.Rules != completed.Run.Rules || j.Run.Seed != completed.Run.Seed || m.InitSHA256 != c.InitSHA256 {
		return false
	}
	if j.Search != nil || completed.Run.Validation != nil || len(m.AutoKeys) > 0 {
		return completed.Run.Validation == nil // a search may end with another kind, and may choose any of the rest
	}
	samePenalty := m.L1 == c.L1 && (m.L2 == c.L2 || m.L2 == 0)
	sameOptimizer := j.AutoRounds || j.Optimizer == completed.Optimizer
	sameSteps := j.Auto != nil || j.AutoTopics != nil || sameOptimizer && j.Run.Epochs == completed.Run.Epochs
	return samePenalty && sameSteps
}
