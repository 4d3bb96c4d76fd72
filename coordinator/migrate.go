package coordinator

// This file resumes a job from the checkpoints of an earlier release. trainingWorkflow.chooseCheckpoints calls it when
// no checkpoint has the hash of today's plan. node/agent/migrate.go is the servers' half.
//
// A checkpoint belongs to the plan whose hash it stores, and that hash covers the data and the settings. The training
// rules (Run.Rules) number the versions of Parley's arithmetic, and job.RunRules is that of this release. The
// submitted job is the user's, and a completed job also has all settings that were chosen automatically. A checkpoint
// stores its completed job in Spec. HasRawUnits marks the first rules, those of releases up to 0.2.0.
//
// There are two ways to go on. keepState restores the ranges in full. If the checkpoint's solver is retired, so that
// this release no longer has it, keepWeights starts the job anew, if possible from a plan.Seed with its weights.

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
)

// mayMigrate reports whether the job looks for checkpoints whose settings this release may not choose: it is of an
// earlier release, or has its fitted data from one of them. A job that publishes starts over instead.
func (t *trainingWorkflow) mayMigrate() bool {
	b := t.checkpoints
	isBegun := t.submitted.Run.Rules != job.RunRules || t.hasRecalled
	return isBegun && b.offReason == "" && b.searchesCheckpoints() && !t.job.Publishes()
}

// migrate resumes a job from checkpoints that were written under earlier training rules (job.RunRules), and reports
// whether it found any. This release may choose other settings for the same job, so the plan hash does not match those
// checkpoints. The job continues with the settings stored in the checkpoint, but with this release's arithmetic
// (docs/adr/0050-one-implementation.md).
func (t *trainingWorkflow) migrate(found []FoundCheckpoint) bool {
	if !t.mayMigrate() {
		return false
	}
	for _, last := range slices.Backward(found) {
		earlier := t.planOf(last)
		if earlier == nil {
			continue
		}
		if earlier.Job.Run.HasRawUnits() {
			t.logf("resume", "", "the checkpoint is from release 0.2.0 or earlier, whose data hash cannot be "+
				"compared: only the size of the data was checked")
		}
		if earlier.Job.HasRetiredSolver() {
			t.keepWeights(earlier, last)
		} else {
			t.keepState(earlier, last, found)
		}
		return true
	}
	return false
}

// planOf returns the plan that a checkpoint was written under, or nil unless it is of this job, data and features. A
// checkpoint of another job ID is accepted only if the submitted job could have been completed to its job
// (MayComplete).
func (t *trainingWorkflow) planOf(f FoundCheckpoint) *plan.Plan {
	completed, err := job.Decode(f.Spec)
	own := strings.HasSuffix(f.Dir, "-"+string(t.id)) // else the job file may have changed since
	if err != nil || completed.Run.Rules > job.RunRules || !own && !t.submitted.MayComplete(completed) {
		return nil
	}
	// Continuing returns a job with the checkpoint's settings, but the data and the placement of the current job. For
	// makes its plan.
	p := t.data.plan.For(t.job.Continuing(completed))
	if p.Hash() == f.PlanHash {
		return p
	}
	// Releases up to 0.2.0 hashed the data differently, so only the numbers of parameters (Keys) and of rounds can be
	// compared. That check is too weak to accept an Optional checkpoint, which is of another run or of a finished one.
	if completed.Run.HasRawUnits() && !f.Optional && p.Keys == f.Keys && p.Rounds == f.Rounds {
		return p
	}
	return nil
}

