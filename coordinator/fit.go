package coordinator

// This file runs the phase Fitting for a trainingWorkflow. In each pass over the data, trainers return statistics for
// work units, and background tasks merge them. The last step, on a sample, is in sample.go.
//
// A work unit is some shards that one trainer reads. Its plan.Set says what for: SetSplit to search the boundaries of
// data.split, SetTrain and SetTest to collect statistics, and SetSample and SetBaseline for the sample. Large counts
// of categories stay on the trainers, divided into partitions. When all rows are read, a unit of SetCategories merges
// each partition on a trainer. units.distribute sends out the open units and reports whether all are done, and
// units.reopen has those of some sets read again.
//
// A manifest describes a dataset. That of the scan says where the rows are, and carries to the trainers what earlier
// passes have found. The final one also has the fitted features, and goes to planJob (sample.go).

import (
	"fmt"
	"runtime"
	"slices"
	"time"

	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// fitter runs the phase Fitting, which turns the manifests of the scan into the final ones. It has up to three steps,
// each run by trainers if the job needs it: finding the boundaries of data.split, reading all rows to fit the
// preprocessing, and computing statistics on a sample.
type fitter struct {
	// jobParts are the Machine's components. Its method background(do, then) runs do outside of the machine's steps,
	// and calls then within them if do has succeeded.
	jobParts
	// fitting is the current pass. It is nil in other phases than Fitting.
	fitting *featureFit
	// tuningTime is the time that the rounds of tuning have taken so far. In these, trainers try settings of als on the
	// sample (sample.go). They are not rounds of training.
	tuningTime time.Duration
	// done is called with the final manifests. like is nil, or a plan over train whose row counts can be reused.
	done func(train, test *plan.Manifest, like *plan.Plan)
}

// start begins with the first step that the data needs.
func (x *fitter) start(s ScanResponse) {
	switch {
	case x.job.Data.Split != nil:
		x.startSplitting(s.Train, s.Test)
	// The scan has found that all rows must be read before there can be a plan.
	case s.Fit:
		x.startFitting(s.Train, s.Test)
	default:
		x.planJob(s.Train, s.Test)
	}
}

// add merges the result of a unit, in a background task unless it is that of a sample.
func (x *fitter) add(from *member, r FitResponse) {
	merge := func(key string, add func() error) {
		x.background(func() error {
			if err := add(); err != nil {
				return x.errorAt(from.Node, fmt.Errorf("%s: %w", key, err))
			}
			return nil
		}, func() {})
	}
	f := x.fitting
	switch set := r.Unit.Set; {
	case set.IsSample():
		x.sampled(set, from, r.Fit)
	case set == plan.SetCategories:
		merge("data.train", func() error {
			// r.Memory owns the bytes of r.Fit, and must stay reachable while they are read.
			defer runtime.KeepAlive(r.Memory)
			// r.Fit is one merged partition of the counts of categories, for both datasets.
			return datastats.AddReduced(f.train, f.test, r.Fit)
		})
	case set == plan.SetSplit:
		merge("data.train", func() error { return f.search.Add(r.Fit) })
	case set == plan.SetTest:
		// Decode adds the encoded statistics of a unit, and its bad rows, to those collected so far.
		merge("data.test", func() error { return f.test.Decode(r.Fit, r.Bad) })
	default:
		merge("data.train", func() error { return f.train.Decode(r.Fit, r.Bad) })
	}
}

// featureFit is one pass over the data in the phase Fitting.
type featureFit struct {
	// train collects the statistics of the training data. While units are read, only background tasks may access it.
	train *datastats.Collector
	// test is the same for the test data, and nil if the job has none.
	test *datastats.Collector
	// search replaces train and test while the boundaries of data.split are searched. Otherwise it is nil.
	search *datastats.FoldSearch
	// trainScan is the manifest from the scan of the training data, which says where the units are.
	trainScan *plan.Manifest
	// testScan is the same for the test data, or nil.
	testScan *plan.Manifest
	// sources says which trainers hold counts of categories, as the input of the units of plan.SetCategories. It is
	// nil until all rows are read.
	sources []byte
	// concluding says that all units are read, and a background task is finishing the pass. The steps of sample.go set
	// it from the start, so that advance leaves their end to them.
	concluding bool
	// sample has the results of the last step.
	sample sampleResults
}

// startFitting has the trainers collect statistics over all rows of both datasets.
func (x *fitter) startFitting(train, test *plan.Manifest) {
	f, err := newFitting(x.job, train, test)
	if err != nil {
		x.fail(err)
		return
	}
	x.units.addFit(plan.SetTrain, train)
	if test != nil {
		x.units.addFit(plan.SetTest, test)
	}
	x.begin(f)
}

// newFitting returns a pass with empty statistics over the scanned data. test may be nil.
func newFitting(j *job.Job, train, test *plan.Manifest) (f *featureFit, err error) {
	spec := datastats.SpecFor(j)
	f = &featureFit{trainScan: train, testScan: test}
	f.train, err = datastats.New(plan.SetTrain, spec, train)
	if err != nil {
		return nil, fmt.Errorf("data.train: %w", err)
	}
	if test != nil {
		// The test data need not have the columns that the job ignores.
		testSpec := datastats.WithoutAbsentIgnored(spec, test.Names)
		f.test, err = datastats.New(plan.SetTest, testSpec, test)
		if err != nil {
			return nil, fmt.Errorf("data.test: %w", err)
		}
	}
	return f, nil
}

// nextPass returns another pass if this one has shown that columns must be parsed as other types, or has only surveyed
// the text. Otherwise it returns nil. The training data decides the types of both datasets.
func (f *featureFit) nextPass(j *job.Job) (*featureFit, error) {
	// The scan has guessed that some columns are datetimes, and the pass has read them so. If that was wrong, the
	// types are inferred again without the guess.
	if f.trainScan.LikelyTimes != nil && !f.train.ConfirmsTimes() {
		return f.withTypes(j, nil)
	}
	if f.trainScan.Read != nil && f.train.HasNewCodes() {
		return f.withTypes(j, f.trainScan.Read)
	}
	// read has the inferred type of each column, and fits says that the statistics are valid under these types. If
	// trainScan.Read is set, this pass was given the types already, so they are final. A survey is a pass that has
	// only counted terms, to choose stop words, stems and phrases.
	read, fits := f.train.Readings()
	if fits && (f.test == nil || f.test.Fits(read)) || f.trainScan.Read != nil {
		// next is the manifest for the pass after a survey. It is nil if this pass was no survey, and so the last one.
		next, err := f.train.AfterSurvey(f.trainScan)
		if next == nil || err != nil {
			return nil, err
		}
		return newFitting(j, next, f.testScan)
	}
	return f.withTypes(j, read)
}

// withTypes returns a pass with the given column types. If read is nil, the pass infers them all.
func (f *featureFit) withTypes(j *job.Job, read map[string]string) (*featureFit, error) {
	train := *f.trainScan
	train.Read = read
	train.LikelyTimes = nil
	if read != nil {
		f.train.NextPass(&train)
	}
	if f.testScan == nil {
		return newFitting(j, &train, nil)
	}
	test := *f.testScan
	test.Read = read
	test.Marked = train.Marked
	test.Findings = train.Findings
	test.LikelyTimes = nil
	return newFitting(j, &train, &test)
}

// advance distributes the units of the pass, and finishes it when all are read.
func (x *fitter) advance() {
	// These are the trainers that the job may use for scanning and fitting.
	nodes := x.placement.readers()
	// In a round of tuning, each unit is a trial of some settings on the sample, and only fast trainers take part.
	if x.fitting.sample.round != nil {
		nodes = x.tuners()
	}
	read := x.units.distribute(nodes, x.fitting.order)
	if !read || x.fitting.concluding {
		return
	}
	x.fitting.concluding = true
	switch f := x.fitting; {
	case f.search != nil:
		x.finishSplitPass(f)
	case f.sources == nil:
		x.mergeCategories(f)
	default:
		x.finishFitting(f)
	}
}

// fitOrder returns the order to read some units that need no further input.
func fitOrder(list []plan.Unit) Order {
	return NewOrder(&parleyv1.Fit{Units: buffer.Map(list, parleyv1.UnitOf)})
}

// order returns the order for some units of the pass, with their inputs.
func (f *featureFit) order(list []plan.Unit) Order {
	fit := &parleyv1.Fit{Units: buffer.Map(list, parleyv1.UnitOf)}
	for _, u := range list {
		if u.Set == plan.SetCategories {
			fit.Results = append(fit.Results, f.sources)
		} else if f.sample.round != nil {
			fit.Results = append(fit.Results, f.sample.round)
		}
	}
	return NewOrder(fit)
}

// mergeCategories has the trainers merge the counts of categories, if they hold any, and otherwise finishes the pass.
func (x *fitter) mergeCategories(f *featureFit) {
	var sources []byte
	x.background(func() error {
		sources = datastats.Sources(f.train, f.test)
		return nil
	}, func() {
		if sources == nil {
			x.finishFitting(f)
			return
		}
		f.sources = sources
		f.concluding = false
		if _, known := x.units.first[plan.SetCategories]; known { // from an earlier pass
			x.units.reopen(plan.SetCategories)
			return
		}
		for number := range fitting.CategoryPartitions {
			// There is one unit for each partition. The 0 says that its size is unknown.
			x.units.push(plan.SetCategories, number, 0)
		}
	})
}

// finishFitting builds the manifests from the statistics, or repeats the pass if column types have changed.
func (x *fitter) finishFitting(f *featureFit) {
	var train, test *plan.Manifest
	var again *featureFit
	x.background(func() (err error) {
		again, err = f.nextPass(x.job)
		if again == nil && err == nil {
			train, test, err = f.manifests()
		}
		return err
	}, func() {
		if again != nil {
			x.fitting = again
			x.units.reopen(plan.SetTrain, plan.SetTest)
			return
		}
		x.units.reset()
		x.fitting = nil
		x.quarantine(f.train)
		if f.test != nil {
			x.quarantine(f.test)
		}
		x.quarantineLogged = true
		x.planJob(train, test)
	})
}

// manifests builds the final manifests from the merged statistics. The test data gets the features that were fitted to
// the training data.
func (f *featureFit) manifests() (train, test *plan.Manifest, err error) {
	train, err = f.train.Train(f.trainScan)
	if err != nil {
		return nil, nil, fmt.Errorf("data.train: %w", err)
	}
	if f.test == nil {
		return train, nil, nil
	}
	test, err = f.test.Test(f.testScan, train)
	if err != nil {
		return nil, nil, fmt.Errorf("data.test: %w", err)
	}
	// UnseenIn warns of categories in the test data that the training data lacks.
	test.Warnings = slices.Concat(test.Warnings, f.train.UnseenIn(f.test))
	return train, test, nil
}

// quarantineRows bounds the rows of one event: it has to fit into a message.
const quarantineRows = 4096

// quarantine logs the quarantined rows of a dataset, unless an earlier run of the job has. These are the bad rows,
// which training skips.
func (x *fitter) quarantine(f *datastats.Collector) {
	all := f.Bad()
	for at := 0; at < len(all) && !x.quarantineLogged; at += quarantineRows {
		rows := all[at:min(at+quarantineRows, len(all))]
		text := fmt.Sprintf("%d bad rows of the %s data are quarantined", len(all), rows[0].Set)
		if len(rows) < len(all) {
			text += fmt.Sprintf(": %d to %d of them", at+1, at+len(rows))
		}
		x.emit(Event{Kind: "quarantine", Set: rows[0].Set, Rows: rows, Message: text})
	}
}

// startSplitting has the trainers find the boundaries of data.split. It is the first step of fitting, since
// features are fitted to the training rows alone.
func (x *fitter) startSplitting(train, test *plan.Manifest) {
	search, err := datastats.NewFoldSearch(datastats.SpecFor(x.job), train)
	if err != nil {
		x.fail(err)
		return
	}
	x.units.add(plan.SetSplit, train)
	x.begin(&featureFit{search: search, trainScan: search.Manifest(train), testScan: test})
}

// finishSplitPass has the units read once more, or goes on to fit the features.
func (x *fitter) finishSplitPass(f *featureFit) {
	// The search may need several passes. Its Manifest carries what it has found so far to the trainers.
	x.background(f.search.EndPass, func() {
		train := f.search.Manifest(f.trainScan)
		if f.search.Done() {
			x.units.reset()
			x.startFitting(train, f.testScan)
			return
		}
		x.fitting = &featureFit{search: f.search, trainScan: train, testScan: f.testScan}
		x.units.reopen(plan.SetSplit)
	})
}

// begin starts a pass.
func (x *fitter) begin(f *featureFit) {
	x.fitting = f
	if x.phase != Fitting {
		x.enter(Fitting)
	}
}
