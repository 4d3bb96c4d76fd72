package coordserver

// This file decides when jobs start (docs/adr/0019-several-jobs.md). Server.submitLocked calls admitLocked, and
// startQueuedLocked runs at each tick and when a job ends. The queue is not stored as a list: it is computed from the
// jobs whose phase is queued. The tokens, which identify submitters, take turns, and each token's jobs go by priority.
// sharing.go has the other reasons for which a job may wait.
//
// A job's owner is the name of its token. A running job takes a slot of its pool, or with ByShare the fraction
// Placement.Share: that of the trainers or of the servers which it may use, whichever is larger. Config.Room has the
// limits. startRules.waitReason says what else keeps a job from starting, or is "": its token is at PerToken, it waits
// for other jobs to free memory, or another job has to run alone.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/report/display"
	parleyv1 "parley/proto/parley/v1"
)

// QueueLimits caps the number of running and queued jobs.
type QueueLimits struct {
	Jobs     int // running jobs, at least 1; they share the nodes' cores and memory
	Streams  int // running endless streams, in addition; 0 means as many as Jobs
	Queued   int // queued jobs per token; further ones are rejected
	PerToken int // running jobs and streams per token; 0 means any number
	// ByShare counts a job that is limited to a part of the nodes as that fraction of one of the Jobs. An average node
	// then has as many jobs as if each used all nodes.
	ByShare bool
}

// DefaultQueueLimits applies unless the agent's flags say otherwise. More jobs at a time would shorten the wait in the
// queue, and leave each less of the nodes' cores and memory. The queue is bounded so that one client cannot fill the
// coordinator.
var DefaultQueueLimits = QueueLimits{Jobs: 4, Queued: 100, ByShare: true}

// pool is a class of jobs with a limit and a queue of its own. An endless stream never frees its slot, so it must not
// take one that other jobs wait for.
type pool int

const (
	finiteJobs     pool = iota // batch jobs, and streams that end by themselves
	endlessStreams             // streams with run.until: forever
	numPools                   // the number of pools
)

// poolOf returns the pool whose slots a job takes.
func poolOf(j *job.Job) pool {
	if j.Run.Until == job.UntilForever {
		return endlessStreams
	}
	return finiteJobs
}

// slots returns how many jobs of a pool may run, and the flag that sets this.
func (l QueueLimits) slots(p pool) (n int, flag string) {
	if p == endlessStreams {
		return cmp.Or(l.Streams, l.Jobs), "--max-streams"
	}
	return l.Jobs, "--max-jobs"
}

// queued reports whether the job waits in the queue.
func (r *jobRecord) queued() bool { return r.machine.Phase() == coordinator.Queued }

// running reports whether the job has left the queue, and is not over.
func (r *jobRecord) running() bool { return !r.over && !r.queued() }

// count returns the number of active jobs for which a condition holds. The active jobs are in the order of submission.
// They include some that are over (have ended), such as those whose results are still to be delivered.
func (t *jobTable) count(holds func(*jobRecord) bool) (n int) {
	for _, r := range t.active {
		n += linalg.OneIf(holds(r))
	}
	return n
}

// runningOf returns how many jobs of a token run.
func (t *jobTable) runningOf(owner string) int {
	return t.count(func(r *jobRecord) bool { return r.running() && r.owner == owner })
}

// runningIn returns how many jobs of a pool run.
func (t *jobTable) runningIn(p pool) int {
	return t.count(func(r *jobRecord) bool { return r.running() && poolOf(r.job) == p })
}

// hasQueued reports whether a job of a pool waits.
func (t *jobTable) hasQueued(p pool) bool {
	return slices.ContainsFunc(t.active, func(r *jobRecord) bool { return r.queued() && poolOf(r.job) == p })
}

// hasRoom reports whether a further job of a pool may run. Any free fraction of a slot is enough.
func (t *jobTable) hasRoom(limits QueueLimits, p pool) bool {
	slots, _ := limits.slots(p)
	free := float64(slots)
	for _, r := range t.active {
		switch {
		case poolOf(r.job) != p || r.queued() || r.over:
		case limits.ByShare && p == finiteJobs:
			free -= r.machine.Placement().Share()
		default:
			free--
		}
	}
	const rounding = 1e-9 // so that three thirds fill a slot, although their sum in floating point may fall short
	return free > rounding
}

// admitLocked reports whether a new job has to wait, and rejects it when its token has no place left in the queue. Its
// owner is "" in a cluster without authentication.
func (jd *jobDriver) admitLocked(now time.Time, next *jobRecord) (waits bool, err error) {
	jd.startQueuedLocked(now) // those that wait come first
	t := jd.jobs
	limits := jd.config.Room
	owner := next.owner
	p := poolOf(next.job)
	_, flag := limits.slots(p)
	if t.hasRoom(limits, p) && jd.startRulesLocked().waitReason(next) == "" {
		return false, nil
	}
	own := t.count(func(r *jobRecord) bool { return r.queued() && r.owner == owner && poolOf(r.job) == p })
	if own < limits.Queued {
		return true, nil
	}
	full := fmt.Sprintf("%d queued, which is the limit", own)
	if owner != "" {
		full = fmt.Sprintf("%d queued for the token %s, which is the limit per token", own, owner)
	}
	return true, param.Errorf(param.Full, "the job queue is full: %s, and %s: submit the job again when one has "+
		"ended, stop one (parley status lists them), or start the coordinator with larger %s or --max-queued",
		display.Plural(t.runningIn(p), "job")+" running", full, flag)
}