// keepState switches the job to the plan of an earlier release, so that the ranges are restored from that plan's
// checkpoints among found. last is the newest of them.
func (t *trainingWorkflow) keepState(earlier *plan.Plan, last FoundCheckpoint, found []FoundCheckpoint) {
	t.logf("resume", "", "the checkpoint is from an earlier release: the job keeps the settings that were chosen then")
	// Renewed puts a job under this release's rules, so the hashes differ only if the settings do. In that case the
	// explanations of today's automatic choices are dropped.
	if t.data.plan.Hash() != earlier.For(earlier.Job.Renewed()).Hash() {
		t.planner.chosen = nil // they would explain settings that the job does not have
		t.planner.unlogged = nil
	}
	t.job = earlier.Job
	t.data.plan = earlier
	// Machine.Restart must derive the settings from the submitted job again.
	t.restartJob = t.submitted
	t.ranges.resize(len(earlier.Ranges))
	t.workers.resize(t.job.Run.Workers)

	b := t.checkpoints
	for _, f := range found {
		// Checkpoints of other jobs, data or features are left out.
		if f.PlanHash != last.PlanHash && t.planOf(f) == nil {
			continue
		}
		// A different data hash marks a checkpoint of a release up to 0.2.0, and ReordersRows says that those may have
		// read the rows of an epoch in another order. So the epoch restarts: continuing in its middle could miss rows.
		if f.DataHash != earlier.Train.SHA256 && earlier.ReordersRows() {
			f.Version -= f.Version % param.Version(earlier.PerEpoch)
		}
		b.complete = append(b.complete, f.Checkpoint)
	}
	scores := slices.Clone(last.Scores)
	// WeighsStop says that early stopping now uses the loss with class weights. FitsHeldOutRows marks the rules before
	// version 4, whose releases stored unweighted scores, which are not comparable.
	if earlier.WeighsStop() && t.job.Run.FitsHeldOutRows() {
		buffer.Fill(scores, Score(math.NaN())) // any later score beats NaN
	}
	// The scores are those of the trials of a hyperparameter search, or of the epochs under run.stop.
	t.trials.scores = scores
	if len(scores) == 0 {
		t.trials = trialSearch{}
	}
	t.stopping.restore(scores, b.newest().Version)
	// The epochs before the checkpoint get no events in the log again.
	t.ranges.loggedEpochs, _ = earlier.Position(param.Round(b.newest().Version))
}

// keepWeights warm-starts the current solver from the weights in a checkpoint of a retired solver. The problem is
// convex, so dropping the rest of the old solver's state costs some passes but leads to the same optimum. HasTerms
// marks an additive model, whose terms (Model.Basis) a search on a sample has chosen. In the seed, Leaf is the number
// of parameters at whose multiples the checkpoint's ranges begin, and From and To are the scaling of the features then
// and now.
func (t *trainingWorkflow) keepWeights(earlier *plan.Plan, f FoundCheckpoint) {
	from := fmt.Sprintf("the weights of round %d", f.Version)
	switch p := t.data.plan; {
	// The solver treats its initial weights as the prior, so they must be those of model.init.
	case t.job.Model.Init != "":
		from = "model.init"
	// Up to round 2, the earlier solver of additive models may still have been receiving its starting point.
	case p.Job.Method().HasTerms && f.Version > 2 && reflect.DeepEqual(earlier.Job.Model.Basis, p.Job.Model.Basis):
		// Slopes has an element for each output of the model.
		t.seed = &plan.Seed{Dir: f.Dir, Leaf: 1, Outputs: len(p.Job.Model.Basis.Slopes)}
	// The search was repeated, and has chosen other terms. Its own fit is only a few passes from the optimum.
	case earlier.Job.Method().HasTerms, p.Job.Method().HasTerms:
		from = "its fit to the sample"
	// A Wide model, which is too large for dense storage, gets no seed. And if the L2 strength is still to be chosen
	// (Auto.L2), weights trained on all rows would leak into the validation folds.
	case p.Wide(), t.submitted.Auto != nil && t.submitted.Auto.L2:
		from = "scratch"
	default:
		t.seed = &plan.Seed{
			Dir:  f.Dir,
			Leaf: earlier.Job.Method().Alignment(p.Width),
			From: earlier.Scaling,
			To:   p.Scaling,
		}
	}
	t.logf("resume", "", "the checkpoint is from a solver of an earlier release: today's solver starts from %s", from)
}

// Seed returns the weights that ranges begin with while the job has no checkpoint of its own, or nil.
func (m *Machine) Seed() *plan.Seed {
	if t, ok := m.flow.(*trainingWorkflow); ok {
		return t.seed
	}
	return nil
}
