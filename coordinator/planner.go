package coordinator

import (
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/choice"
	"parley/internal/coltype"
	"parley/internal/datastats"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
)

// jobData holds the manifests and the plan of a job, from Preparing on.
type jobData struct {
	train, test *plan.Manifest // test is nil where the job has none
	plan        *plan.Plan
	forgotten   int64 // rows that were quarantined, kept for the status when the manifests have gone
}

// Plan is nil before the data was read.
func (m *Machine) Plan() *plan.Plan { return m.data.plan }

// Manifest is that of the training data, nil before it was read.
func (m *Machine) Manifest() *plan.Manifest { return m.data.train }

// TestManifest is that of the test data, nil where the job has none.
func (m *Machine) TestManifest() *plan.Manifest { return m.data.test }

// quarantined returns how many rows were quarantined.
func (d *jobData) quarantined() int64 {
	n := d.forgotten
	for _, m := range []*plan.Manifest{d.train, d.test} {
		if m != nil {
			n += int64(len(m.Bad))
		}
	}
	return n
}

// forget lets go of what the status of a job that is over does not need.
func (d *jobData) forget() {
	*d = jobData{forgotten: d.quarantined(), plan: d.plan}
	if d.plan != nil {
		d.plan = &plan.Plan{Rounds: d.plan.Rounds, PerEpoch: d.plan.PerEpoch}
	}
}

// planner completes a job for its data, and makes its plan.
type planner struct {
	*jobContext
	ranges  *rangeSet
	workers *workerSet
	chosen  []choice.Decision // the settings that the job has left open
}

// shape settles the loss and the sizes that the job leaves to its data, and returns a plan that
// the data can be checked against. like is nil, or a plan over the same manifest, whose row counts save time.
func (x *planner) shape(train *plan.Manifest, like *plan.Plan) *plan.Plan {
	x.job, x.chosen = choice.Shape(x.hooks, x.job, train)
	var counts []choice.Decision
	x.job, counts = choice.Counts(x.job, train)
	if x.chosen = slices.Concat(counts, choice.Split(train.Folds), x.chosen); like != nil {
		return like.For(x.job)
	}
	return plan.New(x.job, train)
}

// complete settles how the job is trained, where it leaves that open, and returns the plan for it.
func (x *planner) complete(p *plan.Plan) *plan.Plan {
	j, chosen := choice.Of(x.hooks, p)
	if x.chosen = append(x.chosen, chosen...); j != p.Job {
		x.job, p = j, p.For(j)
	}
	return p
}

// planFor checks the data, completes the job and its plan, and logs the event profile and the decisions. It
// reports whether the job goes on. like is as for shape.
func (x *planner) planFor(train, test *plan.Manifest, like *plan.Plan, profile Event) bool {
	made := x.shape(train, like)
	if err := checkData(x.hooks, made, test); err != nil {
		x.fail(err)
		return false
	}
	x.data = jobData{train: train, test: test, plan: x.complete(made)}
	x.emit(profile)
	if test != nil && test.Filtered > 0 {
		x.emit(Event{Kind: "decision", Message: fmt.Sprintf("data.test.where excludes %d rows, and keeps %d", test.Filtered, test.Rows)})
	}
	x.emitDecisions(train.Decisions)
	for _, set := range []*plan.Manifest{train, test} {
		if set != nil && set.Absurd() != "" {
			x.emit(Event{Kind: "decision", Message: set.Absurd()})
		}
	}
	for _, d := range x.chosen {
		x.emit(Event{Kind: "decision", Message: d.String()})
	}
	return true
}

// partition creates the ranges and workers of the plan. No worker gets a term below minTerm.
func (x *planner) partition(minTerm param.Term) {
	*x.ranges = *newRangeSet(x.jobContext, len(x.data.plan.Ranges))
	x.ranges.view = param.ReplicaView(x.incarnation * viewsPerIncarnation) // an earlier coordinator's replicas may remain
	*x.workers = *newWorkerSet(x.jobContext, x.ranges, x.job.Run.Workers, minTerm)
}

// recordL2 takes over the l2 that the method has found, so that the model says what it was
// trained with.
func (x *planner) recordL2() {
	if solver := x.job.Run.Solver; x.job.Run.Parts == 0 && (solver == nil || !solver.Criterion) {
		return
	}
	j := *x.job
	j.Model.L2, j.Run.Parts = x.ranges.status[0].L2, 0
	found := choice.Penalty(x.job, j.Model.L2)
	x.job, x.chosen = &j, append(slices.Clip(x.chosen), found)
	x.emit(Event{Kind: "decision", Message: found.String()})
}

// maxDecisionEvents is how many decisions are told one by one.
const maxDecisionEvents = 20

// emitDecisions tells what was decided about columns that are not plain, and which are ignored.
func (x *planner) emitDecisions(all []json.RawMessage) {
	used, ignored := feature.Grouped(datastats.DecisionsOf(all))
	for _, group := range [][]coltype.Decision{used, ignored} {
		for _, d := range group[:min(len(group), maxDecisionEvents)] {
			x.emit(Event{Kind: "decision", Message: d.String()})
		}
		if more := len(group) - maxDecisionEvents; more > 0 {
			x.emit(Event{Kind: "decision", Message: fmt.Sprintf("and %d more column decisions: report.json lists all of them", more)})
		}
	}
}

func describeRows(m *plan.Manifest) string {
	text := fmt.Sprintf("%d rows, %d columns", m.Rows, m.Columns)
	if m.Nonzeros > 0 {
		text += fmt.Sprintf(", %d nonzeros", m.Nonzeros)
	}
	if m.Filtered > 0 {
		text += fmt.Sprintf(", without %d rows that where excludes", m.Filtered)
	}
	return text
}

// profileEvent describes the data that a node has scanned.
func profileEvent(by param.NodeID, train, test *plan.Manifest) Event {
	text := describeRows(train)
	if train.Table != nil {
		text += ", " + train.Table.String()
	}
	return Event{Kind: "profile", Node: by, Message: text, Tables: plan.TablesOf(train, test)}
}
