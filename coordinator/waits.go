package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
)

// waitReason says whom a job is waiting for, why, and since when. During training the timer restarts with
// each version that all ranges reach.
type waitReason struct {
	owner, why string
	version    param.Version
	since      time.Time
}

// begin notes that the wait for a version begins.
func (w *waitReason) begin(v param.Version, now time.Time) {
	if w.version != v {
		w.version, w.since = v, now
	}
}

// updateWaitReason notes the time when the job begins to wait for somebody else, or for
// something else.
func (m *Machine) updateWaitReason() {
	w := waitReason{since: m.wait.since}
	if w.owner, w.why = m.waitsFor(); m.phase == Training {
		w.version = m.ranges.version()
	}
	if w != m.wait {
		w.since = m.now
	}
	m.wait = w
}

// cluster is the owner of a wait for a node that is not there.
const (
	cluster      = "cluster"
	needsTrainer = "waits for a node with the role trainer"
	needsServer  = "waits for a node with the role ps"
)

// waitsFor returns who the job waits for, and what for.
func (m *Machine) waitsFor() (owner, why string) {
	if owner, why = m.waitsForInPhase(); owner == cluster && m.takeover == nil {
		why += m.placement.upgradeHint()
	}
	return owner, why
}

// upgradeHint says that there are nodes whose release is too old for what the job has to do, or is "".
func (p *Placement) upgradeHint() string {
	needed := p.job.Run.Rules
	if p.phase == Fitting {
		needed = max(needed, fitRules)
	}
	if !p.members.any(func(x *member) bool { return !x.knowsRules(needed) }) {
		return ""
	}
	return "; nodes of an earlier release cannot run this job: upgrade them"
}

func (m *Machine) waitsForInPhase() (owner, why string) {
	switch {
	case m.over():
		return "", ""
	case !m.placement.trainerless.IsZero():
		return cluster, needsTrainer
	case m.takeover != nil:
		return cmp.Or(joined(m.takeover.absent()), cluster), "registers with the coordinator, which was away"
	}
	if owner, why = m.flow.waitsFor(); why != "" {
		return owner, why
	}
	switch m.phase {
	case Waiting:
		return cluster, "waits for " + absentRoles(m.members)
	case Scanning:
		if m.scan.scanner == "" {
			return orTrainer(m.units.readers(), "reads the data")
		}
		return string(m.scan.scanner), "reads the data"
	case Preparing:
		return m.placement.preparing()
	case Recovering:
		if nodes := m.ranges.unprepared(); m.ranges.asked && len(nodes) > 0 {
			return joined(nodes), fmt.Sprintf("restores the parameter ranges of round %d", m.ranges.version())
		}
		return m.placement.awaitedServers()
	case Training:
		if v := m.ranges.moving; v != nil {
			return string(v.from), fmt.Sprintf("hands range %d over to node %s", v.id, v.to)
		}
		return m.workers.slowest()
	case Saving:
		return string(m.model.saver.Node), "writes the model"
	}
	return "", string(m.phase)
}

func joined(nodes []param.NodeID) string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = string(n)
	}
	return strings.Join(names, ", ")
}

// busyStore says which store the owner of a wait waits for itself, "" if there is none.
func (ms memberList) busyStore(owner string) string {
	for _, x := range ms {
		if x.store != "" && slices.Contains(strings.Split(owner, ", "), string(x.Node)) {
			return ", and waits for the store: " + x.store
		}
	}
	return ""
}

// orTrainer says what nodes do, or that there is none to do it.
func orTrainer(nodes []param.NodeID, why string) (owner, what string) {
	if len(nodes) == 0 {
		return cluster, needsTrainer
	}
	return joined(nodes), why
}

func absentRoles(ms memberList) string {
	server, trainer := ms.any(isServer), ms.any(isTrainer)
	switch {
	case !server && !trainer:
		return "a node with the role ps and one with the role trainer"
	case !server:
		return "a node with the role ps"
	}
	return "a node with the role trainer"
}

// preparing says who still checks access to the checkpoint location, opens the data or makes
// ranges.
func (p *Placement) preparing() (owner, why string) {
	if !p.ranges.asked {
		return p.awaitedServers()
	}
	return orTrainer(p.ranges.unprepared(), "opens the data and creates the parameter ranges")
}

// awaitedServers says why no server has been asked to make the ranges.
func (p *Placement) awaitedServers() (owner, why string) {
	if looking := p.members.filter(func(x *member) bool { return x.storage == storageProbing }); len(looking) > 0 {
		return joined(looking), "checks access to the checkpoint location"
	}
	if p.checkpoints.off == "" && p.members.any(func(x *member) bool { return x.storage == storageInvisible }) {
		return cluster, needsServer + " that can access the checkpoints in " + p.job.Public().Run.Checkpoint.To
	}
	return cluster, needsServer
}
