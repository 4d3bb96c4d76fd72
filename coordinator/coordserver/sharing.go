package coordserver

// This file returns a job to the queue when it lacks memory, and says when it may start again
// (docs/adr/0063-jobs-that-share-nodes.md). jobDriver.takeOutputLocked calls retryShortageLocked, the queue asks
// startRules, and Server.tick calls reviewSharingLocked. suspects.go uses the same state for jobs that kill nodes.
//
// A shortage is a job's failure for lack of memory on a node. It names the rivals: the other jobs without which this
// one might have fitted. If there are none, the node is too small. A slot is a place among the jobs that may run at
// once. Endless streams, which never free theirs, have a pool of slots of their own. A job's owner is the name of the
// token that has submitted it. Machine.Position returns the last round that a job has reached, and that of its newest
// checkpoint.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/memory"
)

// sharingState is what a job has learned from sharing nodes with others. It is zero for a job that has had no trouble.
// The exported fields are stored in state.json.
type sharingState struct {
	// Rivals are the jobs that must have left the nodes before this one starts again.
	Rivals []param.JobID `json:",omitempty"`
	// Reason says why the job is in the queue again. It is empty once the job runs.
	Reason string `json:",omitempty"`
	// Shortages counts how often the job has lacked memory because of others.
	Shortages int `json:",omitempty"`
	// Alone says that no other job starts while this one waits or runs. That ends when it has a checkpoint beyond
	// Reached.
	Alone bool `json:",omitempty"`
	// Reached is the furthest round at which the job was requeued or has lost a node.
	Reached param.Version `json:",omitempty"`
	// TooSmall is the memory in bytes of the largest node that was too small for the job, or 0. It gets no such nodes.
	TooSmall int64 `json:",omitempty"`
	// Deaths are the deaths of nodes that the job may have caused, the oldest first.
	Deaths []nodeDeath `json:",omitempty"`
	// Suspect says that the job is Alone because of Deaths, and not because of Shortages.
	Suspect bool `json:",omitempty"`

	requeuedAt time.Time // when the job last returned to the queue
}

const (
	// maxShortages is the number of shortages from which other jobs wait for this one, so that it does not starve. A
	// single one may be bad timing, which is not worth holding up the cluster.
	maxShortages = 2
	// maxRivalRetries is the number of shortages after which rivals are no longer taken for the cause. The job has then
	// had the cluster to itself several times, so it is too large, whatever the nodes estimate.
	maxRivalRetries = 3 * maxShortages
	// requeuePause is the least time in the queue, in which heartbeats about the job's last run arrive. Even an idle
	// node sends one in a second.
	requeuePause = time.Second
	// largerFactor is how much more memory a node needs to count as larger than another. Nodes of nearly equal size
	// would fail alike.
	largerFactor = 1.1
)

// requeueLocked puts a job that runs, or has just failed, back into the queue.
func (jd *jobDriver) requeueLocked(r *jobRecord, reason string) {
	now := jd.nowLocked()
	reached, _ := r.machine.Position()
	r.sharing.Reason = reason
	r.sharing.Reached = max(r.sharing.Reached, reached)
	r.sharing.requeuedAt = now
	jd.config.Logger.Warn("job returns to the queue", "job", r.id, "reason", reason)
	r.blankOrders() // they belong to the plan of the old machine
	jd.setMachineLocked(r, r.machine.Requeue(now, reason))
	// packed caches the encoded manifests for the old machine's orders. The new machine has no members yet, so it is
	// told of all nodes that no longer wait for the first test of their address (isChecked).
	r.packed = nil
	r.join(now, jd.nodes.filter(isChecked))
}

