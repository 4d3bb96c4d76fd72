package coordinator

// This file answers the question of parley job why: whom a job waits for, and what for. The answer is an owner, usually
// some node names, and a phrase whose subject is that owner. The deadlines of the waitTracker are in prepare.go and
// unreachable.go.
//
// A takeover is the time in which a new coordinator waits for the job's nodes to register again. Units are the pieces
// of work on the data outside of rounds, and their readers the trainers that have some. The scanner is the one trainer
// that lists the files or assembles the results of the scan. A server's storage says how far the test of its access to
// the checkpoint location has come: it is probing during the test, and invisible if that has failed.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// waitTracker works out whom a job waits for, for its Status, and fails a job whose first nodes do not come. The
// Machine updates it after each input, and has it check its deadlines with each Tick.
type waitTracker struct {
	jobParts
	// flow knows the waits that are particular to the kind of job.
	flow workflow

	// waitReason is the current wait.
	waitReason
	// falseStartSince is since when the job has had a false start, and zero if it does not. In a false start, the job's
	// only servers or trainers have proved unreachable before it finished a round, so it waits for nodes again.
	falseStartSince time.Time
}

// waitReason says whom a job is waiting for, why, and since when. During training the timer restarts with
// each version that all ranges reach.
type waitReason struct {
	// owner says whom the job waits for, usually as node names with commas. It is "" once the job is over.
	owner string
	// why says what the job waits for the owner to do, such as "writes the model".
	why string
	// version is that of the ranges in the phase Training, and otherwise 0.
	version param.Version
	// since is when the wait began.
	since time.Time
}

// begin notes that the wait for a version begins.
func (w *waitReason) begin(v param.Version, now time.Time) {
	if w.version != v {
		w.version = v
		w.since = now
	}
}

// update restarts the timer of the wait if its owner or reason has changed. takeover is nil unless one is in progress.
func (m *waitTracker) update(takeover *coordinatorTakeover) {
	w := waitReason{since: m.since}
	w.owner, w.why = m.waitsFor(takeover)
	if m.phase == Training {
		w.version = m.ranges.version()
	}
	if w != m.waitReason {
		w.since = m.now
	}
	m.waitReason = w
}

const (
	// clusterOwner is the owner that is reported when the job waits for a node to join.
	clusterOwner = "cluster"
	// needsTrainer is the reason if that node is a trainer.
	needsTrainer = "waits for a node with the role trainer"
	// needsServer is the reason if it is a server.
	needsServer = "waits for a node with the role ps"
)

// waitsFor returns who the job waits for, and what for. If it lacks nodes, the reason says why those that exist cannot
// be used.
func (m *waitTracker) waitsFor(takeover *coordinatorTakeover) (owner, why string) {
	owner, why = m.waitsForInPhase(takeover)
	if owner == clusterOwner && takeover == nil {
		why += m.placement.gpuHint() + m.unreachableHint()
	}
	return owner, why
}

// gpuHint says that a job lacks a trainer because it needs a GPU, or is "".
func (p *Placement) gpuHint() string {
	if !needsGPU(p.job) || p.members.any(isTrainer) {
		return ""
	}
	return "; the device is cuda, but no trainer has a GPU: add one, or check nvidia-smi and CUDA_VISIBLE_DEVICES on the nodes"
}

