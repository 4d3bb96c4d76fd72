package coordinator

// This file has the last steps of the phase Fitting (see fit.go). Trainers read a sample of the rows, to compute their
// scaling and the baseline for drift, or to tune the settings of a kind such as als in several rounds. Then the fitter
// has the job planned.
//
// The fitter holds the manifests, which describe the datasets, in x.fitting. It has trainers do work as units: those of
// plan.SetSample return plan.SampleStatistics, and that of plan.SetBaseline returns the baseline, the histograms with
// which a model later detects drift. A featureFit that is concluding is not ended by fitter.advance, but here. A round
// of tuning is no round of training: in it each of several trainers tries one setting on the sample, a trial.
// x.background runs its first function outside the machine's step, and the second in a later step.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"parley/internal/diagnostics/drift"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// startSampling has one trainer compute the statistics by which rows are standardized, and another the
// baseline for drift. It is the last step of fitting, since it needs the final manifest.
func (x *fitter) startSampling(train, test *plan.Manifest) {
	x.begin(&featureFit{trainScan: train, testScan: test, concluding: true})
	// Drift is not measured on mere ids. A Candidate is a trial of the client's choice among drafts, of which only the
	// predictions count.
	if !x.job.Model.About().IDsOnly && !x.job.Candidate {
		// push adds a unit by its set, its number and its size. Sizes serve to deal out neighboring units together,
		// which these do not need.
		x.units.push(plan.SetBaseline, 0, 0)
	}
	if x.job.Model.About().Tunes {
		x.startTuningRound()
	} else {
		x.units.push(plan.SetSample, 0, 0)
	}
	if !train.HasLargeTransform() {
		return
	}
	// A large transform, the fitted preprocessing, is slow to decode. An order without units lets the idle trainers do
	// that, and parse their rows, while the sample is read.
	x.advance()
	for _, node := range x.placement.readers() {
		if x.units.on(node) == 0 {
			x.send(node, new(parleyv1.Fit))
		}
	}
}

// startTuningRound has each of the tuners run a trial.
func (x *fitter) startTuningRound() {
	// maxUnits bounds the trials of a round. Each trainer reads the whole sample, and further trials would rarely be of
	// use.
	const maxUnits = 16
	s := &x.fitting.sample
	units := max(1, min(maxUnits, len(x.tuners())))
	// Timed has the trainers return after each round, so that the clock can be checked. Last says that the time is up,
	// and Cut is the trial before which run.cut ends the tuning, or 0.
	round := plan.TuningRound{Units: units, Trials: s.trials, Timed: x.hasTimeLimit()}
	// endsTuning gets the length of the last round. It leaves a third of run.time_limit for training, even if the next
	// round takes as long.
	round.Last = x.endsTuning(x.now.Sub(cmp.Or(s.began, x.started)))
	s.began = x.now
	round.Cut, _ = x.job.CutOfFit()
	s.round = panics.Must(json.Marshal(round)) // the trials were parsed as JSON
	x.units.reset()
	for number := range units {
		x.units.push(plan.SetSample, number, 0)
	}
}

// tuners returns the trainers that are about as fast as the fastest, since a round of tuning waits for all its trials.
func (x *fitter) tuners() []param.NodeID {
	// leastShare is the share of the most cores that a tuner needs. A lower one would give more trials in a round, but
	// make it longer.
	const leastShare = 0.75
	nodes := slices.Clone(x.placement.readers())
	most := 0.0
	for _, node := range nodes {
		most = max(most, x.members.capacityOf(node).cores)
	}
	return slices.DeleteFunc(nodes, func(node param.NodeID) bool {
		return x.members.capacityOf(node).cores < leastShare*most
	})
}

// sampleResults are the responses to the units of startSampling.
type sampleResults struct {
	// baseline is the encoded baseline for drift, or nil if none is sampled.
	baseline []byte
	// statistics has one entry, or one for each finished unit of the current round of tuning.
	statistics []sampleStatistics

	// round is the current plan.TuningRound as JSON. It is nil unless the kind tunes its settings.
	round []byte
	// trials has the results of all its rounds so far.
	trials []json.RawMessage
	// began is when the current round began.
	began time.Time
}

