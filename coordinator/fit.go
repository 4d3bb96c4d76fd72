package coordinator

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/datastats"
	"parley/internal/job"
	"parley/internal/plan"
)

// featureFit holds the data statistics that are collected while the trainers read all rows to fit the
// features.
type featureFit struct {
	train, test         *datastats.Collector  // only tasks use them
	search              *datastats.FoldSearch // in their place while the boundaries of data.split are searched
	trainScan, testScan *plan.Manifest        // the manifests of the scan, which say where the units are
	concluding          bool                  // all units are read, and the final manifests are being made
	sample              sampleResults
}

// BackgroundTask is work that is too slow for a step of the machine, such as merging data statistics. The
// driver calls Do without holding its locks, one task at a time and in order. It then calls Then like any
// other input of the machine. The tasks of a job that has ended may be skipped.
type BackgroundTask struct {
	Do      func() error
	machine *Machine
	then    func() // for a task that went well; an error ends the job
}

// Then tells the machine how the task went.
func (c BackgroundTask) Then(now time.Time, err error) {
	m := c.machine
	m.now = now
	switch {
	case m.over():
		return
	case err != nil:
		m.fail(err)
	default:
		c.then()
	}
	m.advance()
}

// startFitting has all rows read, where something must be known of them before
// training: the units of both datasets are spread over the trainers.
func (m *Machine) startFitting(train, test *plan.Manifest) {
	f, err := newFitting(m.job, train, test)
	if err != nil {
		m.fail(err)
		return
	}
	m.units.add(plan.SetTrain, train)
	if test != nil {
		m.units.add(plan.SetTest, test)
	}
	if m.fitting = f; m.phase != Fitting {
		m.enter(Fitting)
	}
}

// newFitting returns what is known before any unit is read.
func newFitting(j *job.Job, train, test *plan.Manifest) (f *featureFit, err error) {
	spec := datastats.SpecFor(j)
	f = &featureFit{trainScan: train, testScan: test}
	if f.train, err = datastats.New(plan.SetTrain, spec, train); err != nil {
		return nil, fmt.Errorf("data.train: %w", err)
	}
	if test != nil {
		if f.test, err = datastats.New(plan.SetTest, spec, test); err != nil {
			return nil, fmt.Errorf("data.test: %w", err)
		}
	}
	return f, nil
}

// again returns the fitting to go on with if the rows have shown that some columns are to be
// read in another way than they were, or nil. Both datasets are read as the training data
// says.
func (f *featureFit) again(j *job.Job) (*featureFit, error) {
	read, fits := f.train.Readings()
	if fits && (f.test == nil || f.test.Fits(read)) || f.trainScan.Read != nil {
		return nil, nil
	}
	train := *f.trainScan
	train.Read = read
	if f.testScan == nil {
		return newFitting(j, &train, nil)
	}
	test := *f.testScan
	test.Read = read
	return newFitting(j, &train, &test)
}

// fit hands out the units that nobody reads, and has the final manifests made when all
// are read.
func (m *Machine) fit() {
	read := m.units.distribute(m.readers(), fitOrder)
	if !read || m.fitting.concluding {
		return
	}
	if m.fitting.concluding = true; m.fitting.search != nil {
		m.finishSplitPass(m.fitting)
	} else {
		m.finishFitting(m.fitting)
	}
}

func fitOrder(list []plan.Unit) Order { return Order{Fit: list} }

// apply adds up what was found in a unit.
func (f FitResponse) apply(m *Machine, from *member) {
	u := m.units.held(f.Unit, from.Node)
	if u == nil || m.phase != Fitting && m.phase != Scoring && !u.Set.IsScan() {
		return
	}
	if f.Err != nil { // the error names the dataset
		if err := m.units.failed(u, f.Err); err != nil {
			m.fail(err)
		}
		return
	}
	if m.units.finish(u); u.Set.IsScan() {
		m.keepScanResult(u.Unit, f.Fit)
		return
	}
	if m.phase == Scoring {
		m.finishTaskUnit(u.Unit, from.Node, f.Fit)
		return
	}
	if u.Set.IsSample() {
		m.sampled(u.Set, from, f.Fit)
		return
	}
	if u.Set == plan.SetSplit {
		m.addKeyCounts(from, f.Fit)
		return
	}
	findings, key := m.fitting.train, "data.train"
	if u.Set == plan.SetTest {
		findings, key = m.fitting.test, "data.test"
	}
	m.tasks = append(m.tasks, BackgroundTask{machine: m, then: func() {}, Do: func() error {
		if err := findings.Decode(f.Fit, f.Bad); err != nil {
			return m.errorAt(from.Node, fmt.Errorf("%s: %w", key, err))
		}
		return nil
	}})
}

// finishFitting has the final manifests made of what was found, and begins then. It has the units
// read once more if columns are to be read in another way.
func (m *Machine) finishFitting(f *featureFit) {
	var train, test *plan.Manifest
	var again *featureFit
	m.tasks = append(m.tasks, BackgroundTask{machine: m, Do: func() (err error) {
		if again, err = f.again(m.job); again == nil && err == nil {
			train, test, err = f.manifests()
		}
		return err
	}, then: func() {
		if again != nil {
			m.fitting = again
			m.units.reopen()
			return
		}
		m.units.reset()
		m.fitting = nil
		m.quarantine(f.train)
		if f.test != nil {
			m.quarantine(f.test)
		}
		m.planJob(train, test)
	}})
}

func (f *featureFit) manifests() (train, test *plan.Manifest, err error) {
	if train, err = f.train.Train(f.trainScan); err != nil {
		return nil, nil, fmt.Errorf("data.train: %w", err)
	}
	if f.test == nil {
		return train, nil, nil
	}
	if test, err = f.test.Test(f.testScan, train); err != nil {
		return nil, nil, fmt.Errorf("data.test: %w", err)
	}
	test.Warnings = slices.Concat(test.Warnings, f.train.UnseenIn(f.test))
	return train, test, nil
}

// quarantineRows bounds the rows of one event: it has to fit into a message.
const quarantineRows = 4096

// quarantine tells of the rows that are quarantined.
func (m *Machine) quarantine(f *datastats.Collector) {
	all := f.Bad()
	for at := 0; at < len(all); at += quarantineRows {
		rows := all[at:min(at+quarantineRows, len(all))]
		text := fmt.Sprintf("%d bad rows of the %s data are quarantined", len(all), rows[0].Set)
		if len(rows) < len(all) {
			text += fmt.Sprintf(": %d to %d of them", at+1, at+len(rows))
		}
		m.emit(Event{Kind: "quarantine", Set: rows[0].Set, Rows: rows, Message: text})
	}
}

// Scans returns the manifests to read the units by, while the job is scanning, fitting or scoring.
func (m *Machine) Scans() (train, test *plan.Manifest) {
	if s := m.sharedScan; s != nil && s.Test != nil {
		return s.Train.Listing, s.Test.Listing
	} else if s != nil {
		return s.Train.Listing, nil
	}
	if m.task != nil {
		return m.task.train, m.task.test
	}
	if m.fitting == nil {
		return nil, nil
	}
	return m.fitting.trainScan, m.fitting.testScan
}
