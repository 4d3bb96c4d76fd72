package coordinator

// This file has the inputs by which the driver tells a Machine of its members: Join, Leave and Drain. The loss of a
// node starts here, and recovery.go repairs what it has broken.
//
// A member is a live node that the job may use. The driver calls Leave when a node's session, its connection to the
// coordinator, breaks or its lease expires. It calls Drain when a node announces that it will leave. Each input ends
// with advance, which runs the steps of the current phase, and so places work on the nodes that are there now.

import (
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/param"
)

// Join adds live nodes to the job. Call it before passing any of their responses to Step, and again for a node whose
// Member.Unreachable has changed.
func (m *Machine) Join(now time.Time, nodes ...Member) {
	m.now = now
	if m.over() {
		return
	}
	// The cluster may have gone back to an earlier release, which does not know what the job's settings mean.
	if m.job.Run.Rules > job.RunRules {
		m.fail(param.Errorf(param.Invalid, "the job was begun by a later release of Parley: resume it with that release"))
		return
	}
	for _, x := range nodes {
		if needsGPU(m.job) && x.GPUs == 0 { // it may still hold ranges
			x.Trainer = false
		}
		// A node at a broken link counts as lost, and is remembered apart from the members until readmit.
		if x.Unreachable != "" {
			m.leaveOut(x)
			continue
		}
		if m.over() || m.members.find(x.Node) != nil { // the loss of a node before it may have ended the job
			continue
		}
		// If the node was left out as unreachable before, readmit has it drop what it may still hold of the job.
		m.readmit(x.Node)
		m.members.add(x)
		// The counters of its last heartbeat are the start for measuring how busy it is.
		m.Measure(x)
		if m.phase == Training || m.phase == Evaluating {
			m.logf("join", x.Node, "node %s joined", x.Node)
		}
	}
	m.advance()
}

// Leave removes a node whose session has ended. Its later responses are ignored.
func (m *Machine) Leave(now time.Time, node param.NodeID, reason string) {
	m.now = now
	delete(m.unreachable, node)
	x := m.members.find(node)
	if m.over() || x == nil {
		return
	}
	m.removeMember(x, reason)
	// The steps visit all nodes, so they are skipped if a node without any part in the job leaves during training.
	// Such a node was never asked to open the data or to probe the storage, and its loss has caused no output.
	if m.phase != Training || x.trainer != unasked || x.storage != storageUnknown || len(m.orders)+len(m.events) > 0 {
		m.advance()
	}
}

// removeMember ends the membership of a node, and counts it as lost. During a takeover by a new coordinator, it only
// withdraws what the node has reported. Otherwise the work that the node was doing counts as interrupted. If that has
// happened too often, countInterruption fails the job, and nothing is repaired.
func (m *Machine) removeMember(x *member, reason string) {
	node := x.Node
	m.members.remove(node)
	// If the node was to write the file by which servers test the checkpoint location, another one must.
	if b := m.checkpoints; b.probeWriter == node && !b.probeWritten {
		b.probeWriter = ""
	}
	// stepOf names the piece of work that the node was doing, since interruptions are counted for each piece. The saver
	// is the node that writes the model.
	if m.takeover != nil {
		// An inventory is the node's report of the workers and ranges that it still has.
		delete(m.takeover.inventories, node)
	} else if !m.recovery.countInterruption(node, m.placement.stepOf(x, m.model.saver.Node), reason) {
		m.handleNodeLoss(x, reason)
	}
}

// handleNodeLoss reassigns the work of a lost node. Its ranges fail over to their replicas if they can, and otherwise
// the job rolls back.
func (m *Machine) handleNodeLoss(x *member, reason string) {
	node := x.Node
	// The scanner is the one trainer that lists the files or assembles their description. Once it is cleared, the next
	// step picks another. restarts counts the losses of nodes with work, for the job's report.
	if m.scan.active() == node {
		m.scan.scanner = ""
		m.logf("failure", node, "node %s was lost (%s) while reading the data", node, reason)
		m.recovery.restarts++
	}
	// Without shared storage the node may have held files of the last checkpoint, so a new one is requested.
	if b := m.checkpoints; b.onNodes() && b.newest() != nil {
		b.requestedAt = m.now
	}
	// The workflow cancels its pending requests to the node, and the replicas that the node held are given up.
	m.flow.lose(node)
	m.ranges.loseReplicas(node)
	// replaced says that replicas have taken over the node's ranges, and worked that it had workers or work units.
	// Ranges that are still on the node after that are lost, unless they had not been created yet.
	replaced := m.recovery.failOver(node, reason)
	worked := m.recovery.reassign(x, reason)
	if m.ranges.createSent && slices.Contains(m.ranges.servers, node) {
		m.recovery.loseServer(node, reason)
	} else if worked && !replaced {
		m.recovery.restarts++ // a lost node counts once, even if it had both workers and ranges
	}
	if m.phase == Saving && m.model.saver.Node == node {
		// This has another node write the model.
		m.repeatSaveOrder()
	}
}

// Drain moves the work of a departing node to others. Placement.Busy reports whether any is left.
func (m *Machine) Drain(now time.Time, node param.NodeID) {
	m.now = now
	x := m.members.find(node)
	if x == nil || x.draining {
		return
	}
	x.draining = true
	if !m.over() {
		m.logf("leave", node, "node %s is draining: its work moves to other nodes", node)
		// If no other node could take its work, the job needs a checkpoint before the node leaves. Both lists leave out
		// draining nodes, except that trainers go on working while a checkpoint is pending. Setting requestedAt asks
		// for one.
		if m.phase == Training && (len(m.placement.serverPool()) == 0 || len(m.placement.trainers()) == 0) {
			m.checkpoints.requestedAt = now
		}
		m.advance()
	}
}
