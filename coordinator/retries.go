package coordinator

import (
	"fmt"
	"time"

	"parley/internal/param"
)

// A job fails when the same piece of work has been interrupted maxRetries times without progress. The job may itself be
// crashing its nodes, and if a supervisor restarts them, it would otherwise retry forever.
const (
	maxRetries = 10
	// Interruptions within repeatGap count as one: when many nodes die together, the work may be reassigned from one
	// dead node to the next.
	repeatGap = time.Second
)

// RetryCounter counts how often a step has been interrupted at the same point of the job.
type RetryCounter struct {
	Scores  int           `json:",omitempty"` // the point: trials or evaluated epochs so far,
	Version param.Version `json:",omitempty"` // and the round
	Count   int
	Last    time.Time
}

// countRetry counts a loss of a step at a version, and reports whether the job has failed for it.
func (c *recovery) countRetry(r *RetryCounter, version param.Version, step, cause string) (failed bool) {
	if scores := len(c.flow.progress().scores); r.Scores != scores || r.Version != version {
		*r = RetryCounter{Scores: scores, Version: version}
	}
	if c.now.Sub(r.Last).Abs() >= repeatGap {
		r.Count, r.Last = r.Count+1, c.now
	}
	if r.Count < maxRetries {
		return false
	}
	c.fail(fmt.Errorf("gave up because %s %d times without progress. The last time, %s. "+
		"Check the logs of the nodes and their memory, processors and network; then continue with parley job resume %s", step, r.Count, cause, c.id))
	return true
}

// countInterruption records that a piece of work, named as by Placement.stepOf, was interrupted by the loss of a node.
// It reports whether that has happened so often that the job has failed.
func (c *recovery) countInterruption(node param.NodeID, step, reason string) (failed bool) {
	if step == "" {
		return false
	}
	if c.steps == nil {
		c.steps = map[string]RetryCounter{}
	}
	repeats := c.steps[step]
	failed = c.countRetry(&repeats, c.ranges.version(), step+" was interrupted", fmt.Sprintf("node %s was lost (%s)", node, reason))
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
	patience    time.Duration // how long errors are retried; 0 means not at all
	first, last time.Time     // of the current series of errors
	node        param.NodeID
	err         error
}

// retryGap is the time without errors after which the next one begins a new series.
const retryGap = time.Minute

// retries reports whether to retry after an error, and records the error if so. A stream job that has run for months
// must not fail because its storage was briefly unavailable during a failover. A new job does not retry, so that the
// user sees the error at once.
func (r *reopenRetry) retries(node param.NodeID, err error) bool {
	_, trained := r.times[Training]
	if r.patience == 0 || !trained && r.incarnation == 0 {
		return false
	}
	if r.now.Sub(r.last) > retryGap {
		r.first = r.now
		r.logf("failure", node, "%v; retrying for up to %v", r.errorAt(node, err), r.patience)
	}
	r.last, r.node, r.err = r.now, node, err
	return r.now.Sub(r.first) < r.patience
}

// backsOff reports whether it is too early for the next attempt.
func (r *reopenRetry) backsOff() bool { return r.now.Sub(r.last) < pollEvery }
