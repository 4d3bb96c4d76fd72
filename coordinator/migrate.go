package coordinator

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// migrate continues a job from the checkpoints that it wrote under earlier training rules, and reports whether there
// are any. This release may choose other settings for the job, so its plan does not identify them. The job goes on with
// the settings in the checkpoint instead, under today's arithmetic (docs/adr/0050-one-implementation.md).
func (t *trainingWorkflow) migrate(found []FoundCheckpoint) bool {
	if t.submitted.Run.Rules == job.RunRules {
		return false
	}
	for _, last := range slices.Backward(found) {
		earlier := t.planOf(last)
		if earlier == nil {
			continue
		}
		if earlier.Job.HasRawUnits() {
			t.logf("resume", "", "the checkpoint is from release 0.2.0 or earlier, whose data hash cannot be compared: only the size of the data was checked")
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

// planOf returns the plan that a checkpoint was written under, or nil unless it is of this job, data and features.
func (t *trainingWorkflow) planOf(f FoundCheckpoint) *plan.Plan {
	completed, err := job.Decode(f.Spec)
	own := strings.HasSuffix(f.Dir, "-"+string(t.id)) // else the job file may have changed since
	if err != nil || completed.Run.Rules > job.RunRules || !own && !t.submitted.MayComplete(completed) {
		return nil
	}
	p := t.data.plan.For(t.job.Continuing(completed))
	if p.Hash() == f.PlanHash {
		return p
	}
	// The first releases hashed the data in another way. So a checkpoint of another run is too easy to mistake.
	if completed.HasRawUnits() && !f.Optional && p.Keys == f.Keys && p.Rounds == f.Rounds {
		return p
	}
	return nil
}

// keepState has the ranges restored from the checkpoints of an earlier plan, the last of which is given.
func (t *trainingWorkflow) keepState(earlier *plan.Plan, last FoundCheckpoint, found []FoundCheckpoint) {
	t.logf("resume", "", "the checkpoint is from an earlier release: the job keeps the settings that were chosen then")
	if t.data.plan.Hash() != earlier.For(earlier.Job.Renewed()).Hash() {
		t.planner.chosen = nil // they would explain settings that the job does not have
	}
	t.job, t.data.plan, t.restartJob = earlier.Job, earlier, t.submitted
	t.ranges.resize(len(earlier.Ranges))
	t.workers.resize(t.job.Run.Workers)

	b := t.checkpoints
	for _, f := range found {
		if f.PlanHash != last.PlanHash && t.planOf(f) == nil {
			continue
		}
		if f.DataHash != earlier.Train.SHA256 && earlier.ReordersRows() { // the rest of the epoch would miss some rows
			f.Version -= f.Version % param.Version(earlier.PerEpoch)
		}
		b.done = append(b.done, f.Checkpoint)
	}
	scores := slices.Clone(last.Scores)
	if earlier.WeighsStop() && t.job.FitsHeldOutRows() { // the same releases did not weigh their scores
		for i := range scores {
			scores[i] = Score(math.NaN()) // which any later score beats
		}
	}
	if t.trials.scores = scores; len(scores) == 0 {
		t.trials = trialSearch{}
	}
	t.stopping.restore(scores, b.newest().Version)
	t.ranges.epochs, _ = earlier.Position(param.Round(b.newest().Version))
}

// keepWeights has today's solver start from the weights of a checkpoint. The problem is convex, so the rest of a
// solver's state only saves passes.
func (t *trainingWorkflow) keepWeights(earlier *plan.Plan, f FoundCheckpoint) {
	from := fmt.Sprintf("the weights of round %d", f.Version)
	switch p := t.data.plan; {
	case t.job.Model.Init != "": // the solver takes its first weights for the prior
		from = "model.init"
	case p.Wide(), t.submitted.Open != nil && t.submitted.Open.L2: // weights that have seen a fold mislead its validation
		from = "scratch"
	default:
		t.seed = &plan.Seed{Dir: f.Dir, Leaf: earlier.Job.Method().Alignment(p.Width), From: earlier.Scaling, To: p.Scaling}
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
