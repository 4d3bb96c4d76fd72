package coordserver

// This file keeps work away from nodes that others cannot reach (docs/adr/0067-unreachable-nodes.md). The coordinator
// dials each node back at its advertised address. It passes the results and the nodes' own reports to a
// reachability.Table, and tells the jobs and the nodes what that has decided. membership calls it when a session begins
// or ends, and Server.tick calls reviewLocked.
//
// A node that the table has left out stays a member, but its jobs treat it as failed: member.Unreachable then has the
// reason, and is otherwise "". The absent nodes are those that are left out or were recently lost. All nodes are told
// of them, so that they do not wait for them. To announce a node is to tell the jobs' machines of it. A new session is
// unchecked until its first dial-back has ended, and is announced only then.
//
// Home marks the coordinator's own node.

import (
	"context"
	"maps"
	"slices"
	"time"

	"parley/coordinator/reachability"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// welcomeWithin is how long the welcome of a new node waits for its dial-back, so that a node which says that it is
	// ready is usable. It is well below the time after which nodes give up on a silent coordinator.
	welcomeWithin = 1500 * time.Millisecond
	// maxDialBacks bounds the connections that are open for dial-backs, since all nodes come at once to a new leader.
	maxDialBacks = 64
	// redialFailed is the pause after a failed dial-back. It is short, so that a node returns soon after its link
	// works.
	redialFailed = time.Second
	// redialIdle is the pause between the dial-backs of an idle node, for which no job waits. Working nodes are not
	// dialed again, since their peers watch them.
	redialIdle = 10 * time.Second
	// redialSpacing, times the number of nodes, replaces redialIdle in a large cluster, so that the coordinator dials
	// at most two idle nodes a second on average.
	redialSpacing = 500 * time.Millisecond
	// absentFor is how long nodes are told of a lost one. Its jobs have long replaced its rows and files by then.
	absentFor = 10 * time.Minute
	// lateWorking is the silence after which a working node is overdue. It is three heartbeats.
	lateWorking = 750 * time.Millisecond
	// lateIdle is the same for an idle node, which sends only one heartbeat a second.
	lateIdle = 1500 * time.Millisecond
)

// linkWatcher decides when the jobs may use a node. It checks the addresses of nodes, announces new ones to the jobs,
// and acts on broken links.
type linkWatcher struct {
	*environment
	jobs   *jobTable     // whose active jobs are told of nodes
	nodes  *sessionTable // has the reachability.Table
	driver *jobDriver    // steps the machines of the jobs

	dialing chan struct{} // has an element for each dial-back in progress

	// The lock guards these.
	lostAt      map[string]time.Time // when nodes were lost, by the addresses at which no other one has registered since
	sentAbsent  *parleyv1.Absent     // what all nodes were last told; nil before the first time
	unannounced []*session           // the new sessions that jobs may use, but have not been told of
	announcedAt time.Time            // when the jobs were last told of new sessions
}

func newLinkWatcher(env *environment, jobs *jobTable, nodes *sessionTable, driver *jobDriver) *linkWatcher {
	return &linkWatcher{
		environment: env,
		jobs:        jobs,
		nodes:       nodes,
		driver:      driver,
		dialing:     make(chan struct{}, maxDialBacks),
		lostAt:      map[string]time.Time{},
	}
}

// dialsBack reports whether the coordinator checks a node's address. Its own node has registered at that address.
func (w *linkWatcher) dialsBack(x *session) bool {
	return w.config.DialBack != nil && !x.member.Home
}

// joinLocked begins to watch the links of a new session. A node that brings work to a takeover was reachable a moment
// ago, and its jobs should not wait for a check. Any other one is announced to the jobs after its first dial-back.
func (w *linkWatcher) joinLocked(now time.Time, x *session) {
	m := x.member
	w.nodes.reach.Join(reachability.Node{
		Name:    m.Node,
		Address: m.Bind,
		Home:    m.Home,
		Trainer: m.Trainer,
		Server:  m.Server,
	})
	delete(w.lostAt, m.Bind)
	if len(w.sentAbsent.GetAddresses()) > 0 {
		x.tellAbsent(w.sentAbsent)
	}
	// The inventory has the work that the node still has for jobs which this coordinator is taking over from an earlier
	// one.
	x.unchecked = w.dialsBack(x) && len(x.inventory) == 0
	if !x.unchecked {
		w.admitLocked(now, x)
	}
}