// startQueuedLocked starts queued jobs in their order, as many as there is room for. It passes over those that wait for
// something other than a slot.
func (jd *jobDriver) startQueuedLocked(now time.Time) {
	for p := range numPools {
		for jd.jobs.hasQueued(p) && jd.jobs.hasRoom(jd.config.Room, p) {
			queue := jd.jobs.queue(jd.nowLocked(), p)
			rules := jd.startRulesLocked()
			first := slices.IndexFunc(queue, func(r *jobRecord) bool { return rules.waitReason(r) == "" })
			if first < 0 {
				break
			}
			r := queue[first]
			// If the job was requeued, these are the jobs that it has waited for, and the reason.
			r.sharing.Rivals = nil
			r.sharing.Reason = ""
			// guardLocked turns a panic into the failure of this job alone. dispatchLocked then sends the orders and
			// logs the events that the start has produced.
			jd.guardLocked(r, func() { r.machine.Start(now) })
			jd.jobs.noteStart(r)
			jd.dispatchLocked(r)
		}
	}
}

// noteStart remembers when a token last had a job started.
func (t *jobTable) noteStart(r *jobRecord) {
	if at := r.machine.Started(); at.After(t.started[r.owner]) {
		t.started[r.owner] = at
	}
}

// ownerShare holds the running and queued jobs of one token, for fair scheduling. It is unrelated to Placement.Share,
// the fraction of a slot that one job takes.
type ownerShare struct {
	running int          // how many of its jobs in the pool run
	started time.Time    // when its latest job started; zero if none has
	queued  []*jobRecord // by priority, then in the order of submission
}

// compareShares puts the token first whose turn it is: the one with the fewest running jobs, then the one that has gone
// longest without a start, then the one whose next job was submitted first. Both must have queued jobs.
func compareShares(a, b *ownerShare) int {
	return cmp.Or(
		cmp.Compare(a.running, b.running),
		a.started.Compare(b.started),
		a.queued[0].submitted.Compare(b.queued[0].submitted),
	)
}

// shares returns the shares of the tokens that have queued jobs.
func (t *jobTable) shares(p pool) (waiting []*ownerShare) {
	byOwner := map[string]*ownerShare{}
	for _, r := range t.active {
		x := byOwner[r.owner]
		if x == nil {
			x = &ownerShare{started: t.started[r.owner]}
			byOwner[r.owner] = x
		}
		switch {
		case poolOf(r.job) != p:
		case r.queued():
			x.queued = append(x.queued, r)
		case !r.over:
			x.running++
		}
	}
	for _, x := range byOwner {
		if len(x.queued) > 0 {
			slices.SortStableFunc(x.queued, func(a, b *jobRecord) int {
				return cmp.Compare(b.job.Run.Priority, a.job.Run.Priority)
			})
			waiting = append(waiting, x)
		}
	}
	return waiting
}

// queue returns the queued jobs in the order in which they would start if no running job
// ended and none were submitted.
func (t *jobTable) queue(now time.Time, p pool) (queue []*jobRecord) {
	for shares := t.shares(p); len(shares) > 0; {
		x := slices.MinFunc(shares, compareShares)
		queue = append(queue, x.queued[0])
		x.queued = x.queued[1:]
		x.running++
		x.started = now.Add(time.Duration(len(queue))) // later than all starts so far, real or simulated
		shares = slices.DeleteFunc(shares, func(x *ownerShare) bool { return len(x.queued) == 0 })
	}
	return queue
}

// addPositions completes the statuses of queued jobs with their places in the queue. In a status, Owner is whoever the
// job waits for, and not its token. Since is how long it has waited, in seconds.
func (q startRules) addPositions(jobs ...*parleyv1.JobStatus) {
	isQueued := func(m *parleyv1.JobStatus) bool { return m.GetPhase() == string(coordinator.Queued) }
	if !slices.ContainsFunc(jobs, isQueued) {
		return
	}
	t := q.jobs
	for p := range numPools {
		places := map[param.JobID]int{}
		for i, r := range t.queue(q.now, p) {
			places[r.id] = i + 1
		}
		running := t.runningIn(p)
		for _, m := range jobs {
			if place := places[param.JobID(m.GetJob())]; place > 0 {
				m.Place = uint32(place)
				why := q.waitReason(t.byID[param.JobID(m.GetJob())])
				m.Owner = "queue"
				m.Why = cmp.Or(why, describeQueue(p, running, place))
				m.Since = m.GetSeconds()
			}
		}
	}
}

// describeQueue says what the job at a place of the queue waits for.
func describeQueue(p pool, running, place int) string {
	why := fmt.Sprintf("waits for one of %d running jobs to end", running)
	if running == 1 {
		why = "waits for the running job to end"
	}
	if p == endlessStreams {
		why = fmt.Sprintf("all slots for endless streams are taken (%d): "+
			"stop one, or start the coordinator with a larger --max-streams", running)
	}
	switch before := place - 1; before {
	case 0:
		return why
	case 1:
		return why + "; 1 is ahead of it"
	default:
		return fmt.Sprintf("%s; %d are ahead of it", why, before)
	}
}