// waitsForInPhase is waitsFor without the hints. The workflow's answer takes precedence over that for the phase.
func (m *waitTracker) waitsForInPhase(takeover *coordinatorTakeover) (owner, why string) {
	switch {
	case m.over():
		return "", ""
	// trainerless is since when the job has lacked a trainer.
	case !m.placement.trainerless.IsZero():
		return clusterOwner, needsTrainer
	case takeover != nil:
		return cmp.Or(commaList(takeover.absent()), clusterOwner), "registers with the coordinator, which was away"
	}
	// The workflow knows the waits of the phases that are missing below, such as fitting and evaluating.
	owner, why = m.flow.waitsFor()
	if why != "" {
		return owner, why
	}
	switch m.phase {
	case Waiting:
		if m.members.any(isServer) {
			return clusterOwner, needsTrainer
		} else if m.members.any(isTrainer) {
			return clusterOwner, needsServer
		}
		return clusterOwner, needsServer + " and one with the role trainer"
	case Scanning:
		if m.scan.scanner == "" {
			return orTrainer(m.units.readers(), "reads the data")
		}
		return string(m.scan.scanner), "reads the data"
	case Preparing:
		// createSent says that the servers are chosen, and have been told to create the ranges.
		if m.ranges.createSent {
			// unprepared lists the servers that have yet to create their ranges, and the trainers that are opening the
			// data.
			return orTrainer(m.ranges.unprepared(), "opens the data and creates the parameter ranges")
		}
		return m.placement.awaitedServers()
	case Recovering:
		if nodes := m.ranges.unprepared(); m.ranges.createSent && len(nodes) > 0 {
			return commaList(nodes), fmt.Sprintf("restores the parameter ranges of round %d", m.ranges.version())
		}
		return m.placement.awaitedServers()
	case Training:
		if v := m.ranges.moving; v != nil {
			return string(v.from), fmt.Sprintf("hands range %d over to node %s", v.id, v.to)
		}
		return m.workers.slowest()
	case Saving:
		// The saver is the node that writes the model. With run.publish, it first compares it with the current version.
		if m.model.comparing {
			return string(m.model.saver.Node), "measures the model for run.publish"
		}
		return string(m.model.saver.Node), "writes the model"
	}
	return "", string(m.phase)
}

// commaList returns the items of a list, separated by commas.
func commaList[T any](list []T) string {
	return strings.Join(buffer.Strings(list), ", ")
}

// busyStore returns a note on the data store that the owner of a wait is blocked on, or "". That is a place from which
// it reads the data, and the note is from the node's heartbeat.
func (ms memberList) busyStore(owner string) string {
	for _, x := range ms {
		if x.store != "" && slices.Contains(strings.Split(owner, ", "), string(x.Node)) {
			return x.store
		}
	}
	return ""
}

// orTrainer returns a wait for the given nodes, or for a trainer if there are none.
func orTrainer(nodes []param.NodeID, why string) (owner, what string) {
	if len(nodes) == 0 {
		return clusterOwner, needsTrainer
	}
	return commaList(nodes), why
}

// awaitedServers says why no server has been asked to make the ranges.
func (p *Placement) awaitedServers() (owner, why string) {
	if looking := p.members.filter(func(x *member) bool { return x.storage == storageProbing }); len(looking) > 0 {
		return commaList(looking), "checks access to the checkpoint location"
	}
	// offReason is set if the job runs without checkpoints, and any server will then do. Public hides the credentials
	// that the location may contain.
	if p.checkpoints.offReason == "" && p.members.any(func(x *member) bool { return x.storage == storageInvisible }) {
		return clusterOwner, needsServer + " that can access the checkpoints in " + p.job.Public().Run.Checkpoint.To
	}
	return clusterOwner, needsServer
}

// slowest names the workers that the slowest range waits for, and their nodes. Workers
// that wait themselves are not among them.
func (c *workerSet) slowest() (owner, why string) {
	var nodes []string
	var ids []param.Worker
	seen := map[string]bool{}
	for _, w := range c.behind() {
		ids = append(ids, w.id)
		if n := w.describeHome(); !seen[n] {
			nodes = append(nodes, n)
			seen[n] = true
		}
	}
	if len(ids) == 0 {
		return "parameter servers", "apply a round"
	}
	return strings.Join(nodes, ", "), "contributes to the round: " + formatIDs("worker", ids)
}

// describeHome names the node that has a worker, or says why none does.
func (w *worker) describeHome() string {
	switch w.state {
	case unassigned:
		return "unassigned"
	// The worker is between two trainers, and waits until all servers have raised its term.
	case fencing:
		return "servers (fencing)"
	}
	return string(w.node)
}

// behind returns the workers that hold up the slowest range. A range reports as Missing those that have not contributed
// to its next version. Before the first version, all unfinished workers count. One that is Waiting for the servers or
// for other workers is left out.
func (c *workerSet) behind() (ws []*worker) {
	// version is that of the slowest range.
	version := c.ranges.version()
	missing := make([]bool, len(c.all))
	for _, r := range c.ranges.status {
		for _, id := range r.Missing {
			if r.Version == version && int(id) < len(missing) {
				missing[id] = true
			}
		}
	}
	for i, w := range c.all {
		if (missing[i] || version == 0 && w.state != finished) && !(w.state == assigned && w.status.Waiting) {
			ws = append(ws, w)
		}
	}
	return ws
}