// leaveLocked forgets the links of a session that has ended. A node that has left on request is not waited for anyway.
func (w *linkWatcher) leaveLocked(now time.Time, x *session) {
	w.nodes.reach.Leave(x.member.Node)
	if !x.draining && !w.nodes.reach.HasNodeAt(x.member.Bind) {
		w.lostAt[x.member.Bind] = now
	}
}

// admitLocked has the jobs told of a new node, at once unless they have just been told of others.
func (w *linkWatcher) admitLocked(now time.Time, x *session) {
	w.unannounced = append(w.unannounced, x)
	// tickEvery, 100 ms, is the interval of Server.tick.
	if now.Sub(w.announcedAt) >= tickEvery { // otherwise the next tick announces it, with any others
		w.announceJoinsLocked(now)
	}
}

// watch dials a node back until ctx ends. For a node that waits for its first dial-back, it returns when that has ended,
// or after welcomeWithin.
func (w *linkWatcher) watch(ctx context.Context, x *session) {
	if !w.dialsBack(x) {
		return
	}
	waits := x.unchecked // only the goroutine below changes it
	checked := make(chan struct{})
	go func() {
		failed := w.dialBack(ctx, x)
		close(checked)
		for clock.Sleep(ctx, w.redialAfter(failed)) {
			if failed || w.isIdle(x) {
				failed = w.dialBack(ctx, x)
			}
		}
	}()
	if waits {
		select {
		case <-checked:
		case <-time.After(welcomeWithin):
		}
	}
}

// redialAfter returns the pause before a node's next dial-back, given whether the last one has failed.
func (w *linkWatcher) redialAfter(failed bool) time.Duration {
	if failed {
		return redialFailed
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(redialIdle, time.Duration(len(w.nodes.byNode))*redialSpacing)
}

// isIdle reads x.idle for a caller that does not hold the lock.
func (w *linkWatcher) isIdle(x *session) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return x.idle
}

// dialBack calls a node at its advertised address, and reports whether that has failed. After its first dial-back a
// node is announced to the jobs in any case, but as unreachable if the reachability.Table has decided so.
func (w *linkWatcher) dialBack(ctx context.Context, x *session) (failed bool) {
	select {
	case w.dialing <- struct{}{}:
	case <-ctx.Done():
		return false
	}
	result := w.config.DialBack(ctx, x.member.Bind, x.member.Node)
	<-w.dialing

	w.mu.Lock()
	defer w.mu.Unlock()
	if ctx.Err() != nil || !w.nodes.has(x) {
		return false
	}
	var failure *reachability.Failure
	if result != nil {
		failure = new(decodeLinkFailure(result))
	}
	now := w.nowLocked()
	// A new node has no work to lose, so its first failure counts at once. Those of others must last for a while.
	w.nodes.reach.DialedBack(now, x.member.Node, failure, x.unchecked)
	if x.unchecked {
		if failure != nil {
			w.reviewLocked(now)
		}
		x.unchecked = false
		w.admitLocked(now, x)
	}
	return failure != nil
}

// decodeLinkFailure converts the report of a failed connection, from a dial-back or from a node's heartbeat. Refused
// says that it failed at once, which load cannot explain. Heard says that data has arrived from the address meanwhile,
// so the link may only be slow.
func decodeLinkFailure(m *parleyv1.LinkFailure) reachability.Failure {
	return reachability.Failure{Address: m.GetAddress(), Error: m.GetError(), Refused: m.GetRefused(), Heard: m.GetHeard()}
}

