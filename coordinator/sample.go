package coordinator

import (
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/process/panics"
)

// startSampling has one trainer compute the statistics by which rows are standardized, and another the
// baseline for drift. It is the last step of fitting, since it needs the final manifest.
func (x *fitter) startSampling(train, test *plan.Manifest) {
	x.begin(&featureFit{trainScan: train, testScan: test, concluding: true})
	if !x.job.Model.About().IDsOnly { // drift is measured on features, and such a model has none
		x.units.push(plan.SetBaseline, 0, 0)
	}
	if x.job.Model.About().Tunes {
		x.startTuningRound()
	} else {
		x.units.push(plan.SetSample, 0, 0)
	}
	if len(train.Transform) < slowTransform {
		return
	}
	x.advance()
	for _, node := range x.placement.readers() {
		if x.units.on(node) == 0 {
			x.send(node, fitOrder([]plan.Unit{}))
		}
	}
}

// slowTransform is the size in bytes from which an encoded transform is slow to decode. Idle trainers then get an empty
// order during sampling, so that they decode it in the meantime.
const slowTransform = 1 << 20

// startTuningRound has each of the tuners run a trial.
func (x *fitter) startTuningRound() {
	// Each trainer reads all rows for its sample, and further trials would rarely be of use.
	const maxUnits = 16
	s, units := &x.fitting.sample, max(1, min(maxUnits, len(x.tuners())))
	s.round = panics.Must(json.Marshal(plan.TuningRound{Units: units, Trials: s.trials})) // the trials were parsed as JSON
	x.units.reset()
	for number := range units {
		x.units.push(plan.SetSample, number, 0)
	}
}

// tuners returns the trainers that are about as fast as the fastest, since a round of tuning waits for all its trials.
func (x *fitter) tuners() []param.NodeID {
	const leastShare = 0.75
	nodes, most := slices.Clone(x.placement.readers()), 0.0
	for _, node := range nodes {
		most = max(most, x.members.capacityOf(node).cores)
	}
	return slices.DeleteFunc(nodes, func(node param.NodeID) bool { return x.members.capacityOf(node).cores < leastShare*most })
}

// sampleResults are the responses to the units of startSampling.
type sampleResults struct {
	statistics, baseline []byte
	sampler              param.NodeID // that sent the statistics

	round  []byte            // the current plan.TuningRound; nil unless the kind tunes its settings
	trials []json.RawMessage // the results of all its rounds so far
}

// addTrial keeps the trial of a unit's result, and reports whether tuning needs another round. All units of a round
// agree on that.
func (s *sampleResults) addTrial(result []byte) (unfinished bool) {
	var found plan.SampleStatistics
	if s.round == nil || json.Unmarshal(result, &found) != nil { // sampled reports the error
		return false
	}
	if found.Trial != nil {
		s.trials = append(s.trials, found.Trial)
	}
	return found.Unfinished
}

// sampled keeps the result of a unit of startSampling, and begins the job with the last one.
func (x *fitter) sampled(set plan.Set, from *member, result []byte) {
	if set == plan.SetBaseline {
		x.fitting.sample.baseline = result
	} else {
		x.fitting.sample.statistics, x.fitting.sample.sampler = result, from.Node
	}
	unfinished := x.fitting.sample.addTrial(result)
	if !x.units.allDone() {
		return
	}
	if unfinished {
		x.startTuningRound()
		return
	}
	train, test, sample := *x.fitting.trainScan, x.fitting.testScan, x.fitting.sample
	x.background(func() error {
		var found plan.SampleStatistics
		if err := json.Unmarshal(sample.statistics, &found); err != nil {
			return x.errorAt(sample.sampler, fmt.Errorf("data.train: statistics: %w", err))
		}
		train.Statistics = found.Statistics
		train.Warnings = slices.Concat(train.Warnings, found.Warnings)
		train.Expansion = found.Expansion
		train.Baseline = nil
		train.Additive, train.Prepared = found.Additive, found.Prepared
		if len(sample.baseline) > 0 {
			train.Baseline = sample.baseline
		}
		return nil
	}, func() {
		x.units.reset()
		x.fitting, train.Unsampled = nil, false
		x.planJob(&train, test)
	})
}

// planJob plans the job over its final manifests.
func (x *fitter) planJob(train, test *plan.Manifest) {
	x.job = x.job.Renewed()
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
	x.done(train, test, nil)
}

// quickPlanRows is the size of the data up to which a plan is made in one step of the machine. Counting the
// rows that are held out takes a few nanoseconds for each.
const quickPlanRows = 1 << 24

// planInBackground has the first plan of a large dataset made by a task, as the last step of fitting.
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
