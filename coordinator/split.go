package coordinator

import (
	"fmt"

	"parley/internal/datastats"
	"parley/internal/plan"
)

// startSplitting has the trainers find the boundaries of data.split. It is the first step of fitting, since
// features are fitted to the training rows alone.
func (m *Machine) startSplitting(train, test *plan.Manifest) {
	search, err := datastats.NewFoldSearch(datastats.SpecFor(m.job), train)
	if err != nil {
		m.fail(err)
		return
	}
	m.units.add(plan.SetSplit, train)
	m.fitting = &featureFit{search: search, trainScan: search.Manifest(train), testScan: test}
	m.enter(Fitting)
}

// addKeyCounts adds what a trainer has found in a unit to the search.
func (m *Machine) addKeyCounts(from *member, counts []byte) {
	search := m.fitting.search
	m.tasks = append(m.tasks, BackgroundTask{machine: m, then: func() {}, Do: func() error {
		if err := search.Add(counts); err != nil {
			return m.errorAt(from.Node, fmt.Errorf("data.train: %w", err))
		}
		return nil
	}})
}

// finishSplitPass has the units read once more, or goes on to fit the features.
func (m *Machine) finishSplitPass(f *featureFit) {
	m.tasks = append(m.tasks, BackgroundTask{machine: m, Do: f.search.EndPass, then: func() {
		train := f.search.Manifest(f.trainScan)
		if f.search.Done() {
			m.units.reset()
			m.startFitting(train, f.testScan)
			return
		}
		m.fitting = &featureFit{search: f.search, trainScan: train, testScan: f.testScan}
		m.units.reopen()
	}})
}
