package coordinator

// This file bounds how often a job tries again. A RetryCounter fails a job whose work is interrupted again and again at
// the same point. A reopenRetry lets a stream job wait out an outage of its storage.
//
// recovery.go and the takeover, in which a new coordinator continues a job, count their interruptions here. A step is
// whatever was interrupted: a worker, a unit of work on the data, or the whole job. The job has made progress if its
// version, or its number of validation scores, is another than at the last interruption.

import (
	"fmt"
	"time"

	"parley/internal/param"
)

const (
	// maxRetries is how often the same piece of work may be interrupted without progress before the job fails. The job
	// may itself be crashing its nodes, and if a supervisor restarts them, it would otherwise retry forever. The limit
	// is high enough that unrelated failures hardly reach it.
	maxRetries = 10
	// repeatGap is the time within which interruptions count as one: when many nodes die together, the work may be
	// reassigned from one dead node to the next.
	repeatGap = time.Second
)

// RetryCounter counts how often a step has been interrupted at the same point of the job.
type RetryCounter struct {
	// Scores is the number of trials or validated epochs so far. With Version it identifies the point of the job.
	Scores int `json:",omitempty"`
	// Version is the round at that point.
	Version param.Version `json:",omitempty"`
	// Count is the number of interruptions there.
	Count int
	// Last is the time of the last one that was counted.
	Last time.Time
}

// countRetry counts a loss of a step at a version, and reports whether the job has failed for it. step and cause are
// parts of that error's message.
func (c *recovery) countRetry(r *RetryCounter, version param.Version, step, cause string) (failed bool) {
	// The version alone would not show progress, since each trial of a hyperparameter search begins at round 0 again.
	if scores := len(c.flow.progress().scores); r.Scores != scores || r.Version != version {
		*r = RetryCounter{Scores: scores, Version: version}
	}
	if c.now.Sub(r.Last).Abs() >= repeatGap {
		r.Count++
		r.Last = c.now
	}
	if r.Count < maxRetries {
		return false
	}
	c.fail(fmt.Errorf("gave up because %s %d times without progress. The last time, %s. "+
		"Check the logs of the nodes and their memory, processors and network; then continue with parley job resume %s",
		step, r.Count, cause, c.id))
	return true
}

// countInterruption records that a piece of work was interrupted by the loss of a node. It reports whether that has
// happened so often that the job has failed. step is a name from Placement.stepOf, such as "reading the data", or "" if
// the node had no work. Each name has its own counter, so that a large cluster may lose many nodes in one long round.
func (c *recovery) countInterruption(node param.NodeID, step, reason string) (failed bool) {
	if step == "" {
		return false
	}
	if c.steps == nil {
		c.steps = map[string]RetryCounter{}
	}
	repeats := c.steps[step]
	cause := fmt.Sprintf("node %s was lost (%s)", node, reason)
	failed = c.countRetry(&repeats, c.ranges.version(), step+" was interrupted", cause)
	c.steps[step] = repeats
	return failed
}

// countTakeover counts a takeover at a version, and reports whether the job has failed for it.
func (c *recovery) countTakeover(t *coordinatorTakeover, version param.Version) (failed bool) {
	return c.countRetry(&c.takeovers, version, "the job was taken over",
		fmt.Sprintf("the coordinator was paused, was restarted or lost leadership in the phase %s", t.leftIn))
}

// reopenRetry decides whether to retry errors in reopening the checkpoints or the data after a failure.
type reopenRetry struct {
	*jobContext
	// patience is how long errors are retried. It is 0, for not at all, except in stream jobs.
	patience time.Duration
	// first is the time of the first error of the current series.
	first time.Time
	// last is that of the latest.
	last time.Time
	// node has reported the latest error.
	node param.NodeID
	// err is that error, for the status.
	err error
}

// retryGap is the time without errors after which the next one begins a new series.
const retryGap = time.Minute

// retries reports whether to retry after an error, and records the error if so. A stream job that has run for months
// must not fail because its storage was briefly unavailable during a failover. A new job does not retry, so that the
// user sees the error at once.
func (r *reopenRetry) retries(node param.NodeID, err error) bool {
	// A job is new if it has never entered the phase Training, and has had no earlier coordinator (incarnation 0).
	_, trained := r.times[Training]
	if r.patience == 0 || !trained && r.incarnation == 0 {
		return false
	}
	if r.now.Sub(r.last) > retryGap {
		r.first = r.now
		r.logf("failure", node, "%v; retrying for up to %v", r.errorAt(node, err), r.patience)
	}
	r.last = r.now
	r.node = node
	r.err = err
	return r.now.Sub(r.first) < r.patience
}

// backsOff reports whether it is too early for the next attempt. Attempts are pollEvery, a second, apart.
func (r *reopenRetry) backsOff() bool { return r.now.Sub(r.last) < pollEvery }
