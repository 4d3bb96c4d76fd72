package coordinator

// This file implements data.refit (docs/adr/0055-refit.md). The first fit holds rows out, to measure the model and
// choose its settings. The trainingWorkflow then starts the job over on all rows, with those settings, and saves the
// model of that second fit with the holdout metrics of the first.
//
// A fit is here a whole run from scanning the data to evaluating the model, and not only the phase Fitting. A job with
// run.publish compares its model with the output's current version, and publishes it only if it meets the requirements.
// Scores are the validation losses of the trials of a hyperparameter search (trials.go), and determine the plan that
// follows it. A choice.Decision is an automatic setting with its reason, for the log and the report.

import (
	"bytes"
	"encoding/gob"
	"reflect"
	"slices"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/job"
	"parley/internal/numeric/conformal"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// FirstFit is what a job with data.refit keeps of its first fit, which has held rows out. The persisted state and the
// checkpoints of the second fit store it, so that the first fit is not repeated (docs/adr/0055-refit.md).
type FirstFit struct {
	// Plan is the hash of its plan. A resumed job recognizes its own first fit by Plan, Scores and Goal.
	Plan string
	// Scores are those of the search that led to that plan.
	Scores []Score `json:",omitempty"`
	// Goal is model.threshold, the rule for choosing a classifier's decision threshold. The plan's hash leaves it out.
	Goal *job.Threshold `json:",omitempty"`

	// Refitted has what the job of the second fit takes over, such as the number of epochs.
	Refitted job.Refitted
	// CutTrial is the trial, from 1, before which run.time_limit or run.cut has ended the search, or 0.
	CutTrial int `json:",omitempty"`
	// Holdout is the metric.Summary of the held-out rows, in gob, since JSON has no NaN.
	Holdout []byte
	// Train is that of its training rows. Earlier releases stored none.
	Train []byte `json:",omitempty"`
	// Split describes how data.split has divided the rows, and is nil without that setting.
	Split *plan.SplitSummary `json:",omitempty"`
	// Intervals calibrates prediction intervals from the held-out rows. It is nil except for a regression.
	Intervals *conformal.Calibration `json:",omitempty"`
	// Decisions are those for the report that the second fit does not make again.
	Decisions []choice.Decision `json:",omitempty"`
	// Warnings are those that the second fit cannot derive from Holdout.
	Warnings []param.Warning `json:",omitempty"`
	// Comparison is nil unless the job publishes. Only the first fit has rows to compare the current version on.
	Comparison *artifact.Comparison `json:",omitempty"`
	// Logged has the value of each setting that it has chosen, as text, by the key.
	Logged map[string]string `json:",omitempty"`
}

// keepChoices records the settings that the first fit has chosen. j is its completed job. Only a recommender has
// SettingsToKeep, those of job.KeptKeys. For other kinds they are nil.
func (f *FirstFit) keepChoices(j *job.Job, chosen []choice.Decision) {
	f.Refitted.Settings = j.Model.SettingsToKeep()
	f.Logged = map[string]string{}
	for _, d := range chosen {
		f.Logged[d.Key] = d.ValueText()
		// The second fit takes these as given, so the report would not say how they were chosen.
		if f.Refitted.Settings != nil && slices.Contains(job.KeptKeys, d.Key) {
			f.Decisions = append(f.Decisions, d)
		}
	}
}

// EpochChooser is the hook of a kind whose method chooses the number of epochs by validation while it trains.
type EpochChooser interface {
	// ChosenEpochs returns that number from parleyv1.Saved.Measured, or 0 if the job has fixed it.
	ChosenEpochs(j *job.Job, statistics []float64) int
	// LimitWarnings warns if that number is the most that the job allows, which the second fit could not tell.
	LimitWarnings(j *job.Job, statistics []float64) []param.Warning
}

// endFirstFit begins the second fit when the first has been evaluated. statistics is nil unless the kind is an
// EpochChooser. The second fit takes over the number of epochs if such a kind or early stopping has chosen it.
func (t *trainingWorkflow) endFirstFit(statistics []float64) {
	j := t.job
	// sums has the summary of the metrics of each set of rows. threshold is the decision threshold that was chosen on
	// the holdout, with the decisions about that choice.
	holdout := t.model.sums[plan.SetHoldout]
	threshold := t.model.threshold
	first := &FirstFit{
		Plan:      t.data.plan.Hash(),
		Scores:    t.trials.scores,
		Goal:      j.Model.Threshold,
		Intervals: t.model.intervals,
		Decisions: slices.Concat(choice.Split(t.data.train.Folds), threshold.Decisions),
		Refitted: job.Refitted{
			Holdout:   j.Data.Holdout,
			Fold:      j.Data.Fold,
			Rows:      t.data.plan.TrainRows,
			Threshold: threshold.Value,
		},
		Warnings: slices.Concat(t.data.unseenClasses(holdout), selfcheck.AboutHoldout(t.data.train.Warnings)),
	}
	first.Refitted.FromEarlier = j.Model.About().RunsCode && t.data.plan.Reuse().ServersReadEarlier()
	// planner.chosen has the automatic settings of this fit.
	first.keepChoices(j, t.planner.chosen)
	first.Comparison = t.model.comparison
	first.CutTrial = t.cutSoFar().Trial
	if chooser, ok := t.hooks.(EpochChooser); ok {
		first.Refitted.Epochs = chooser.ChosenEpochs(j, statistics)
		first.Warnings = append(first.Warnings, chooser.LimitWarnings(j, statistics)...)
	} else if j.StopByEvaluation() != nil {
		first.Refitted.Epochs = t.stopping.epochs()
	}
	if folds := t.data.train.Folds; folds != nil {
		first.Split = &folds.SplitSummary
	}
	first.Holdout = encodeSummary(holdout)
	first.Train = encodeSummary(t.model.sums[plan.SetTrain])
	t.checkpoints.resume = false // the second fit has no checkpoints, or resumeSecondFit would have found them
	t.beginSecondFit(first)
}

// resumeSecondFit skips the first fit if a checkpoint has its results, and reports whether it did. That first fit must
// have had the plan and the model.threshold that this job has, and a comparison for run.publish that comparesAlike
// accepts.
func (t *trainingWorkflow) resumeSecondFit(found []FoundCheckpoint) bool {
	for _, f := range slices.Backward(found) {
		first := f.FirstFit
		if first == nil || !t.job.Data.Refits() || !t.comparesAlike(first) {
			continue
		}
		// planAfter gives the plan at which this job's own search would arrive with those scores.
		if first.Plan == t.planAfter(first.Scores).Hash() && reflect.DeepEqual(first.Goal, t.job.Model.Threshold) {
			t.beginSecondFit(first)
			return true
		}
	}
	return false
}

// beginSecondFit has all nodes drop the job, and starts it over without its holdout.
func (t *trainingWorkflow) beginSecondFit(first *FirstFit) {
	if t.checkpoints.stopReason != "" { // the job ends with the checkpoint that is being written
		return
	}
	t.orders = nil // those of the first fit that are still pending are obsolete
	// One server that can access the checkpoints marks those of the first fit as finished.
	marker := slices.IndexFunc(t.members, func(x *member) bool { return x.storage == storageVisible })
	for i, x := range t.members {
		// Again tells the node that the job will start over, and DonePlan names the plan whose checkpoints are
		// finished.
		end := &parleyv1.End{Reason: "its first fit has ended", Again: true}
		if i == marker {
			end.DonePlan = first.Plan
		}
		o := NewOrder(end)
		o.refit = true
		t.sendOrder(x.Node, o)
		// The node drops the job, so it must probe the checkpoint location and open the data again, unless it has
		// proved unable to read the data (excluded).
		x.storage = storageUnknown
		// Nor does it keep the settings of an earlier trial (outdated), or state from before a new coordinator took
		// over (hadState). unasked means that it has yet to be told to open the data.
		x.outdated = false
		x.hadState = false
		if x.trainer != excluded {
			x.trainer = unasked
		}
	}
	message := "the holdout is measured: the model is trained again on all rows (data.refit)"
	if kept := first.Refitted.Settings; kept != nil {
		message += ", with " + kept.String()
	}
	t.emit(Event{Kind: "refit", Message: message})
	// fitState has the ranges, workers and checkpoints of one fit, and reset clears the workflow's own progress.
	// restartJob would have a restart begin with the first fit's settings. submitted is the job as the user gave it.
	*t.fitState = *t.nextFit()
	t.reset(t.jobParts)
	t.data = jobData{}
	t.restartJob = nil
	t.job = t.submitted.SecondFit(first.Refitted)
	t.firstFit = first
	t.enter(Scanning)
}

// nextFit returns the state of a new fit. It keeps only what is listed here.
func (t *trainingWorkflow) nextFit() *fitState {
	f := newFitState(t.jobContext)
	// The era, the terms and the serial numbers of replicas (views) go on rising, so that late messages of the first
	// fit are ignored. floor is the lowest term that the new ranges accept, and restart returns one above all that were
	// used. minTerm is the lowest that this coordinator may give out.
	f.ranges.era = t.ranges.era + 1
	f.ranges.floor = t.workers.restart()
	f.ranges.view = t.ranges.view
	f.workers.minTerm = t.workers.minTerm
	// These belong to the job as a whole. They are why it has no checkpoints, its limits on nodes and the nodes that it
	// has chosen, which events it has logged once, and its counts of failures and of repeated rounds.
	f.checkpoints.offReason = t.checkpoints.offReason
	f.checkpoints.resume = t.checkpoints.resume
	f.placement.bounds = t.placement.bounds
	f.placement.idleReported = t.placement.idleReported
	f.placement.reserved = t.placement.reserved
	f.placement.gatherReported = t.placement.gatherReported
	f.recovery.flow = t
	f.recovery.restarts = t.recovery.restarts
	f.recovery.repeated = t.recovery.repeated
	return f
}

// encodeSummary encodes a summary for FirstFit, with a coarser histogram so that it stays small.
func encodeSummary(s *metric.Summary) []byte {
	encoded := new(bytes.Buffer)
	// Encoding cannot fail, since gob supports all types of a summary.
	return panics.Must(encoded, gob.NewEncoder(encoded).Encode(s.Coarsened())).Bytes()
}

// decodeSummary decodes the result of encodeSummary.
func decodeSummary(encoded []byte) *metric.Summary {
	s := new(metric.Summary)
	return panics.Must(s, gob.NewDecoder(bytes.NewReader(encoded)).Decode(s)) // endFirstFit has encoded it
}

// repeatsFirstFit reports whether an event of the second fit would only repeat what the first fit has said about the
// data and the settings. A setting that has another value now is news, since the saved model has that value.
func (d *jobContext) repeatsFirstFit(e Event) bool {
	if d.firstFit == nil {
		return false
	}
	// The second fit's decision about data.split would say that no rows are held out. An event with CodeSetting
	// announces an automatic setting, whose key is its Subject.
	if key := e.Decision.Subject; e.Code == artifact.CodeSetting && key != "data.split" {
		return d.firstFit.Logged[key] == e.Decision.Value
	}
	return slices.Contains([]string{"profile", "decision", "quarantine"}, e.Kind)
}
