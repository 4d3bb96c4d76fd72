package coordinator

import (
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/choice"
	"parley/internal/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/selfcheck"
)

// Result has what the report says of a job that is done.
type Result struct {
	Train, Test  *plan.Manifest
	Plan         *plan.Plan
	Rows         int64 // of an epoch
	Rounds       param.Round
	DataSHA256   string
	Stream       *artifact.Stream // of a stream job
	Epochs       int              // done, of which the model is
	Trained      float64          // epochs of them that this run has done: fewer than all when it was resumed
	SHA256       string
	Metrics      map[plan.Set]map[string]float64
	Summaries    map[plan.Set]*metric.Summary // what the metrics follow from
	Objective    float64                      // mean loss of the training rows + l2/2 · ‖w‖² + l1 · ‖w‖₁
	Measured     []float64                    // see SaveModelResponse
	Terms        []byte                       // see SaveModelResponse
	Quarantined  int64                        // rows that were quarantined
	Unknown      int64                        // nonzeros of the test data whose column the model lacks
	Pushed       int64                        // bytes of values
	Pulled       int64
	Restarts     int
	Repeated     param.Version     // rounds that were done again
	Chosen       []choice.Decision // how the job was trained, where it left that open
	Threshold    *float64          // of the model, nil without model.threshold
	Warnings     []param.Warning
	ReadTime     time.Duration
	TrainTime    time.Duration
	EvaluateTime time.Duration
	Total        time.Duration
}

// Result returns the outcome of a job that is done.
func (m *Machine) Result() Result {
	r := Result{Train: m.jobData.train, Test: m.jobData.test, Plan: m.jobData.plan, Epochs: m.stopping.epochs(), SHA256: m.result.saved.SHA256, Measured: m.result.saved.Measured, Terms: m.result.saved.Terms,
		Metrics: map[plan.Set]map[string]float64{}, Summaries: m.result.sums, Restarts: m.recovery.restarts, Repeated: m.recovery.repeated, Chosen: slices.Concat(m.chosen, m.result.threshold.Decisions), Threshold: m.Threshold(),
		ReadTime: m.between(Scanning, Preparing), TrainTime: m.between(Training, Evaluating),
		EvaluateTime: m.between(Evaluating, Saving), Total: m.between(Waiting, Done)}
	r.Trained = max(0, float64(r.Epochs)-float64(m.checkpoints.from)/float64(m.jobData.plan.PerEpoch))
	r.Rows, r.Rounds, r.DataSHA256, r.Quarantined = r.Plan.TrainRows, r.Plan.PerEpoch*param.Round(r.Epochs), r.Train.SHA256, m.jobData.quarantined()
	if e := r.Train.Expansion; e != nil {
		r.Rows = e.TrainRows
	}
	for set, sum := range m.result.sums {
		r.Metrics[set] = sum.Metrics()
		r.Unknown += sum.Unknown
		if set == plan.SetTrain {
			r.Objective = sum.MeanLoss() + m.result.saved.Penalty
			if sum.Rows < m.jobData.plan.TrainRows && m.stream == nil { // a sample
				r.Metrics[set]["rows"] = float64(sum.Rows)
			}
		}
	}
	r.Warnings = append([]param.Warning{}, m.jobData.train.Warnings...)
	if m.jobData.test != nil {
		r.Warnings = append(r.Warnings, m.jobData.test.Warnings...)
	}
	if r.Pushed, r.Pulled = m.ranges.transferred(); m.stream != nil {
		m.addStreamResult(&r)
		return r
	}
	r.Warnings = append(r.Warnings, selfcheck.OfResult(m.selfCheckInput())...)
	r.Warnings = append(r.Warnings, m.jobData.unseenClasses(m.result.sums[plan.SetHoldout])...)
	r.Warnings = append(r.Warnings, m.result.threshold.Warnings...)
	return r
}

// Threshold returns the decision threshold of the model from Saving on, nil without model.threshold.
func (m *Machine) Threshold() *float64 { return m.result.threshold.Value }

// between returns the time from the start of one phase to that of a later one.
func (m *Machine) between(first, later Phase) time.Duration {
	return elapsed(m.times[first], m.times[later])
}

// elapsed returns the time between two moments. It is never negative, although the first may be by
// the clock of an earlier coordinator that was ahead.
func elapsed(from, to time.Time) time.Duration { return max(0, to.Sub(from)) }

// selfCheckInput returns what the self-checks look at.
func (m *Machine) selfCheckInput() *selfcheck.Result {
	j, epochs, first := m.job, m.stopping.epochs(), m.ranges.status[0]
	r := &selfcheck.Result{Plan: m.jobData.plan, Summaries: m.result.sums, Hooks: m.hooks, Measured: m.result.saved.Measured,
		Exhausted: j.Method().Optimizer && epochs >= j.Run.Epochs,
		Fixed:     m.trials.open == nil && epochs == j.Run.Epochs, UnseenClasses: m.jobData.plan.UnseenClasses(m.jobData.test) != nil}
	for i := range min(epochs, len(first.Tallies)) {
		_, loss := first.epoch(i)
		r.Losses = append(r.Losses, loss)
	}
	return r
}

// ModelAt returns the address of the node that has written the model, empty when that
// is the coordinator's own.
func (m *Machine) ModelAt() string {
	if m.result.saver.Home {
		return ""
	}
	return m.result.saver.Bind
}

// ReleaseData lets go of what the status of a job that is over does not need: after it
// there are no Result and no manifests.
func (m *Machine) ReleaseData() {
	last := m.Status(m.now)
	m.finished.slices, m.timeline = m.Timeline(m.now).Slices, timelineRecorder{}
	m.finished.status, m.stream = &last, nil
	m.jobData.forget()
	m.trials, m.task = trialSearch{}, nil
	m.units.reset()
	m.result.sums = nil
}