// retryShortageLocked requeues a job that has just failed for lack of memory, if it may fit later or on larger nodes.
// Otherwise the failure stands.
func (jd *jobDriver) retryShortageLocked(r *jobRecord, shortage *param.Shortage) {
	_, cause := r.machine.Ended()
	node := jd.nodes.byNode[shortage.Node]
	state := &r.sharing
	if node != nil {
		// If the node dies right after this, the shortage explains it, and no other job is suspected.
		node.shortageAt = jd.nowLocked()
	}
	switch {
	case len(shortage.Rivals) > 0 && state.Shortages < maxRivalRetries:
		state.Shortages++
		state.Rivals = shortage.Rivals
		state.Alone = state.Suspect || state.Shortages >= maxShortages
		jd.requeueLocked(r, fmt.Sprintf("node %s has no memory for it beside %s", shortage.Node, listJobs(state.Rivals)))
	// No other job is to blame, so the node is too small. mayUse ensures that TooSmall grows with each retry.
	case node != nil && r.mayUse(node) && jd.nodes.hasLarger(node):
		state.TooSmall = node.member.Memory
		state.Rivals = nil
		state.Deaths = nil
		jd.requeueLocked(r, fmt.Sprintf("from now on it leaves out the nodes with up to %s of memory, because %v",
			memory.Megabytes(state.TooSmall), cause))
	}
}

// listJobs lists job IDs for a message.
func listJobs(ids []param.JobID) string { return strings.Join(buffer.Strings(ids), ", ") }

// mayUse reports whether a node is not known to be too small for the job.
func (r *jobRecord) mayUse(x *session) bool { return isLarger(x, r.sharing.TooSmall) }

// isLarger reports whether a node has clearly more memory than so many bytes. A node whose memory is unknown counts as
// larger.
func isLarger(x *session, bytes int64) bool {
	return x.member.Memory == 0 || float64(x.member.Memory) >= largerFactor*float64(bytes)
}

// hasLarger reports whether a job could do without the node small and all others of its size: a larger trainer and a
// larger server are usable. It is false if the node's memory is unknown, or if it has neither role. A node is usable
// unless it is about to leave (draining), or others cannot connect to it.
func (t *sessionTable) hasLarger(small *session) bool {
	larger := t.filter(func(x *session) bool {
		return isLarger(x, small.member.Memory) && !x.draining && x.member.Unreachable == ""
	})
	return small.member.Memory > 0 && (small.member.Trainer || small.member.Server) &&
		slices.ContainsFunc(larger, func(x *session) bool { return x.member.Trainer }) &&
		slices.ContainsFunc(larger, func(x *session) bool { return x.member.Server })
}

// startRules decides which queued jobs may start, apart from the slots. It is valid until the lock is released or a job
// starts.
type startRules struct {
	jobs      *jobTable     // the running and the queued jobs
	nodes     *sessionTable // tells which jobs still hold memory on the nodes
	perToken  int           // QueueLimits.PerToken
	now       time.Time     // by the pausableClock
	exclusive *jobRecord    // the job for which all others have to wait, or nil
}

// startRulesLocked returns the rules for the present state of the jobs.
func (jd *jobDriver) startRulesLocked() startRules {
	return startRules{
		jobs:      jd.jobs,
		nodes:     jd.nodes,
		perToken:  jd.config.Room.PerToken,
		now:       jd.nowLocked(),
		exclusive: jd.jobs.exclusiveJob(jd.config.Room),
	}
}

// stillOnNodes returns those of some jobs that run, or whose memory a node has not freed yet.
func (q startRules) stillOnNodes(ids ...param.JobID) (present []param.JobID) {
	for _, id := range ids {
		holds := func(x *session) bool { _, has := x.jobMemory[string(id)]; return has }
		if r := q.jobs.byID[id]; r != nil && r.running() || len(q.nodes.filter(holds)) > 0 {
			present = append(present, id)
		}
	}
	return present
}

