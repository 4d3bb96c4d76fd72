package coordserver

// This file opens and ends the sessions of nodes. A session is a node's stream to the coordinator, and begins with the
// node's hello. These terms recur:
//
//   - A node's predecessor is the process that ran in its place before a restart, under another name.
//   - In a takeover, a job that a new coordinator has loaded waits for its nodes to register again. Each brings an
//     inventory of the workers and ranges that it still has, so that these can stay in place.
//   - The suspects of a lost node are the jobs that had a part on it. They are blamed only if it has died, and was not
//     just taken away. Repeated blame makes jobs run one at a time, or fails one (suspects.go).
//   - The roster is the stored list of the current and the lost nodes.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/coordinator"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// membership decides which nodes are members of the cluster, and tells the jobs when one leaves. A node is a member
// from open, which Server.Session calls, until its stream breaks or its lease expires (heartbeat.go). A node that wants
// to leave is first drained: its work is moved away. See docs/adr/0004-membership.md.
type membership struct {
	*environment
	jobs      *jobTable     // whose active jobs learn of each change
	nodes     *sessionTable // to which it adds sessions, and from which it removes them
	lead      *leadership   // only the leader accepts nodes
	driver    *jobDriver    // steps the machines of the jobs
	retention *retention    // knows the removals that a new node may have missed

	links    *linkWatcher          // checks that nodes can be reached, and announces new ones to the jobs
	roster   roster                // the nodes that were lost
	expired  expiredLeases         // the recent expiries of each node, which lengthen its lease
	draining []*session            // the sessions that are draining, and have not been told that they may go
	probing  map[param.NodeID]bool // the absent nodes whose addresses are being probed
}

// resetLocked ends all sessions, so that their nodes register with the coordinator that now leads.
func (ms *membership) resetLocked() {
	ms.nodes.disconnect("another coordinator is now the leader")
	ms.draining = nil
	ms.links.unannounced = nil
}

// open makes a node a member, and queues its welcome. If it has reconnected, its old session ends first. cancel ends
// the node's stream. Home marks the coordinator's own node.
func (ms *membership) open(hello *parleyv1.Hello, cancel context.CancelCauseFunc) (*session, error) {
	x := &session{version: hello.GetVersion(), roles: hello.GetRoles(), cancel: cancel}
	x.member = coordinator.Member{
		Node:    param.NodeID(hello.GetNode()),
		Bind:    hello.GetBind(),
		Trainer: slices.Contains(x.roles, "trainer"),
		Server:  slices.Contains(x.roles, "ps"),
		Home:    hello.GetNode() == string(ms.config.Node),
		Memory:  max(0, hello.GetMemoryLimit()),
	}
	x.member.GPUs = int(hello.GetGpus())
	if cores := hello.GetCores(); cores > 0 && cores <= math.MaxInt32 { // not NaN, which would upset the placement
		x.member.Cores = cores
	}
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.shuttingDownLocked() {
		return nil, param.Errorf(param.Retryable, "the coordinator is shutting down")
	}
	if err := ms.lead.check(); err != nil {
		return nil, err
	}
	x.out = rpc.NewQueue[*parleyv1.CoordinatorMessage]()
	x.out.Put(parleyv1.ToAgent(&parleyv1.Welcome{Node: string(ms.config.Node)}))
	now := ms.nowLocked()
	x.member.Counters = decodeCounters(now, hello.GetCounters())
	x.heartbeat = heartbeatTracker{last: now, gap: time.Second} // a long gap, until heartbeats have proved regular
	x.ackedAt = now
	if old := ms.nodes.byNode[x.member.Node]; old != nil {
		ms.endSessionLocked(old, param.Errorf(param.Stale, "the node has reconnected"))
	}
	// A predecessor that has died a moment ago may still have its session.
	predecessor := param.NodeID(hello.GetPredecessor().GetNode())
	if old := ms.nodes.byNode[predecessor]; old != nil && old.member.Bind == x.member.Bind {
		ms.endSessionLocked(old, errors.New("it has been restarted"))
	}
	ms.nodes.byNode[x.member.Node] = x
	// The node may have been away when jobs were removed, and still hold their checkpoints.
	for _, forget := range ms.retention.checkpointRemovals {
		ms.retention.sendForgetLocked(forget, x)
	}
	if death := hello.GetPredecessor(); death != nil {
		ms.predecessorDiedLocked(x, death.GetNode(), death.GetOutOfMemory())
	}
	ms.roster.noteChange(x)
	ms.config.Logger.Info("node joined", "member", x.member.Node, "bind", x.member.Bind, "roles", x.roles)
	x.inventory = ms.reconcileHoldingsLocked(x, hello.GetHolds())
	ms.links.joinLocked(now, x)
	return x, nil
}

// reconcileHoldingsLocked goes through the work that a registering node still has from an earlier session. It returns
// the node's inventory of the jobs that this coordinator is taking over, and ends its work on all others, which have
// gone on without it.
func (ms *membership) reconcileHoldingsLocked(
	x *session, list []*parleyv1.Holding,
) map[param.JobID]*parleyv1.Holding {
	held := map[param.JobID]*parleyv1.Holding{}
	for _, h := range list {
		id := param.JobID(h.GetJob())
		if r := ms.jobs.byID[id]; r != nil && r.machine.TakingOver() {
			held[id] = h
			continue
		}
		x.disown(h.GetJob())
	}
	return held
}

