package coordinator

// This file handles the nodes that have a session, but which other nodes cannot reach (Member.Unreachable). They are no
// members of the job: one that becomes unreachable is lost like any other, and joins anew when it can be reached again.
// The job only remembers them, to say why it lacks nodes.
//
// A session is a node's connection to the coordinator. The driver decides which nodes are unreachable, with package
// reachability, and Member.Unreachable has its reason as text. A hint is a clause that is appended to the reason for
// which a job waits.

import (
	"fmt"
	"maps"
	"slices"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// leaveOut takes all work away from an unreachable node.
func (m *Machine) leaveOut(x Member) {
	_, known := m.unreachable[x.Node]
	m.unreachable[x.Node] = x
	if known {
		return
	}
	events := len(m.events)
	if member := m.members.find(x.Node); member != nil && !m.over() {
		// Its session still works, so the node can be told to stop. The job then recovers as from the node's failure.
		m.disown(x.Node)
		m.removeMember(member, x.Unreachable)
	}
	// Removing a member may have logged its loss already, and one event is enough.
	isLogged := slices.ContainsFunc(m.events[events:], func(e Event) bool {
		return e.Kind == "failure" && e.Node == x.Node
	})
	if !isLogged && !m.over() && (x.Trainer || x.Server) {
		m.logf("failure", x.Node, "node %s gets no work: %s", x.Node, x.Unreachable)
	}
}

// readmit prepares the return of a node, if it was left out. A range that was on its way there may have arrived after
// the node dropped the job, so it drops the job once more.
func (d *jobContext) readmit(node param.NodeID) {
	if _, known := d.unreachable[node]; known {
		delete(d.unreachable, node)
		d.disown(node)
	}
}

// disown has a node drop its part of the job, which goes on without it.
func (d *jobContext) disown(node param.NodeID) {
	if d.phase != Queued {
		d.send(node, &parleyv1.End{Reason: "other nodes could not reach the node", Disowned: true})
	}
}

// checkFalseStart ends a job whose only servers or trainers have proved unreachable as soon as it used them. A link
// between two nodes is not tested earlier. Such a job has never had usable nodes, so it waits no longer than a new job
// waits for its first nodes (limits.Start). It is called with each Tick.
func (m *waitTracker) checkFalseStart() {
	// The job has left Waiting, but waits for the cluster to supply a node again (owner is whom it waits for), and an
	// unreachable one has the missing role. Jobs that have had an earlier coordinator (incarnation), endless streams
	// and jobs that have finished a round are exempt.
	falseStart := len(m.unreachable) > 0 && m.phase != Waiting && m.owner == clusterOwner &&
		m.incarnation == 0 && !m.isEndless() && m.unreachableHint() != ""
	if falseStart {
		falseStart = m.recovery.furthestVersion() == 0
	}
	limit := m.limits.Start
	// The false start must have lasted for the timeout of a job's first nodes, and have begun within that time. heldFor
	// returns how long it has lasted, and keeps its beginning in falseStartSince. giveUp fails the job.
	if heldFor(&m.falseStartSince, falseStart, m.now) > limit && m.falseStartSince.Sub(m.started) < limit {
		m.giveUp(limit)
	}
}

// unreachableNodes returns the nodes that are left out, sorted by name.
func (d *jobContext) unreachableNodes() []param.NodeID {
	return slices.Sorted(maps.Keys(d.unreachable))
}

// unreachableHint says why nodes with a role that the job lacks get no work, or is "".
func (d *jobContext) unreachableHint() string {
	// mostNamed keeps the hint short when many nodes are affected.
	const mostNamed = 3
	// couldTrain holds for a trainer unless it has proved unable to read the data.
	lacksTrainer, lacksServer := !d.members.any(couldTrain), !d.members.any(isServer)
	var hint string
	var count int
	for _, node := range d.unreachableNodes() {
		x := d.unreachable[node]
		if !(x.Trainer && lacksTrainer || x.Server && lacksServer) {
			continue
		}
		count++
		if count <= mostNamed {
			hint += fmt.Sprintf("; node %s gets no work: %s", node, x.Unreachable)
		}
	}
	if count > mostNamed {
		hint += fmt.Sprintf("; parley status lists %d more such nodes", count-mostNamed)
	}
	return hint
}
