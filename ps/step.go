package ps

import (
	"cmp"
	"encoding/json"
	"math"

	"parley/internal/param"
	"parley/ps/optim"
)

// ProgressReporter is a State or Solver that reports how far its method has come. rows are those of the current round.
type ProgressReporter interface {
	Progress(rows int64) optim.Progress
}

// ValidationReporter is a State whose method measures validation rows in the last round of each epoch.
type ValidationReporter interface {
	// Validation returns Step.Validation for the epoch that the last round has ended, or "".
	Validation() string
}

// OutcomeReporter is a State that judges its own result.
type OutcomeReporter interface {
	// Outcome returns the zero value until the method has ended.
	Outcome() param.Outcome
}

// Step is the progress of a full-batch method in an epoch. It never affects training.
type Step struct {
	Known    bool // false for earlier epochs that a snapshot has left out
	Accepted bool // the epoch's loss is that of a point which the method has accepted
	// Fold, Weight and Done are as in optim.Progress.
	Fold         int
	Weight, Done float64
	// Excess is the convergence measure divided by its threshold, so the method converges when it falls to 1. It is 0
	// if the step was not accepted or the method has no threshold.
	Excess float64
	// Validation is a JSON object with the metrics of each set of validation rows, or "".
	Validation string        `json:",omitempty"`
	Outcome    param.Outcome `json:",omitzero"` // only in the last epoch
}

// Steps returns a Step for each of the Tallies, or none unless the state reports progress, a validation or an outcome.
// The caller must not change them.
func (r *Range) Steps() []Step { return r.steps }

// progress returns nil for a method that reports none.
func (r *Range) progress() *optim.Progress {
	if state, ok := r.solver().(ProgressReporter); ok {
		return new(cmp.Or(state.Progress(r.round.tally.Rows), r.restoredProgress))
	}
	return nil
}

// recordStep appends a Step if the round that was just applied has ended an epoch. before is the method's progress
// before that round.
func (r *Range) recordStep(before *optim.Progress) {
	if param.Round(r.version)%r.spec.PerTally != 0 {
		return
	}
	if state, ok := r.solver().(ValidationReporter); ok && state.Validation() != "" {
		r.appendStep(Step{Known: true, Accepted: true, Validation: state.Validation()})
	}
	if state, ok := r.solver().(OutcomeReporter); ok && state.Outcome() != (param.Outcome{}) {
		r.appendStep(Step{Known: true, Accepted: true, Outcome: state.Outcome()})
	}
	if before == nil {
		return
	}
	r.restoredProgress = optim.Progress{}
	now := r.progress()
	step := Step{Known: true, Accepted: !before.Auxiliary && now.Objective != before.Objective, Fold: before.Fold, Weight: before.Weight, Done: now.Done}
	if now.Measure == 0 && before.Objective != 0 {
		now.Measure = before.Objective - now.Objective
	}
	if excess := now.Measure / now.Threshold; step.Accepted && excess > 0 && excess <= math.MaxFloat64 {
		step.Excess = excess
	}
	r.appendStep(step)
}

// appendStep adds the step of the last epoch, after unknown ones for the earlier epochs that lack theirs.
func (r *Range) appendStep(step Step) {
	r.steps = append(append(r.steps, make([]Step, max(0, len(r.tallies)-1-len(r.steps)))...), step)
}

// savedProgress is what a snapshot has for display. Without it, the losses of the epochs around a move or a rollback
// would be reported as if no rows had been held out, and no step rejected.
type savedProgress struct {
	Steps   []Step `json:",omitempty"` // the last ones, which the coordinator may not have seen yet
	Current optim.Progress
}

// saveProgress returns the JSON of a savedProgress, or nil.
func (r *Range) saveProgress() json.RawMessage {
	const mostSteps = 64
	saved := savedProgress{Steps: r.steps[max(0, len(r.steps)-mostSteps):]}
	if state, ok := r.solver().(ProgressReporter); ok {
		saved.Current = cmp.Or(state.Progress(0), r.restoredProgress) // a snapshot has no rows of the next round
	} else if len(r.steps) < max(1, len(r.tallies)) { // the last epoch has no step
		return nil
	}
	text, _ := json.Marshal(saved) // nil if a number is not finite
	return text
}

// loadProgress is the inverse of saveProgress, once the tallies are restored.
func (r *Range) loadProgress(text json.RawMessage) {
	var saved savedProgress
	if json.Unmarshal(text, &saved) == nil && len(saved.Steps) <= len(r.tallies) {
		r.steps = append(make([]Step, len(r.tallies)-len(saved.Steps)), saved.Steps...)
		r.restoredProgress = saved.Current
	}
}
