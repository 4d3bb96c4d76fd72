package coordinator

// This file lets a user limit the nodes of a running job. The driver calls Scale on a user's request, and placement.go
// applies the limits.

import (
	"cmp"
	"time"

	"parley/internal/param"
	"parley/internal/report/display"
)

// NodeLimits caps the number of nodes that a job uses. 0 means all nodes.
type NodeLimits struct {
	// Servers is the most nodes that hold its ranges. It begins as run.max_servers.
	Servers int `json:",omitempty"`
	// Trainers is the most nodes that read its data or run its workers. It begins as run.max_trainers.
	Trainers int `json:",omitempty"`
	// Gathered says that the user has set no limits, and the job has chosen one node because that is fastest.
	Gathered bool `json:",omitempty"`
}

// Scale limits the number of servers and trainers; 0 keeps a limit unchanged. Ranges and workers move as when nodes
// join or drain, so there is no rollback and the model is the same. A limit may exceed the size of the cluster. That is
// also the only way to lift one. Neither number may be negative, and the driver rejects a request in which both are 0.
func (m *Machine) Scale(now time.Time, servers, trainers int) {
	m.now = now
	if m.over() {
		return
	}
	// These are the limits that the user has set before. A job's own choice of a single node (Gathered) ends here.
	given := m.placement.bounds.ungathered()
	next := NodeLimits{Servers: cmp.Or(servers, given.Servers), Trainers: cmp.Or(trainers, given.Trainers)}
	if next == m.placement.bounds {
		return
	}
	m.placement.bounds = next
	m.emit(Event{Kind: "scale", Round: param.Round(m.ranges.version()), Message: "the job uses " + next.String()})
	m.advance()
}

// String describes the limits for an event.
func (b NodeLimits) String() string {
	return atMost(b.Servers, "server") + " and " + atMost(b.Trainers, "trainer")
}

// atMost words the limit of one role.
func atMost(n int, noun string) string {
	if n == 0 {
		return "all " + noun + "s"
	}
	return "at most " + display.Plural(n, noun)
}
