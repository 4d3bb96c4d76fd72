package coordinator

import (
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
)

// startSampling has one trainer compute the statistics by which rows are standardized, and another the
// baseline for drift. It is the last step of fitting, since it needs the final manifest.
func (m *Machine) startSampling(train, test *plan.Manifest) {
	m.conclude(train, test)
	m.units.push(plan.SetBaseline, 0, 0)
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

// sampleResults are the responses to the units of startSampling.
type sampleResults struct {
	statistics, baseline []byte
	sampler              param.NodeID // that sent the statistics
}

// sampled keeps the result of a unit of startSampling, and begins the job with the last one.
func (m *Machine) sampled(set plan.Set, from *member, result []byte) {
	if set == plan.SetBaseline {
		m.fitting.sample.baseline = result
	} else {
		m.fitting.sample.statistics, m.fitting.sample.sampler = result, from.Node
	}
	if !m.units.allDone() {
		return
	}
	train, test, sample := *m.fitting.trainScan, m.fitting.testScan, m.fitting.sample
	m.tasks = append(m.tasks, BackgroundTask{machine: m, Do: func() error {
		var found plan.SampleStatistics
		if err := json.Unmarshal(sample.statistics, &found); err != nil {
			return m.errorAt(sample.sampler, fmt.Errorf("data.train: statistics: %w", err))
		}
		train.Statistics, train.Warnings = found.Statistics, slices.Concat(train.Warnings, found.Warnings)
		train.Expansion = found.Expansion
		if train.Baseline, train.Additive = nil, found.Additive; len(sample.baseline) > 0 {
			train.Baseline = sample.baseline
		}
		return nil
	}, then: func() {
		m.units.reset()
		m.fitting, train.Unsampled = nil, false
		m.planJob(&train, test)
	}})
}