// waitsForStream reports whether a queued job cannot start before an endless stream is stopped: a rival, or one of those
// that take all slots of its token or its pool.
func (t *jobTable) waitsForStream(r *jobRecord, limits QueueLimits) bool {
	isEndless := func(x *jobRecord) bool { return x.running() && poolOf(x.job) == endlessStreams }
	rivals := t.count(func(x *jobRecord) bool { return isEndless(x) && slices.Contains(r.sharing.Rivals, x.id) })
	own := t.count(func(x *jobRecord) bool { return isEndless(x) && x.owner == r.owner })
	return rivals > 0 || limits.PerToken > 0 && own >= limits.PerToken ||
		poolOf(r.job) == endlessStreams && !t.hasRoom(limits, endlessStreams)
}

// exclusiveJob returns the job for which all others have to wait, or nil. That is a job with Alone, preferably one that
// runs. One that waits for an endless stream does not count. Among suspects, the jobs that may have killed nodes, the
// one that had the most memory on its last dead node (bytesAtDeath) comes first, since it is the most likely to end the
// suspicion.
func (t *jobTable) exclusiveJob(limits QueueLimits) (first *jobRecord) {
	for _, r := range t.active {
		switch {
		case r.over || !r.sharing.Alone:
		case r.running():
			return r
		case t.waitsForStream(r, limits):
		case first == nil || r.sharing.bytesAtDeath() > first.sharing.bytesAtDeath():
			first = r
		}
	}
	return first
}

// waitReason says what a queued job waits for apart from a slot, or returns "" if there is nothing.
func (q startRules) waitReason(r *jobRecord) string {
	state := &r.sharing
	exclusive := q.exclusive
	perToken := q.perToken
	switch rivals := q.stillOnNodes(state.Rivals...); {
	case exclusive != nil && exclusive != r && exclusive.sharing.Suspect:
		return fmt.Sprintf("it waits while job %s runs alone, since nodes have died and it may be the reason",
			exclusive.id)
	case len(rivals) > 0 && !state.Suspect:
		return fmt.Sprintf("it waits for memory until %s %s ended: %s", listJobs(rivals), hasOrHave(rivals), state.Reason)
	case exclusive != nil && exclusive != r:
		return fmt.Sprintf("it waits behind job %s, which has lacked memory beside other jobs", exclusive.id)
	// The job was requeued. It waits for heartbeats about its last run, and until its own and its rivals' memory is
	// freed.
	case state.Reason != "" && (q.now.Sub(state.requeuedAt) < requeuePause || len(rivals)+len(q.stillOnNodes(r.id)) > 0):
		return "it starts again in a moment: " + state.Reason
	case perToken > 0 && q.jobs.runningOf(r.owner) >= perToken:
		return fmt.Sprintf("it waits for a job of its token to end, which may run %d at a time (--max-jobs-per-token)",
			perToken)
	}
	return ""
}

// hasOrHave returns the verb that agrees with a list of jobs.
func hasOrHave(ids []param.JobID) string {
	if len(ids) == 1 {
		return "has"
	}
	return "have"
}

// reviewSharingLocked clears the sharing state of a job that runs alone and has come further than where it had trouble.
// Only TooSmall stays. A suspect then makes way for the next one, which costs little, since it has just written a
// checkpoint.
func (jd *jobDriver) reviewSharingLocked(r *jobRecord) {
	state := &r.sharing
	if !r.running() || !state.Alone && len(state.Deaths) == 0 {
		return
	}
	// A job that runs alone is cleared once it has a checkpoint beyond Reached. A stream that has learned from all rows
	// that have arrived (AwaitsRows) has come as far as it can, so it is cleared even if it only has Deaths.
	if _, saved := r.machine.Position(); !r.machine.AwaitsRows() && (!state.Alone || saved <= state.Reached) {
		return
	}
	wasSuspect := state.Suspect
	*state = sharingState{TooSmall: state.TooSmall}
	jd.markDirtyLocked(r)
	if next := jd.jobs.exclusiveJob(jd.config.Room); wasSuspect && next != nil && next.sharing.Suspect {
		jd.requeueLocked(r, "no node has died while it ran alone, and it is the turn of job "+string(next.id))
	}
}
