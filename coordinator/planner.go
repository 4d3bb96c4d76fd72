package coordinator

// This file turns a job and the manifests of its data into a plan. The training and stream workflows call the planner
// once the data is read. It has package choice fill in the settings that the job leaves unset, logs these decisions,
// and sizes the rangeSet and the workerSet.
//
// A manifest describes a dataset as the trainers have found it: its rows, columns, labels and fitted features. A plan
// follows from a job and that manifest, and Plan.For makes the plan of another job over the same data. Jobs are never
// changed in place, so each choice replaces x.job with a copy. A choice.Decision records a chosen setting with its
// reason, and a coltype.Decision how a column is used. The hooks are the functions of the model kind that take part in
// the choices.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/artifact"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// jobData holds the manifests and the plan of a job, from Preparing on.
type jobData struct {
	// train is the manifest of the training data.
	train *plan.Manifest
	// test is that of the test data, or nil if the job has none.
	test *plan.Manifest
	// plan is the current plan. Each trial of a search has its own.
	plan *plan.Plan
	// releasedBadRows is the number of quarantined rows, kept for the status after the manifests are freed.
	releasedBadRows int64
}

// Plan returns the job's plan, or nil before the data was read.
func (m *Machine) Plan() *plan.Plan { return m.data.plan }

// Manifest returns the manifest of the training data, or nil before it was read.
func (m *Machine) Manifest() *plan.Manifest { return m.data.train }

// TestManifest returns the manifest of the test data, or nil.
func (m *Machine) TestManifest() *plan.Manifest { return m.data.test }

// quarantined returns the number of bad rows in the training and test data.
func (d *jobData) quarantined() int64 {
	n := d.releasedBadRows
	for _, m := range []*plan.Manifest{d.train, d.test} {
		if m != nil {
			n += int64(len(m.Bad))
		}
	}
	return n
}

// release frees all but what the status of an ended job needs.
func (d *jobData) release() {
	*d = jobData{releasedBadRows: d.quarantined(), plan: d.plan}
	if d.plan != nil {
		d.plan = &plan.Plan{Rounds: d.plan.Rounds, PerEpoch: d.plan.PerEpoch}
	}
}

// planner completes a job for its data, and makes its plan.
type planner struct {
	*jobContext
	// ranges are made anew by partition, to match the plan.
	ranges *rangeSet
	// workers are made anew with them.
	workers *workerSet
	// chosen has the settings that were chosen automatically, because the job left them unset.
	chosen []choice.Decision
	// unlogged has the events of those settings, from planFor until logSettings.
	unlogged []Event
	// autoRanges says that run.ranges was left unset, so it follows the number of servers.
	autoRanges bool
	// originalRanges is run.ranges before setRanges has changed it, or 0 if it has not.
	originalRanges int
}

// shape derives the loss and the model's dimensions from the data, and returns a provisional plan. like is nil, or a
// plan over the same manifest, whose row counts are reused.
func (x *planner) shape(train *plan.Manifest, like *plan.Plan) *plan.Plan {
	x.job, x.chosen = choice.Shape(x.hooks, x.job, train)
	var counts []choice.Decision
	// The data may have shown that the sample weights are counts of identical rows. Split, below, only explains how
	// data.split has divided the rows.
	x.job, counts = choice.Counts(x.job, train)
	x.chosen = slices.Concat(counts, choice.Split(train.Folds), x.chosen)
	if like != nil {
		return like.For(x.job)
	}
	return plan.New(x.job, train)
}

// complete chooses the hyperparameters that the job leaves unset, and returns the final plan.
func (x *planner) complete(p *plan.Plan) *plan.Plan {
	j, chosen := choice.Of(x.hooks, p)
	x.chosen = append(x.chosen, chosen...)
	x.autoRanges = j.AutoRanges
	if x.autoRanges { // followServers decides them
		completed := *j
		completed.AutoRanges = false
		j = &completed
	}
	if j != p.Job {
		x.job = j
		p = p.For(j)
	}
	// This decision only says what the job takes from the earlier model of model.start_from, if it has one.
	x.chosen = append(x.chosen, choice.StartFrom(p)...)
	return p
}

// planFor validates the data, chooses the settings that the job leaves unset, and makes the plan. It logs the given
// profile event and the decisions about columns, and leaves the settings to logSettings. It returns false if the job has
// failed. like is as for shape.
func (x *planner) planFor(train, test *plan.Manifest, like *plan.Plan, profile Event) bool {
	made := x.shape(train, like)
	if err := checkData(x.hooks, made, test); err != nil {
		x.fail(err)
		return false
	}
	x.data = jobData{train: train, test: test, plan: x.complete(made)}
	// The driver's checkSaver refuses a model that the coordinator's node could never save, before it is trained.
	if x.checkSaver != nil {
		if err := x.checkSaver(x.data.plan); err != nil {
			x.fail(err)
			return false
		}
	}
	x.emit(profile)
	if test != nil && test.Filtered > 0 {
		x.remark("data.test.where excludes %d rows, and keeps %d", test.Filtered, test.Rows)
	}
	x.emitDecisions(train.Decisions)
	for _, set := range []*plan.Manifest{train, test} {
		// Absurd warns of values that are so large that they are treated as 0.
		if set != nil && set.Absurd() != "" {
			x.remark("%s", set.Absurd())
		}
	}
	x.unlogged = buffer.Map(x.chosen, settingEvent)
	return true
}

// logSettings logs the settings that planFor has chosen, unless that has been done.
func (x *planner) logSettings() {
	x.emit(x.unlogged...)
	x.unlogged = nil
}

