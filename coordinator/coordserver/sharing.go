package coordserver

// This file returns jobs to the queue when they lack memory, and says when they may start again. See
// docs/adr/0063-jobs-that-share-nodes.md.

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/memory"
)

// sharing is what a job has learned from sharing nodes with others. It is persisted with the job.
type sharingState struct {
	// Rivals are the jobs that must have left the nodes before it starts again.
	Rivals []param.JobID `json:",omitempty"`
	Reason string        `json:",omitempty"` // why it is in the queue again
	// Shortages counts how often it has lacked memory because of others.
	Shortages int `json:",omitempty"`
	// While a job with Alone waits or runs, no other one starts. That ends when it has a checkpoint beyond Reached.
	Alone   bool          `json:",omitempty"`
	Reached param.Version `json:",omitempty"`
	// TooSmall is the memory of the largest node that was too small for it. It gets no such nodes.
	TooSmall int64       `json:",omitempty"`
	Deaths   []nodeDeath `json:",omitempty"`
	Suspect  bool        `json:",omitempty"` // it is Alone because of Deaths

	requeuedAt time.Time
}

const (
	// maxShortages is the number of shortages from which other jobs wait for this one, so that it does not starve.
	maxShortages = 2
	// requeuePause is the least time in the queue, in which heartbeats about the job's last run arrive.
	requeuePause = time.Second
	// A node counts as larger than another if it has a tenth more memory.
	largerFactor = 1.1
)

// requeueLocked puts a job that runs, or has just failed, back into the queue.
func (jd *jobDriver) requeueLocked(r *jobRecord, reason string) {
	now := jd.nowLocked()
	reached, _ := r.machine.Position()
	r.sharing.Reason, r.sharing.Reached, r.sharing.requeuedAt = reason, max(r.sharing.Reached, reached), now
	jd.config.Logger.Warn("job returns to the queue", "job", r.id, "reason", reason)
	clear(r.orders) // their plan is gone; their number stays, which a write in progress has recorded
	jd.setMachineLocked(r, r.machine.Requeue(now, reason))
	r.packed = nil
	r.join(now, jd.nodes.filter(isChecked))
}

// retryShortageLocked requeues a job that has just failed for lack of memory, if it may fit later or on larger nodes.
func (jd *jobDriver) retryShortageLocked(r *jobRecord, shortage *param.Shortage) {
	_, cause := r.machine.Ended()
	node, x := jd.nodes.byNode[shortage.Node], &r.sharing
	if node != nil {
		node.shortageAt = jd.nowLocked()
	}
	switch {
	// A job that has had the cluster to itself several times is too large, whatever the nodes estimate.
	case len(shortage.Rivals) > 0 && x.Shortages < 3*maxShortages:
		x.Shortages++
		x.Rivals, x.Alone = shortage.Rivals, x.Suspect || x.Shortages >= maxShortages
		jd.requeueLocked(r, fmt.Sprintf("node %s has no memory for it beside %s", shortage.Node, listJobs(x.Rivals)))
	case node != nil && r.mayUse(node) && jd.nodes.hasLarger(node):
		x.TooSmall, x.Rivals, x.Deaths = node.member.Memory, nil, nil
		jd.requeueLocked(r, fmt.Sprintf("from now on it leaves out the nodes with up to %s of memory, because %v",
			memory.Megabytes(x.TooSmall), cause))
	}
}

func listJobs(ids []param.JobID) string { return strings.Join(buffer.Strings(ids), ", ") }

// mayUse reports whether a node is not known to be too small for the job.
func (r *jobRecord) mayUse(x *session) bool { return isLarger(x, r.sharing.TooSmall) }

func isLarger(x *session, bytes int64) bool {
	return x.member.Memory == 0 || float64(x.member.Memory) >= largerFactor*float64(bytes)
}

// hasLarger reports whether a trainer and a server remain without a node that has one of these roles, and without those of
// its size.
func (t *sessionTable) hasLarger(small *session) bool {
	larger := t.filter(func(x *session) bool {
		return isLarger(x, small.member.Memory) && !x.draining && x.member.Unreachable == ""
	})
	return small.member.Memory > 0 && (small.member.Trainer || small.member.Server) &&
		slices.ContainsFunc(larger, func(x *session) bool { return x.member.Trainer }) &&
		slices.ContainsFunc(larger, func(x *session) bool { return x.member.Server })
}

// startRules decides which queued jobs may start. It is valid while the Server's lock is held.
type startRules struct {
	jobs      *jobTable
	nodes     *sessionTable
	perToken  int
	now       time.Time
	exclusive *jobRecord // see jobTable.soloist
}

func (jd *jobDriver) startRulesLocked() startRules {
	return startRules{jd.jobs, jd.nodes, jd.config.Room.PerToken, jd.nowLocked(), jd.jobs.exclusiveJob(jd.config.Room)}
}

// present returns those of some jobs that run, or whose memory a node has not freed yet.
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

// soloist returns the job for which all others have to wait, or nil. One that waits for an endless stream does not
// count. Among suspects the largest comes first, since it is the most likely to end the suspicion.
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

// obstacle says what a queued job waits for apart from a slot, or returns "" if there is nothing.
func (q startRules) waitReason(r *jobRecord) string {
	x, soloist, most := &r.sharing, q.exclusive, q.perToken
	switch rivals := q.stillOnNodes(x.Rivals...); {
	case soloist != nil && soloist != r && soloist.sharing.Suspect:
		return fmt.Sprintf("it waits while job %s runs alone, since nodes have died and it may be the reason", soloist.id)
	case len(rivals) > 0 && !x.Suspect:
		return fmt.Sprintf("it waits for memory until %s %s ended: %s", listJobs(rivals), hasOrHave(rivals), x.Reason)
	case soloist != nil && soloist != r:
		return fmt.Sprintf("it waits behind job %s, which has lacked memory beside other jobs", soloist.id)
	case x.Reason != "" && (q.now.Sub(x.requeuedAt) < requeuePause || len(rivals)+len(q.stillOnNodes(r.id)) > 0):
		return "it starts again in a moment: " + x.Reason
	case most > 0 && q.jobs.runningOf(r.owner) >= most:
		return fmt.Sprintf("it waits for a job of its token to end, which may run %d at a time (--max-jobs-per-token)", most)
	}
	return ""
}

func hasOrHave(ids []param.JobID) string {
	if len(ids) == 1 {
		return "has"
	}
	return "have"
}

// reviewSharingLocked lifts the measures for a job that has come further than where it had trouble. A suspect then makes
// way for the next one, which costs little, since it has just written a checkpoint.
func (jd *jobDriver) reviewSharingLocked(r *jobRecord) {
	x := &r.sharing
	if !r.running() || !x.Alone && len(x.Deaths) == 0 {
		return
	}
	if _, saved := r.machine.Position(); !r.machine.AwaitsRows() && (!x.Alone || saved <= x.Reached) {
		return
	}
	wasSuspect := x.Suspect
	*x = sharingState{TooSmall: x.TooSmall}
	jd.markDirtyLocked(r)
	if next := jd.jobs.exclusiveJob(jd.config.Room); wasSuspect && next != nil && next.sharing.Suspect {
		jd.requeueLocked(r, "no node has died while it ran alone, and it is the turn of job "+string(next.id))
	}
}
