package coordinator

import (
	"encoding/json"
	"fmt"

	"parley/internal/param"
	"parley/internal/plan"
)

// taskRun is the progress of a job that applies models to a dataset (job.Task). After the scan, one trainer plans a pass,
// all trainers run its units, one trainer gets their results and plans the next pass, and so on. The machine only
// relays states and results. Nothing of it is persisted: after a restart of the coordinator the job starts over.
type taskRun struct {
	train, test *plan.Manifest
	pass        plan.Pass
	results     [][]byte // of the units of pass
	left        int      // how many of them are not done
	planning    bool     // the next pass is being planned
}

// TaskInput is what the units of a task are given.
type TaskInput struct {
	State   []byte
	Results [][]byte // only for planning the next pass
}

// maxPassUnits bounds what a trainer may ask the coordinator to keep track of.
const maxPassUnits = 1 << 22

// startTask begins a task once its data is scanned.
func (m *Machine) startTask(train, test *plan.Manifest) {
	m.emit(Event{Kind: "profile", Node: m.scanner, Message: m.describeData(train), Tables: plan.TablesOf(train, test)})
	m.task = &taskRun{train: train, test: test}
	m.enter(Scoring)
}

// runTask hands out the units that nobody has, and has the next pass planned when all are done.
func (m *Machine) runTask() {
	t := m.task
	if t.left == 0 && !t.planning {
		t.planning = true
		m.units.reset()
		m.units.push(plan.SetNextPass, 0, 0)
	}
	input := &TaskInput{State: t.pass.State}
	if t.planning {
		input.Results = t.results
	}
	m.units.distribute(m.readers(), func(list []plan.Unit) Order { return Order{Fit: list, Task: input} })
}

// finishTaskUnit takes the result of a unit.
func (m *Machine) finishTaskUnit(u plan.Unit, from param.NodeID, result []byte) {
	t := m.task
	if !t.planning {
		t.results[u.Number], t.left = result, t.left-1
		return
	}
	var next plan.Pass
	if err := json.Unmarshal(result, &next); err != nil || next.Units < 0 || next.Units > maxPassUnits || next.Done && !json.Valid(next.State) {
		m.fail(m.errorAt(from, param.Errorf(param.Invalid, "malformed pass of a task")))
		return
	}
	t.pass, t.results, t.left, t.planning = next, make([][]byte, next.Units), next.Units, false
	if next.Done {
		m.end(Done, "done")
		return
	}
	m.units.reset()
	for i := range next.Units {
		m.units.push(plan.SetPass, i, 1)
	}
}

// taskWait says whom a task waits for.
func (m *Machine) taskWait() (owner, why string) {
	switch t := m.task; {
	case !t.planning:
		why = fmt.Sprintf("%s (%d of %d units done)", t.pass.Doing, t.pass.Units-t.left, t.pass.Units)
	case t.pass.State == nil:
		why = "opens the model"
	default:
		why = "combines the results"
	}
	return orTrainer(m.units.readers(), why)
}

// TaskResult returns the result of a task that is done, as JSON.
func (m *Machine) TaskResult() []byte { return m.task.pass.State }