// reviewLocked takes the work away from the nodes that have become unreachable, and lets those return that can be
// reached again.
func (w *linkWatcher) reviewLocked(now time.Time) {
	conditionOf := func(node param.NodeID) reachability.Condition { return w.nodes.byNode[node].condition(now) }
	changed := w.nodes.reach.Tick(now, conditionOf)
	var announced []*session
	for _, node := range changed {
		x := w.nodes.byNode[node]
		why := reachability.Describe(w.nodes.reach.LeftOut(node))
		switch {
		case why == "":
			w.config.Logger.Info("node is reachable again", "member", node)
		case x.member.Unreachable == "":
			w.config.Logger.Warn("node gets no work", "member", node, "cause", why)
		}
		x.member.Unreachable = why
		if !x.unchecked && !slices.Contains(w.unannounced, x) {
			announced = append(announced, x)
		}
	}
	w.tellAbsentLocked(now)
	if len(announced) == 0 {
		return
	}
	for _, r := range w.jobs.active {
		// Joining a node again updates what the job knows of it, here member.Unreachable.
		w.driver.stepLocked(r, func() { r.join(now, announced) })
	}
}

// tellAbsentLocked sends the list of absent nodes to all nodes, if it has changed. It is called before the jobs learn of
// a node's return, so that the list arrives before their orders.
func (w *linkWatcher) tellAbsentLocked(now time.Time) {
	maps.DeleteFunc(w.lostAt, func(_ string, lost time.Time) bool { return now.Sub(lost) > absentFor })
	absent := &parleyv1.Absent{Addresses: slices.Collect(maps.Keys(w.lostAt))}
	for _, node := range w.nodes.reach.AllLeftOut() {
		absent.LeftOut = append(absent.LeftOut, string(node))
		absent.Addresses = append(absent.Addresses, w.nodes.byNode[node].member.Bind)
	}
	slices.Sort(absent.Addresses)
	if slices.Equal(absent.LeftOut, w.sentAbsent.GetLeftOut()) &&
		slices.Equal(absent.Addresses, w.sentAbsent.GetAddresses()) {
		return
	}
	w.sentAbsent = absent
	for _, x := range w.nodes.byNode {
		x.tellAbsent(absent)
	}
}

// tellAbsent sends the node the list of those that are left out or were recently lost.
func (x *session) tellAbsent(absent *parleyv1.Absent) {
	x.out.Put(parleyv1.ToAgent(absent))
}

// condition says whether load may explain a timeout of the node. Timeouts between Quiet nodes soon count as a broken
// link, and those of a Busy one only after much longer. For a Silent one, its lease decides. x is nil for a coordinator
// whose own node has not registered.
func (x *session) condition(now time.Time) reachability.Condition {
	if x == nil {
		return reachability.Quiet
	}
	late := lateWorking
	if x.idle {
		late = lateIdle
	}
	// overload has the node's longest recent silence, and when that ended. It counts for overloadMemory, which is 10 s.
	wasLate := x.overload.silence > lateIdle && now.Sub(x.overload.ended) <= overloadMemory
	switch {
	case now.Sub(x.heartbeat.last) > late:
		return reachability.Silent
	// linkBusy says that the node's network interface has had so much traffic that calls may time out.
	case x.linkBusy || wasLate:
		return reachability.Busy
	}
	return reachability.Quiet
}

// maxListedLinks bounds the broken links in a node's status. Behind a firewall, it has one for every other node.
const maxListedLinks = 8

// brokenLinks returns the broken links because of which a node gets no work, for its status. It is empty for a usable
// node.
func (t *sessionTable) brokenLinks(node param.NodeID) []*parleyv1.BrokenLink {
	links := t.reach.LeftOut(node)
	return buffer.Map(links[:min(len(links), maxListedLinks)], func(l reachability.Link) *parleyv1.BrokenLink {
		return &parleyv1.BrokenLink{From: string(l.From), Address: l.Address, Error: l.Error}
	})
}

// announceJoinsLocked tells the jobs of new nodes. Joins are batched, since each makes a job visit all its nodes, and
// all nodes connect at once to a new coordinator.
func (w *linkWatcher) announceJoinsLocked(now time.Time) {
	nodes := slices.DeleteFunc(w.unannounced, func(x *session) bool { return !w.nodes.has(x) })
	w.unannounced = nil
	if len(nodes) == 0 {
		return
	}
	w.announcedAt = now
	w.tellAbsentLocked(now)
	for _, r := range w.jobs.active {
		w.driver.stepLocked(r, func() { r.announceNodes(now, nodes) })
	}
}
