package coordinator

import (
	"fmt"
	"time"

	"parley/internal/param"
)

// A job may itself be why its nodes are lost, and supervisors start them again. So the job fails when
// the same step has been lost mostRepeats times.
const (
	mostRepeats = 10
	// Losses within repeatGap count once: when many nodes die together, a step may go from one of
	// them to the next.
	repeatGap = time.Second
)

// Repeats counts the losses of a step at one point of the job.
type Repeats struct {
	Scores  int           `json:",omitempty"` // the point: trials or evaluated epochs so far,
	Version param.Version `json:",omitempty"` // and the round
	Count   int
	Last    time.Time
}

// repeat counts a loss of a step at a version, and reports whether the job has failed for it.
func (m *Machine) repeat(r *Repeats, version param.Version, step, cause string) (failed bool) {
	if scores := len(m.scores()); r.Scores != scores || r.Version != version {
		*r = Repeats{Scores: scores, Version: version}
	}
	if m.now.Sub(r.Last).Abs() >= repeatGap {
		r.Count, r.Last = r.Count+1, m.now
	}
	if r.Count < mostRepeats {
		return false
	}
	m.fail(fmt.Errorf("gave up, since %s %d times without progress. The last time, %s. "+
		"Look at the logs of the nodes, and at their memory, processors and network; then go on with parley job resume %s", step, r.Count, cause, m.id))
	return true
}

// repeatWork counts that a lost node's work is done again, and reports whether the job has failed for it.
func (m *Machine) repeatWork(x *member, reason string) (failed bool) {
	step := m.stepOf(x)
	if step == "" {
		return false
	}
	r := &m.recovery
	if r.steps == nil {
		r.steps = map[string]Repeats{}
	}
	repeats := r.steps[step]
	failed = m.repeat(&repeats, m.ranges.version(), step+" was interrupted", fmt.Sprintf("node %s was lost (%s)", x.Node, reason))
	r.steps[step] = repeats
	return failed
}

// stepOf names the first step that a node is working on, or returns "". Workers and units count each
// for itself, since a large cluster may lose many nodes in one long round.
func (m *Machine) stepOf(x *member) string {
	switch {
	case m.phase == Scanning && m.scanner == x.Node:
		return "reading the data"
	case m.phase == Saving && m.result.saver.Node == x.Node:
		return "writing the model"
	case x.trainer == asked && (m.phase == Preparing || len(m.trainers()) == 0):
		return "opening the data"
	}
	for _, u := range m.units.list {
		if u.node == x.Node && !u.done {
			return fmt.Sprintf("%s unit %d of the %s data", m.phase, u.Number, u.Set)
		}
	}
	for _, w := range m.crew.workers {
		if w.node == x.Node && w.hosted() {
			return fmt.Sprintf("worker %d", w.id)
		}
	}
	return ""
}

// repeatRewind counts that the job goes back to its newest checkpoint, and reports whether it has failed
// for that.
func (m *Machine) repeatRewind(to, cause string) (failed bool) {
	version := param.Version(0)
	if c := m.backup.newest(); c != nil {
		version = c.Version
	}
	return m.repeat(&m.recovery.rewinds, version, "the job had to go back to "+to, cause)
}

// repeatTakeover counts a takeover at a version, and reports whether the job has failed for it.
func (m *Machine) repeatTakeover(t *takeover, version param.Version) (failed bool) {
	return m.repeat(&m.recovery.takeovers, version, "the job was taken over",
		fmt.Sprintf("the coordinator stood still, was restarted or lost its lead in the phase %s", t.phase))
}
