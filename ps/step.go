package ps

import (
	"cmp"
	"encoding/json"
	"math"

	"parley/internal/param"
	"parley/ps/optim"
)

// This file records how a full-batch method progresses, for progress bars and reports. At the end of each epoch, a
// Range asks the method's State or Solver through the interfaces below, and keeps the answer as a Step. Servers send
// the steps to the coordinator with their heartbeats.
//
// Such a method evaluates a trial point in a pass, and then accepts or rejects it. Its optim.Progress has the
// Objective at the last accepted point, and a Measure that has to fall to a Threshold for convergence. A pass is
// Auxiliary if it evaluates no trial point, but a Hessian product or a validation loss. A fold is a part of the rows
// that cross-validation holds out.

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

	// Fold is the fold that the epoch held out, from 1, or 0 for none.
	Fold int
	// Weight is the total sample weight of the rows that the epoch trained on. A held-out fold counts among the epoch's
	// rows but adds no loss, so the coordinator divides the summed loss of such an epoch by Weight instead.
	Weight float64
	// Done is the completed share of the method's work, or 0 if that is unknown.
	Done float64
	// Excess is the convergence measure divided by its threshold, so the method converges when it falls to 1. It is 0
	// if the step was not accepted or the method has no threshold.
	Excess float64
	// Validation is a JSON object with the metrics of each set of validation rows, or "".
	Validation string `json:",omitempty"`
	// Outcome is the method's judgement of its result. It is set only in the last epoch.
	Outcome param.Outcome `json:",omitzero"`
}

// Steps returns a Step for each epoch that has ended, or none unless the state reports progress, a validation or an
// outcome. The caller must not change them.
func (r *Range) Steps() []Step { return r.progress.steps }

// progressLog keeps the Steps of a range. Its methods take the solver of the range's full-batch method (Range.solver),
// which is nil under an update rule, and ask it through whichever of the reporter interfaces it implements. Their
// parameter epochs is the number of epochs that have ended.
type progressLog struct {
	// steps has an element for each epoch up to the last one for which the solver has reported anything.
	steps []Step
	// restored is the progress that a snapshot had. It stands in for the solver's own until the end of that epoch, as
	// long as the solver reports the zero value.
	restored optim.Progress
}

// current returns the solver's progress in a round of so many rows, or nil if it is not a ProgressReporter.
func (l *progressLog) current(solver any, rows int64) *optim.Progress {
	if reporter, ok := solver.(ProgressReporter); ok {
		return new(cmp.Or(reporter.Progress(rows), l.restored))
	}
	return nil
}

// recordEpoch appends the Step of the epoch that has just ended. rows are those of its last round, and before is the
// result of current before that round was applied, which is nil unless the solver is a ProgressReporter.
func (l *progressLog) recordEpoch(solver any, epochs int, rows int64, before *optim.Progress) {
	if reporter, ok := solver.(ValidationReporter); ok && reporter.Validation() != "" {
		l.appendStep(epochs, Step{Known: true, Accepted: true, Validation: reporter.Validation()})
	}
	if reporter, ok := solver.(OutcomeReporter); ok && reporter.Outcome() != (param.Outcome{}) {
		l.appendStep(epochs, Step{Known: true, Accepted: true, Outcome: reporter.Outcome()})
	}
	if before == nil {
		return
	}
	l.restored = optim.Progress{}
	now := l.current(solver, rows)
	// The epoch's pass was made with the fold and the weight from before, since applying it may have begun another
	// fold.
	step := Step{
		Known:    true,
		Accepted: !before.Auxiliary && now.Objective != before.Objective, // only an accepted point changes it
		Fold:     before.Fold,
		Weight:   before.Weight,
		Done:     now.Done,
	}
	// A method without a measure of its own is judged by the decrease of its objective.
	if now.Measure == 0 && before.Objective != 0 {
		now.Measure = before.Objective - now.Objective
	}
	// Without a threshold the quotient is infinite or NaN, and Excess stays 0.
	if excess := now.Measure / now.Threshold; step.Accepted && excess > 0 && excess <= math.MaxFloat64 {
		step.Excess = excess
	}
	l.appendStep(epochs, step)
}

// appendStep adds the step of the last epoch, after unknown ones for the earlier epochs that lack theirs.
func (l *progressLog) appendStep(epochs int, step Step) {
	unknown := make([]Step, max(0, epochs-1-len(l.steps)))
	l.steps = append(append(l.steps, unknown...), step)
}

// savedProgress is what a snapshot has for display. Without it, the losses of the epochs around a move or a rollback
// would be reported as if no rows had been held out, and no step rejected.
type savedProgress struct {
	Steps   []Step         `json:",omitempty"` // the last ones, which the coordinator may not have seen yet
	Current optim.Progress // the progress in the epoch that is running
}

// maxSavedSteps bounds the steps in a snapshot, so that its header stays small in a long run. The coordinator learns of
// steps from heartbeats, so it can lack only the latest.
const maxSavedSteps = 64

// save returns the JSON of a savedProgress, or nil if there is nothing to save.
func (l *progressLog) save(solver any, epochs int) json.RawMessage {
	saved := savedProgress{Steps: l.steps[max(0, len(l.steps)-maxSavedSteps):]}
	if reporter, ok := solver.(ProgressReporter); ok {
		saved.Current = cmp.Or(reporter.Progress(0), l.restored) // a snapshot has no rows of the next round
	} else if len(l.steps) < max(1, epochs) { // the last epoch has no step
		return nil
	}
	text, _ := json.Marshal(saved) // nil if a number is not finite
	return text
}

// load is the inverse of save. It ignores text that is missing or malformed, since training does not depend on it.
func (l *progressLog) load(text json.RawMessage, epochs int) {
	var saved savedProgress
	if json.Unmarshal(text, &saved) == nil && len(saved.Steps) <= epochs {
		l.steps = append(make([]Step, epochs-len(saved.Steps)), saved.Steps...)
		l.restored = saved.Current
	}
}
