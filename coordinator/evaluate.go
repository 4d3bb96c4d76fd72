package coordinator

import (
	"fmt"
	"maps"
	"slices"

	"parley/internal/choice"
	"parley/internal/linalg"
	"parley/internal/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// jobOutcome holds the evaluation and the saved model. It is complete at the end of Saving.
type jobOutcome struct {
	sums      map[plan.Set]*metric.Summary // of the evaluation, by set of rows
	threshold choice.Threshold
	saver     Member            // the node that writes the model
	saved     SaveModelResponse // what it answered
}

// metrics returns the metrics of each set of rows.
func (o *jobOutcome) metrics() map[plan.Set]map[string]float64 {
	metrics := map[plan.Set]map[string]float64{}
	for set, sum := range o.sums {
		metrics[set] = sum.Metrics()
	}
	return metrics
}

// startEvaluation begins when every worker has seen the last version.
func (m *Machine) startEvaluation() {
	m.enter(Evaluating)
	m.units.reset()
	if !m.stopping.active() && !m.inTrial() {
		m.addEvaluation(plan.SetTrain, m.jobData.plan.Train)
	}
	switch {
	case m.inTrial():
		m.addEvaluation(plan.SetValidation, m.jobData.plan.Train)
	case m.jobData.test != nil:
		m.addEvaluation(plan.SetTest, m.jobData.test)
	case m.jobData.plan.HeldOut > 0:
		m.addEvaluation(plan.SetHoldout, m.jobData.plan.Train)
	}
	for _, node := range m.ranges.nodes() {
		m.send(node, Order{Poll: true})
	}
}

// addEvaluation appends the units of a set. Those with the shards of a worker go to its trainer.
func (m *Machine) addEvaluation(set plan.Set, data *plan.Manifest) {
	p := m.jobData.plan
	if _, byWorker := p.WorkerOf(plan.Unit{Set: set}); !byWorker {
		m.units.add(set, data)
		return
	}
	for i := range p.EvaluationUnits(set, data) {
		w, _ := p.WorkerOf(plan.Unit{Set: set, Number: i})
		m.units.push(set, i, 0).preferred = m.workers.find(w).node
	}
}

// placeUnits hands out the units that nobody has, and goes on when all are done.
func (m *Machine) placeUnits() {
	read := m.units.distribute(m.trainers(), func(list []plan.Unit) Order { return Order{Evaluate: list} })
	switch {
	case !read || !m.settled():
	case m.inTrial():
		m.scoreTrial()
	case m.stopping.active():
		m.scoreEpoch()
	default:
		m.save()
	}
}

// settled reports whether all ranges are known to be where they have to be. None may be
// moving, since who writes the model is told once where they are; and the last status of
// each, for which startEvaluation has asked, must have come.
func (m *Machine) settled() bool {
	unknown := slices.ContainsFunc(m.ranges.status, func(s RangeStatus) bool { return s.Era == unheard })
	return m.ranges.moving == nil && !unknown && m.ranges.version() >= param.Version(m.stopping.target())
}

// apply keeps the summary of a unit.
func (e EvaluateResponse) apply(m *Machine, from *member) {
	u := m.units.held(e.Unit, from.Node)
	switch {
	case m.phase != Evaluating || u == nil:
	case e.Err != nil:
		if err := m.units.failed(u, fmt.Errorf("evaluate the %s data: %w", u.Set, e.Err)); err != nil {
			m.fail(err)
		}
	default:
		m.units.evaluated(u, e.Summary)
	}
}

// save checks that every row was counted exactly once, and has the model written.
func (m *Machine) save() {
	want := m.jobData.plan.TrainRows * int64(m.stopping.epochs())
	for _, r := range m.ranges.status {
		if r.Rows != want {
			m.fail(fmt.Errorf("range %d counted %d rows instead of %d: this is a bug in Parley", r.Range, r.Rows, want))
			return
		}
	}
	sums, err := m.units.merge(&m.jobData)
	if err != nil {
		m.fail(err)
		return
	}
	if s := sums[plan.SetTrain]; s.Rows > 0 && s.Weight == 0 && s.Kind != metric.Completion { // whose weight counts tokens
		m.fail(param.Errorf(param.Invalid, "data.weight: all %d training rows have sample weight 0, so nothing was learned: give some of them a positive weight", s.Rows))
		return
	}
	if !linalg.FiniteScalar(sums[plan.SetTrain].Loss) {
		// Contributions were finite, and their sum in the last round was not.
		m.fail(param.Errorf(param.Diverged, "the training loss is not finite: the model has diverged: lower optimizer.rate or scale the features"))
		return
	}
	m.enter(Saving)
	m.recordL2()
	m.result.sums, m.result.threshold = sums, choice.ApplyThreshold(m.job, sums)
	for _, d := range m.result.threshold.Decisions {
		m.emit(Event{Kind: "decision", Message: d.String()})
	}
	metrics := m.result.metrics()
	for _, set := range []plan.Set{plan.SetTrain, plan.SetTest, plan.SetHoldout} {
		if metrics[set] != nil {
			m.emit(Event{Kind: "evaluation", Epoch: m.stopping.epochs(), Set: set, Metrics: metrics[set], Message: describeMetrics(set, metrics[set])})
		}
	}
	m.askToSave()
}

// askToSave has the coordinator's own node write the model. So the model is there as long
// as somebody knows that the job is done, whichever servers leave. If that node is not a
// member at the moment, the server of the first range writes the model.
func (m *Machine) askToSave() {
	saver := m.members.find(m.ranges.servers[0])
	if home := slices.IndexFunc(m.members, func(x *member) bool { return x.Home }); home >= 0 {
		saver = m.members[home]
	}
	m.result.saver = saver.Member
	m.send(saver.Node, Order{Save: &SaveModelOrder{Servers: m.ranges.addresses(), Metrics: m.result.metrics()}})
}

func describeMetrics(set plan.Set, metrics map[string]float64) string {
	text := string(set) + " data:"
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		text += fmt.Sprintf(" %s %.4f", name, metrics[name])
	}
	return text
}

// apply ends the job: the model is written.
func (s SaveModelResponse) apply(m *Machine, from *member) {
	switch {
	case m.phase != Saving || from.Node != m.result.saver.Node:
	case s.Err != nil:
		m.fail(m.errorAt(from.Node, fmt.Errorf("write the model: %w", s.Err)))
	default:
		m.result.saved = s
		m.emit(Event{Kind: "saved", Node: from.Node, Message: "model " + s.SHA256})
		m.end(Done, "done")
	}
}
