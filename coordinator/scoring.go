package coordinator

// This file is the workflow of a job that applies a model instead of training one (docs/adr/0039-scoring-jobs.md). The
// Machine calls it through the interface workflow, which describes most of its methods.
//
// Such a job is called a task. It predicts or evaluates in passes, which trainers plan: a plan.Pass has a number of
// units, pieces of work that any trainer can run, and a state that the coordinator does not read. The units of a pass
// are those of plan.SetPass, and planning the next one is the single unit of plan.SetNextPass. Both are sent in an
// order Fit and answered by a FitResponse, although nothing is fitted. A manifest describes a dataset's files and rows.

import (
	"encoding/json"
	"fmt"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// scoringWorkflow applies models to a dataset (job.Task). After the scan, one trainer plans a pass,
// all trainers run its units, one trainer gets their results and plans the next pass, and so on. The machine only
// relays states and results. Nothing of it is persisted: after a restart of the coordinator the job starts over.
type scoringWorkflow struct {
	jobParts
	// pace measures how fast the units of the current pass get done.
	pace pace
	// train is the manifest of the rows to score, from the phase Scoring on. It stays nil for a task without rows.
	train *plan.Manifest
	// test is that of the job's test data, or nil.
	test *plan.Manifest
	// pass is the current one. After the last, its State is the result of the task.
	pass plan.Pass
	// results has the result of each of its units.
	results [][]byte
	// left counts those that are not done.
	left int
	// planning says that the next pass is being planned.
	planning bool
}

// maxPassUnits bounds what a trainer may ask the coordinator to keep track of. It guards against a malformed response,
// and is far above what real data needs.
const maxPassUnits = 1 << 22

// handle begins scoring when the data is scanned, and takes the results of units.
func (t *scoringWorkflow) handle(from *member, r Response) {
	switch r := r.(type) {
	case ScanResponse:
		t.emit(profileEvent(from.Node, r.Train, r.Test))
		t.train, t.test = r.Train, r.Test
		t.enter(Scoring)
	case FitResponse:
		t.finishUnit(r.Unit, from.Node, r.Fit)
	}
}

// advance distributes the units of the pass, and has the next pass planned when all are done.
func (t *scoringWorkflow) advance() {
	// A task with NoRows needs only its model, so it skips the scan.
	if t.phase != Scoring && t.job.Task.NoRows && t.members.any(isTrainer) {
		t.enter(Scoring)
	}
	if t.phase != Scoring {
		// await reports whether the job has a trainer, without which the scan waits.
		if t.scan.await(isTrainer) {
			t.scan.advance(t.placement)
		}
		return
	}
	if t.left == 0 && !t.planning {
		t.planning = true
		t.units.reset()
		t.units.push(plan.SetNextPass, 0, 0)
	}
	// The readers are the trainers that the job may use. Each gets its units in an order that this function makes.
	t.units.distribute(t.placement.readers(), func(list []plan.Unit) Order {
		fit := &parleyv1.Fit{Units: buffer.Map(list, parleyv1.UnitOf), State: t.pass.State}
		if t.planning {
			fit.Results = t.results
		}
		return NewOrder(fit)
	})
}

// finishUnit keeps the result of a unit. If that unit has planned the next pass, it begins the pass or ends the job.
func (t *scoringWorkflow) finishUnit(u plan.Unit, from param.NodeID, result []byte) {
	if !t.planning {
		t.results[u.Number] = result
		t.left--
		return
	}
	var next plan.Pass
	if err := json.Unmarshal(result, &next); err != nil || next.Units < 0 || next.Units > maxPassUnits ||
		next.Done && !json.Valid(next.State) {
		t.fail(t.errorAt(from, param.Errorf(param.Invalid, "malformed pass of a task")))
		return
	}
	t.pass = next
	t.results = make([][]byte, next.Units)
	t.left = next.Units
	t.planning = false
	if next.Done {
		t.end(Done, "done", "")
		return
	}
	t.units.reset()
	for i := range next.Units {
		// The last argument is the size. Units that have one are dealt to the trainers in runs of neighbours.
		t.units.push(plan.SetPass, i, 1)
	}
}

// waitsFor names the trainers that have units, and what these do. The owner is whom the job waits for, and is
// clusterOwner if it lacks a node.
func (t *scoringWorkflow) waitsFor() (owner, why string) {
	switch {
	case t.phase == Waiting:
		return clusterOwner, needsTrainer
	case t.phase != Scoring:
		return "", ""
	case !t.planning:
		why = fmt.Sprintf("%s (%d of %d units done)", t.pass.Doing, t.pass.Units-t.left, t.pass.Units)
	case t.pass.State == nil:
		why = "opens the model"
	default:
		why = "combines the results"
	}
	// If no trainer has a unit, orTrainer says that the job waits for a trainer instead.
	return orTrainer(t.units.readers(), why)
}

// TaskResult returns the result of a task that is done, as JSON.
func (m *Machine) TaskResult() []byte { return m.flow.(*scoringWorkflow).pass.State }

// tick measures the pace of the current pass, which starts anew with each pass.
func (t *scoringWorkflow) tick() {
	if t.planning {
		// A pace starts anew when the amount of work done falls.
		t.pace.note(t.now, 0)
	} else if t.phase == Scoring {
		t.pace.note(t.now, float64(t.pass.Units-t.left))
	}
}

// describe adds the progress of the current pass, and its remaining time.
func (t *scoringWorkflow) describe(s *Status, now time.Time) {
	if t.planning || t.pass.Units == 0 {
		return
	}
	s.Progress = new(float64(t.pass.Units-t.left) / float64(t.pass.Units))
	if !t.over() {
		s.Left = t.pace.until(now, float64(t.pass.Units))
	}
}

// manifests returns those that the units refer to.
func (t *scoringWorkflow) manifests() (train, test *plan.Manifest) { return t.train, t.test }

// release drops the manifests and all results.
func (t *scoringWorkflow) release() { *t = scoringWorkflow{jobParts: t.jobParts} }

// A task has no rounds, and no state that outlives its coordinator, so the remaining methods do nothing.

func (*scoringWorkflow) progress() progress                           { return progress{} }
func (*scoringWorkflow) lose(param.NodeID)                            {}
func (*scoringWorkflow) rewind()                                      {}
func (*scoringWorkflow) persist(*PersistentState)                     {}
func (*scoringWorkflow) reload(PersistentState, jobData) takeoverMode { return startOver }
