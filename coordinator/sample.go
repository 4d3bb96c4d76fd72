package coordinator

import (
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/plan"
)

// startSampling has one trainer compute the statistics by which rows are standardized. It is the
// last step of fitting, since it needs the final manifest.
func (m *Machine) startSampling(train, test *plan.Manifest) {
	m.conclude(train, test)
	m.units.push(plan.SetSample, 0, 0)
	if len(train.Transform) < slowTransform {
		return
	}
	readers := m.readers()
	m.units.distribute(readers, fitOrder)
	for _, node := range readers {
		if m.units.on(node) == 0 {
			m.send(node, fitOrder([]plan.Unit{}))
		}
	}
}

// slowTransform is the size from which the other trainers decode a transform during the sample, and not after it.
const slowTransform = 4 << 20

// conclude has the job in Fitting for a step that needs the final manifests.
func (m *Machine) conclude(train, test *plan.Manifest) {
	m.fitting = &featureFit{trainScan: train, testScan: test, concluding: true}
	if m.phase != Fitting {
		m.enter(Fitting)
	}
}

// sampled begins the job with the statistics that a trainer has sent.
func (m *Machine) sampled(from *member, statistics []byte) {
	train, test := *m.fitting.trainScan, m.fitting.testScan
	m.tasks = append(m.tasks, BackgroundTask{machine: m, Do: func() error {
		var found plan.SampleStatistics
		if err := json.Unmarshal(statistics, &found); err != nil {
			return m.errorAt(from.Node, fmt.Errorf("data.train: statistics: %w", err))
		}
		train.Statistics, train.Warnings = found.Statistics, slices.Concat(train.Warnings, found.Warnings)
		train.Baseline, train.Additive = found.Baseline, found.Additive
		return nil
	}, then: func() {
		m.units.reset()
		m.fitting, train.Unsampled = nil, false
		m.planJob(&train, test)
	}})
}