// sampleStatistics is an encoded plan.SampleStatistics, with the trainer that has sent it.
type sampleStatistics struct {
	// from is named in the error if the statistics are malformed.
	from param.NodeID
	// encoded is JSON.
	encoded []byte
}

// sampled keeps the result of a unit of startSampling. With the last one it begins the job, or the next round of
// tuning.
func (x *fitter) sampled(set plan.Set, from *member, result []byte) {
	s := &x.fitting.sample
	if set == plan.SetBaseline {
		s.baseline = result
	} else {
		s.statistics = append(s.statistics, sampleStatistics{from.Node, result})
	}
	if !x.units.allDone() {
		return
	}
	if s.round != nil {
		// This time is left out when the duration of data.refit's second fit is estimated, since that need not tune
		// again.
		x.tuningTime += elapsed(s.began, x.now)
	}
	results := s.statistics
	found := make([]plan.SampleStatistics, len(s.statistics))
	s.statistics = nil
	x.background(func() error {
		for i, r := range results {
			if err := json.Unmarshal(r.encoded, &found[i]); err != nil {
				return x.errorAt(r.from, fmt.Errorf("data.train: statistics: %w", err))
			}
		}
		return nil
	}, func() {
		// Unfinished asks for another round of tuning. All units of a round agree on that.
		if !found[0].Unfinished {
			x.finishSampling(&found[0], s.baseline)
			return
		}
		for _, unit := range found {
			if unit.Trial != nil {
				s.trials = append(s.trials, unit.Trial)
			}
		}
		x.startTuningRound()
	})
}

// finishSampling adds the results of sampling to the manifest, and plans the job. Besides the statistics for scaling,
// these are what some jobs have: the expansion of rows whose weights are counts, the terms of an additive model, the
// findings of a kind's Prepare hook, the trial at which tuning was cut short, and the result of a user's own model on a
// probe batch.
func (x *fitter) finishSampling(found *plan.SampleStatistics, baseline []byte) {
	train, test := *x.fitting.trainScan, x.fitting.testScan
	train.Statistics = found.Statistics
	train.Warnings = slices.Concat(train.Warnings, found.Warnings)
	train.Learned = found.Learned
	train.Expansion = found.Expansion
	train.Baseline = nil
	train.Additive = found.Additive
	train.Prepared = found.Prepared
	train.CutTrial = found.CutTrial
	train.Probe = found.Probe
	if len(baseline) > 0 {
		// found.Rows is a sketch of the training rows, by which a later warm start recognizes them.
		train.Baseline = drift.WithRows(baseline, found.Rows)
	}
	x.units.reset()
	x.fitting = nil
	train.Unsampled = false
	x.planJob(&train, test)
}

// planJob plans the job over its final manifests. It first has a sample read if the manifest still lacks that, and is
// called again afterwards.
func (x *fitter) planJob(train, test *plan.Manifest) {
	// From here on the job follows this release's training rules, also if an earlier release has submitted it.
	x.job = x.job.Renewed()
	// A warm start and a stream send the transform whole, so its dictionaries must not be too large.
	if err := checkTransform(x.job, train); err != nil {
		x.fail(err)
		return
	}
	if train.Unsampled {
		x.startSampling(train, test)
		return
	}
	if train.Rows > quickPlanRows {
		x.planInBackground(train, test)
		return
	}
	// done hands the final manifests to the workflow, which makes the plan.
	x.done(train, test, nil)
}

// quickPlanRows is the size of the data up to which a plan is made in one step of the machine. Counting the
// rows that are held out takes a few nanoseconds for each.
const quickPlanRows = 1 << 24

// planInBackground has the first plan of a large dataset made by a task, as the last step of fitting. That plan is
// passed on so that its counts of rows can be reused. choice.Shape first sets those settings of the kind that any plan
// needs.
func (x *fitter) planInBackground(train, test *plan.Manifest) {
	x.begin(&featureFit{trainScan: train, testScan: test, concluding: true})
	shaped, _ := choice.Shape(x.hooks, x.job, train)
	var first *plan.Plan
	x.background(func() error {
		first = plan.New(shaped, train)
		return nil
	}, func() {
		x.fitting = nil
		x.done(train, test, first)
	})
}