// setRanges changes run.ranges, while no range exists.
func (x *planner) setRanges(ranges int) {
	if ranges == x.job.Run.Ranges {
		return
	}
	j := *x.job
	x.originalRanges = cmp.Or(x.originalRanges, j.Run.Ranges)
	j.Run.Ranges = ranges
	x.job = &j
	x.data.plan = x.data.plan.For(&j)
}

// followServers chooses run.ranges from the number of servers and their cores (choice.Ranges), if the job leaves it
// unset.
func (x *planner) followServers(servers, cores int) {
	if !x.autoRanges {
		return
	}
	before := len(x.data.plan.Ranges)
	x.setRanges(choice.Ranges(x.hooks, x.data.plan, servers, cores))
	if len(x.data.plan.Ranges) > before {
		x.logf("assignment", "", "run.ranges: %d, since the cluster has %d parameter servers with %d cores",
			x.job.Run.Ranges, servers, cores)
	}
}

// keepRanges sets run.ranges to the number of ranges in the checkpoint or persisted state that the job continues from.
// That number may have been chosen for a cluster with other servers.
func (x *planner) keepRanges(ranges int) {
	if ranges > 0 && ranges != len(x.data.plan.Ranges) {
		x.setRanges(ranges)
	}
}

// partition creates the ranges and workers of the plan. No worker gets a term below minTerm.
func (x *planner) partition(minTerm param.Term) {
	before := *x.ranges // of a first fit, if there was one
	*x.ranges = *newRangeSet(x.jobContext, len(x.data.plan.Ranges))
	// The era, and the floor below which terms are rejected, go on from the first fit of data.refit, so that its late
	// messages are ignored.
	x.ranges.era = before.era
	x.ranges.floor = before.floor
	// A view is the serial number of a replica. Replicas of earlier coordinators may remain on the servers, so each
	// coordinator of the job (incarnation) has a block of numbers of its own.
	x.ranges.view = max(before.view, param.ReplicaView(x.incarnation*viewsPerIncarnation))
	*x.workers = *newWorkerSet(x.jobContext, x.ranges, x.job.Run.Workers, minTerm)
	// In a full-batch method, a trainer pushes one sum for each team of consecutive workers. teamCost is how many
	// workers a core computes in the time of one such push. Placement weighs it against an even division of the
	// workers.
	x.workers.teamCost = choice.TeamCost(x.data.plan)
}

// recordL2 copies the L2 strength that the method has selected into the job, for the saved model. newton selects it by
// cross-validation on Run.Parts folds, or by a criterion such as AIC, and the ranges report it. With KeepsPenalty, the
// job's own penalty applies beside the selected one, so model.l2 stays.
func (x *planner) recordL2() {
	if solver := x.job.Run.Solver; x.job.Run.Parts == 0 && (solver == nil || !solver.Criterion) {
		return
	}
	j := *x.job
	j.Run.Parts = 0
	found := choice.Penalty(x.job, x.ranges.status[0].L2)
	if solver := j.Run.Solver; solver == nil || !solver.KeepsPenalty {
		j.Model.L2 = x.ranges.status[0].L2
	}
	x.job = &j
	x.chosen = append(slices.Clip(x.chosen), found)
	x.emit(settingEvent(found))
}

// maxDecisionEvents bounds the events about used columns, and those about ignored ones, so that a wide table does not
// flood the log. The report has all decisions.
const maxDecisionEvents = 20

// emitDecisions logs how columns are transformed, and which are ignored.
func (x *planner) emitDecisions(all []json.RawMessage) {
	// Folded joins the decisions of many similar columns into one.
	used, ignored := fitting.Folded(datastats.DecisionsOf(all))
	if x.job.Data.Train.Format == job.Documents && len(x.job.Data.Features) == 0 {
		ignored = nil // the reader adds the columns path and folder, so nobody misses them
	}
	for _, group := range [][]coltype.Decision{used, ignored} {
		for _, d := range group[:min(len(group), maxDecisionEvents)] {
			x.emit(columnEvent(d))
		}
		if more := len(group) - maxDecisionEvents; more > 0 {
			x.remark("and %d more column decisions: report.json lists all of them", more)
		}
	}
}

// remark logs a decision that is neither a column's type nor a setting.
func (x *planner) remark(format string, args ...any) {
	x.emit(Event{Kind: "decision", Code: artifact.CodeRemark, Message: fmt.Sprintf(format, args...)})
}

// settingEvent returns the event for a setting that was chosen automatically.
func settingEvent(d choice.Decision) Event {
	parts := artifact.Decision{Subject: d.Key, Value: d.ValueText(), Why: d.Why}
	return Event{Kind: "decision", Code: artifact.CodeSetting, Message: d.String(), Decision: parts}
}

// columnEvent returns the event that says how a column is used.
func columnEvent(d coltype.Decision) Event {
	parts := artifact.Decision{Subject: d.Column, Value: string(d.As)}
	if d.Missing > 0 {
		parts.Missing = d.DescribeMissing()
	}
	if d.Why != coltype.WhyPlain {
		parts.Why = d.Why
	}
	return Event{Kind: "decision", Code: artifact.CodeColumn, Message: d.String(), Decision: parts}
}

// profileEvent describes the data that a node has scanned.
func profileEvent(by param.NodeID, train, test *plan.Manifest) Event {
	text := train.Describe()
	if train.Table != nil {
		text += ", " + train.Table.String()
	}
	e := Event{Kind: "profile", Node: by, Message: text, Tables: plan.TablesOf(train, test)}
	if train.Features > 0 {
		e.Metrics = map[string]float64{
			"rows":     float64(train.Rows),
			"features": float64(train.Features),
			"columns":  float64(train.Columns),
		}
	}
	return e
}