// endSessionLocked removes a node from the cluster and its jobs, and ends its stream with the cause. It does nothing if
// the session has ended already.
func (ms *membership) endSessionLocked(x *session, cause error) {
	if !ms.nodes.has(x) {
		return
	}
	delete(ms.nodes.byNode, x.member.Node)
	ms.links.leaveLocked(ms.nowLocked(), x)
	x.cancel(cause)
	if ms.shuttingDownLocked() {
		return
	}
	// A draining node is taken off ms.draining when it is told that it may go.
	if released := x.draining && !slices.Contains(ms.draining, x); released {
		ms.config.Logger.Info("node left", "member", x.member.Node, "cause", "it has drained")
	} else {
		ms.config.Logger.Warn("node left", "member", x.member.Node, "cause", cause)
	}
	now := ms.nowLocked()
	// The coordinator's own process has just been suspended for seconds. The node has not failed, but given up on it.
	if ms.clock.justResumed(now) {
		ms.resumeAfterPauseLocked(now)
		return
	}
	suspects := ms.driver.suspectsLocked(x)
	// Its last heartbeat has shown it close to its memory limit.
	if x.outOfMemory != nil {
		cause = fmt.Errorf("%w; %w", cause, x.outOfMemory)
	}
	lost := ms.roster.noteLost(now, x, cause)
	for _, r := range ms.jobs.active {
		ms.driver.stepLocked(r, func() { r.machine.Leave(now, x.member.Node, cause.Error()) })
	}
	if x.outOfMemory != nil && !x.draining {
		ms.driver.blameLocked(x, suspects, true)
	} else {
		lost.suspects = suspects // they are blamed only if a successor reports that the process has died
	}
}

// resumeAfterPauseLocked takes all jobs over as after a restart, since their rounds have continued during the pause.
func (ms *membership) resumeAfterPauseLocked(now time.Time) {
	ms.clock.resumedAt = time.Time{}
	ms.config.Logger.Warn("the coordinator's process was paused and its sessions timed out: " +
		"waiting for the nodes to reconnect")
	ms.nodes.disconnect("the coordinator was paused: register again")
	for _, r := range ms.jobs.active {
		if !r.over {
			ms.driver.guardLocked(r, func() { ms.driver.setMachineLocked(r, r.machine.Restart(now)) })
		}
	}
}

// probeAbsentLocked tries to connect to the nodes that a takeover waits for, with one attempt at a time for each. A
// node that died together with the previous coordinator is never reported as lost. If nothing listens at its address,
// the job stops waiting for it. A node that accepts the connection may only be slow, and is still awaited.
func (ms *membership) probeAbsentLocked(r *jobRecord) {
	if ms.config.Vanished == nil || ms.stopped {
		return
	}
	for _, node := range r.machine.Absent() {
		if ms.probing[node] {
			continue
		}
		ms.probing[node] = true
		ms.tasks.Go(func() { ms.probeAbsent(node) })
	}
}

// probeAbsent checks one address for probeAbsentLocked, in the background, and tells the jobs if the node is gone.
func (ms *membership) probeAbsent(node param.NodeID) {
	// A node's name is HOST:PORT-SUFFIX, and both HOST and SUFFIX may contain dashes.
	bind := strings.TrimSuffix(regexp.MustCompile(`^.*?:\d+-`).FindString(string(node)), "-")
	vanished := ms.config.Vanished(bind)
	ms.mu.Lock()
	defer ms.mu.Unlock()
	delete(ms.probing, node)
	if !vanished || ms.nodes.byNode[node] != nil {
		return
	}
	for _, r := range ms.jobs.active {
		ms.driver.stepLocked(r, func() { r.machine.Gone(ms.nowLocked(), node) })
	}
}

// drain starts moving all work away from a node that wants to leave.
func (ms *membership) drain(x *session) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if !ms.nodes.has(x) {
		return
	}
	if !x.draining {
		x.draining = true
		ms.draining = append(ms.draining, x)
		ms.roster.noteChange(x)
	}
	now := ms.nowLocked()
	x.heartbeat.beat(now)
	for _, r := range ms.jobs.active {
		ms.driver.stepLocked(r, func() {
			r.machine.Drain(now, x.member.Node)
			if ms.hostsOnlyCoordinator(x) {
				r.machine.RequestCheckpoint(now)
			}
		})
	}
	ms.releaseDrainedLocked()
}

// hostsOnlyCoordinator reports whether a node hosts this coordinator and there is no Raft group, so that all jobs stop
// with it.
func (ms *membership) hostsOnlyCoordinator(x *session) bool {
	return x.member.Node == ms.config.Node && !ms.replicated()
}

// releaseDrainedLocked lets draining nodes leave once they have no work. If the node hosts the only coordinator, it
// waits just for pending checkpoints, since the jobs cannot be scheduled without it anyway.
func (ms *membership) releaseDrainedLocked() {
	ms.draining = slices.DeleteFunc(ms.draining, func(x *session) bool {
		if !ms.nodes.has(x) {
			return true
		}
		// The coordinator's own node waits until its drain is in the roster, or it would later be listed as lost.
		unstored := x.member.Node == ms.config.Node && ms.persists() && !x.drainStored
		busy := func(m *coordinator.Machine) bool {
			return m.CheckpointPending() || !ms.hostsOnlyCoordinator(x) && m.Placement().Busy(x.member.Node)
		}
		if unstored || ms.driver.anyJobLocked(busy) {
			// Acknowledgements of heartbeats tell the node if its work cannot move until a computation has ended.
			delayed := func(m *coordinator.Machine) bool { return m.Placement().DrainDelayed(x.member.Node) }
			x.drainDelayed = ms.driver.anyJobLocked(delayed)
			return false
		}
		x.out.Put(parleyv1.ToAgent(&parleyv1.Drained{}))
		return true
	})
}
