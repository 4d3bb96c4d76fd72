package coordinator

// This file collects the outcome of a job from the components of its Machine. The driver passes it to package report,
// which makes report.json of it, and then calls ReleaseData.
//
// A manifest describes a dataset's files, rows and features. The sets of rows are train, holdout and test, and a
// metric.Summary has the sums over one set from which its metrics follow. With data.refit a job has two fits: the first
// holds rows out and is measured on them, and the second trains the saved model on all rows. A job is cut if
// run.time_limit or run.cut ends it early. The phase Scanning is the one that users see as profiling.

import (
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// Result is the input of the report of a finished job.
type Result struct {
	// Train is the manifest of the training data. For a stream it describes only the first rows.
	Train *plan.Manifest
	// Test is that of the test data, or nil.
	Test *plan.Manifest
	// Plan is the one that the model was trained by.
	Plan *plan.Plan
	// Rows is the number of training rows in an epoch, or all that a stream has learned from.
	Rows int64
	// Rounds is the number of rounds that the saved model was trained for.
	Rounds param.Round
	// DataSHA256 is the hash of the training rows.
	DataSHA256 string
	// Stream is nil except for a stream job.
	Stream *artifact.Stream
	// Publication is the verdict of run.publish, as in artifact.Report. It may be nil.
	Publication *artifact.Publication
	// Split is nil without data.split.
	Split *plan.SplitSummary
	// Epochs is the number of whole epochs that the saved model was trained for.
	Epochs int
	// Trained is the number of epochs of this run, which is less if it was resumed. For a stream it is the fraction of
	// Rows that this job has learned from.
	Trained float64
	// SHA256 is the hash of the saved parameters.
	SHA256 string
	// Metrics has the metrics of each set of rows, by name.
	Metrics map[plan.Set]map[string]float64
	// Summaries has the sums behind Metrics.
	Summaries map[plan.Set]*metric.Summary
	// StandardError is that of the main metric on the test or held-out rows, or nil if there is none.
	StandardError *artifact.StandardError
	// Objective is the mean loss of the training rows + l2/2 · ‖w‖² + l1 · ‖w‖₁.
	Objective float64
	// ModelStatistics are numbers about the saved model that only the hooks of its kind interpret, such as the share of
	// each topic. See parleyv1.Saved.
	ModelStatistics []float64
	// Terms has the heaviest terms of each topic as JSON, for a topic model.
	Terms []byte
	// Quarantined counts the bad rows that were left out.
	Quarantined int64
	// Unknown counts the evaluated nonzeros whose column the model lacks.
	Unknown int64
	// Pushed counts the bytes of values that workers have pushed.
	Pushed int64
	// Pulled counts those that they have pulled.
	Pulled int64
	// Restarts counts the losses of nodes with work, and of stalled workers.
	Restarts int
	// Repeated counts the rounds that rollbacks have repeated.
	Repeated param.Version
	// Chosen has the settings that were chosen automatically.
	Chosen []choice.Decision
	// Threshold is the model's decision threshold, or nil without model.threshold.
	Threshold *float64
	// Warnings are about the job, its data and its model.
	Warnings []param.Warning
	// Overrides are the settings that repeat a run which the time limit has cut short, or nil.
	Overrides []string
	// ReadTime is the length of the phases Scanning and Fitting.
	ReadTime time.Duration
	// TrainTime lasts from the first round to the final evaluation.
	TrainTime time.Duration
	// EvaluateTime is the length of that evaluation.
	EvaluateTime time.Duration
	// Total is the time of the job, without that in the queue.
	Total time.Duration
	// Utilization says how busy the nodes were. It is nil if they were not measured.
	Utilization *artifact.Utilization
}

// Result returns the outcome of a training or stream job that is done.
func (m *Machine) Result() Result {
	r := m.flow.(modelProducer).result()
	r.Utilization = m.Timing().Utilization
	return r
}

// elapsed returns the time between two moments, but at least 0: from may have been recorded by an earlier coordinator
// whose clock was ahead.
func elapsed(from, to time.Time) time.Duration { return max(0, to.Sub(from)) }

// modelResult returns the part of a Result that does not depend on how the rows were read.
func (p *jobParts) modelResult() Result {
	between := func(first, later Phase) time.Duration { return elapsed(p.times[first], p.times[later]) }
	saved := p.model.saved
	threshold := p.model.threshold
	r := Result{
		Train:           p.data.train,
		Test:            p.data.test,
		Plan:            p.data.plan,
		SHA256:          saved.GetSha256(),
		ModelStatistics: saved.GetMeasured(),
		Terms:           saved.GetTerms(),
		Metrics:         p.model.metrics(),
		Summaries:       p.model.sums,
		Restarts:        p.recovery.restarts,
		Repeated:        p.recovery.repeated,
		Chosen:          slices.Concat(p.planner.chosen, threshold.Decisions),
		Threshold:       threshold.Value,
		ReadTime:        between(Scanning, Preparing),
		TrainTime:       between(Training, Evaluating),
		EvaluateTime:    between(Evaluating, Saving),
		Total:           between(Waiting, Done),
	}
	if sum := r.Summaries[plan.SetTrain]; sum != nil {
		// Penalty is the value of the L2 and L1 terms at the saved weights.
		r.Objective = sum.MeanLoss() + saved.GetPenalty()
	}
	r.Warnings = append([]param.Warning{}, slices.Concat(p.job.KeyWarnings(), r.Train.Warnings, p.nodeWarnings)...)
	if r.Test != nil {
		r.Warnings = append(r.Warnings, r.Test.Warnings...)
	}
	r.Pushed, r.Pulled = p.ranges.transferred()
	return r
}

// result returns the outcome of a training job, with the warnings of package selfcheck.
func (t *trainingWorkflow) result() Result {
	r := t.modelResult()
	r.Epochs = t.stopping.epochs()
	r.Rounds = t.stopping.target()
	r.Trained = max(0, float64(r.Rounds)-float64(t.checkpoints.resumedFrom)) / float64(r.Plan.PerEpoch)
	r.DataSHA256 = r.Train.SHA256
	r.Rows = r.Plan.TrainRows
	r.Quarantined = t.data.quarantined()
	// Rows whose weights are counts were expanded into weighted copies, which the plan counts instead of the originals.
	if e := r.Train.Expansion; e != nil {
		r.Rows = e.TrainRows
	}
	for set, sum := range r.Summaries {
		r.Unknown += sum.Unknown
		// Only a sample of the training rows was evaluated.
		if set == plan.SetTrain && sum.Rows < r.Plan.TrainRows {
			r.Metrics[set]["rows"] = float64(sum.Rows)
		}
		name, value := selfcheck.StandardError(r.Plan, sum)
		if (set == plan.SetHoldout || set == plan.SetTest) && value > 0 && linalg.FiniteScalar(value) {
			r.StandardError = &artifact.StandardError{Set: set, Rows: sum.Rows, Metric: name, Value: value}
		}
	}
	checked := t.selfCheckInput()
	r.Warnings = append(r.Warnings, selfcheck.OfResult(checked)...)
	r.Warnings = append(r.Warnings, t.data.unseenClasses(t.model.sums[plan.SetHoldout])...)
	// Folds says how data.split has divided the rows, and is nil without that key.
	if folds := r.Train.Folds; folds != nil {
		r.Split = &folds.SplitSummary
	}
	// firstFit has what the first fit of data.refit has found, and is nil unless this is the second.
	if first := t.firstFit; first != nil {
		// The second fit's decision about data.split would say that no rows are held out.
		r.Chosen = slices.DeleteFunc(r.Chosen, func(d choice.Decision) bool { return d.Key == "data.split" })
		r.Split = first.Split
		r.Chosen = append(r.Chosen, first.Decisions...)
		r.Warnings = append(r.Warnings, first.Warnings...)
	}
	// Relevant drops the warning not_converged of trees whose loss is already next to 0.
	r.Warnings = selfcheck.Relevant(checked, r.Warnings)
	r.Publication = t.publication(checked, r.Warnings)
	if r.Publication != nil && r.Publication.Comparison != nil {
		r.Warnings = append(r.Warnings, r.Publication.Comparison.Warnings...)
	}
	// If the job was cut, this adds the Overrides that repeat it, and a warning.
	t.reportCut(&r)
	return r
}

// selfCheckInput returns what package selfcheck needs to warn of a poor model. Exhausted says that a method that stops
// at convergence (Method.Optimizer) has used up run.epochs. Fixed says that the job has run all of run.epochs, and that
// no search, which would have an initialPlan, has chosen that number.
func (t *trainingWorkflow) selfCheckInput() *selfcheck.Result {
	j := t.job
	epochs := t.stopping.epochs()
	// All ranges count the same rows and losses. Their Tallies have an entry for each finished epoch.
	first := t.ranges.status[0]
	r := &selfcheck.Result{
		Plan:          t.data.plan,
		Summaries:     t.model.sums,
		Hooks:         t.hooks,
		Measured:      t.model.saved.GetMeasured(),
		NotConverged:  first.outcome().NotConverged,
		Exhausted:     j.Method().Optimizer && epochs >= j.Run.Epochs,
		Fixed:         t.trials.initialPlan == nil && epochs == j.Run.Epochs,
		UnseenClasses: t.data.plan.UnseenClasses(t.data.test) != nil,
	}
	if t.firstFit != nil && t.firstFit.Train != nil {
		r.FirstTrain = decodeSummary(t.firstFit.Train)
	}
	// The cut has come while the method was searching for the L2 strength by cross-validation.
	if last := first.lastStep(); t.stopping.isCut() && last != nil && last.Fold > 0 {
		return r // these losses leave out a fold, and so say nothing about that of all rows
	}
	for i := range min(epochs, len(first.Tallies)) {
		_, loss := first.epoch(i)
		if t.stopping.isCut() { // the last pass may have been a rejected step
			loss = first.acceptedLoss(i)
		}
		r.Losses = append(r.Losses, loss)
	}
	return r
}

// ReleaseData frees the memory of an ended job. Its status remains, but not its Result or manifests.
func (m *Machine) ReleaseData() {
	last := m.Status(m.now)
	timeline := m.Timeline(m.now)
	// The status and the timeline of the phases are computed a last time, and served from these copies from now on.
	m.finished.slices = timeline.Slices
	m.finished.lanes = timeline.Lanes
	m.usage.release()
	m.finished.status = &last
	m.timeline = timelineRecorder{}
	m.data.release()
	m.flow.release()
	m.units.reset()
	m.model.sums = nil
}
