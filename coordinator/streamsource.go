package coordinator

// This file reads ahead in a stream. It asks one trainer at a time to cut the next segment, appends the answer to the
// log (streamrun.go), and has the other trainers prefetch its rows. The streamWorkflow calls it during training.
//
// A segment is a run of the stream's rows. To cut one is to fix where it ends in the source and to count its rows, so
// that it can be read again with the same result. A logged segment is pending until it is fully learned. Of the shared
// streamRun, End is the position at which a finite job (run.until: now) ends, and nil for an endless one, and failure
// is an error that ends the job once what it has learned is saved.

import (
	"fmt"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/stream/segment"
	"parley/internal/stream/streamjob"
)

const (
	// pollEvery is how often a source is asked that had nothing more, or was unavailable. It trades the delay of new
	// rows against the load on the source. Other retries of a stream job use the same pause.
	pollEvery = time.Second
	// logForCheckpoint is the number of logged segments at which a checkpoint is due. It bounds what a failure repeats,
	// and the state that is persisted with each segment.
	logForCheckpoint = 64
	// maxLog is the number at which no further segments are cut. It is reached only while checkpoints keep failing.
	maxLog = 512
	// maxReportedRows bounds the bad rows that a job writes to quarantine.jsonl, which would otherwise grow without
	// limit.
	maxReportedRows = 1000
	// statusBadRows is the number of recent bad rows that its status shows as examples.
	statusBadRows = 5
)

// streamSource has trainers cut the stream into segments, and tracks whether it can be read.
type streamSource struct {
	jobParts
	// run has the log, which the workflow shares.
	run *streamRun

	// request is the pending order for the head or the next segment, if any.
	request streamRequest
	// next is the earliest time of the next request.
	next time.Time
	// last says that the log has the final segment of a finite job.
	last bool
	// lag is how far the last segment was behind the end of the stream.
	lag segment.Lag
	// lastNewRows is when the stream last had new rows.
	lastNewRows time.Time
	// reached says that the source has responded to this job.
	reached bool
	// err is why a node cannot read the source. It is nil if all nodes can.
	err error
	// waiter is that node.
	waiter param.NodeID
	// since is when the errors began.
	since time.Time
	// headSeen is when the stream first had rows, and zero before.
	headSeen time.Time
	// headFault says why these first rows, the head, do not suffice yet to fit the features. It is empty once they do.
	headFault string
}

// noteWaiting notes that a node retries after an error, or that it no longer does if that is nil.
func (c *streamSource) noteWaiting(now time.Time, node param.NodeID, err error) {
	if c.err == nil {
		c.since = now
	}
	c.err = err
	c.waiter = node
}

// noteAvailable notes that the source can be read again.
func (c *streamSource) noteAvailable() {
	c.err = nil
	c.waiter = ""
}

// cutAhead has the next segment cut while the one before it is learned from. It does nothing once the job is to end, as
// it is with a stopReason.
func (c *streamSource) cutAhead() {
	s := c.run
	// A request is open until it is answered. With two pending segments, the one after the current one is cut already.
	if c.request.open() || c.last || s.failure != nil || c.checkpoints.stopReason != "" || c.now.Before(c.next) ||
		len(s.pending()) > 1 || len(s.Log) >= maxLog {
		return
	}
	if trainers := c.placement.trainers(); len(trainers) > 0 {
		// tip is where the logged segments end: the number of the next one, its position in the source, and the rows so
		// far.
		tip := s.logEnd()
		cut := &streamjob.Cut{Number: tip.Segment, From: tip.Position, End: s.End}
		// These are upper limits. They grow with the rows so far, so that a young model is measured and updated often.
		cut.Rows, cut.Bytes = c.data.plan.SegmentLimit(tip.Scanned)
		c.request = c.run.ask(trainers[0], streamOrder(streamjob.Order{Cut: cut}))
	}
}

// failed reports whether a response is an error, and then schedules a retry or the end of the job.
func (c *streamSource) failed(from *member, r StreamResponse) bool {
	s := c.run
	// The first node that reads the source determines where a finite job ends.
	if r.Origin.End != nil {
		s.End = r.Origin.End
	}
	switch {
	case r.Err == nil && r.Entry != nil:
		c.reached = true
		c.lag = r.Entry.Segment.Lag
		if c.waiter == from.Node {
			c.noteAvailable()
		}
		return false
	case r.Err == nil:
		s.failure = c.errorAt(from.Node, param.Errorf(param.Invalid, "malformed response about the stream"))
	case param.IsUnavailable(r.Err):
		c.noteWaiting(c.now, from.Node, r.Err)
		c.next = c.now.Add(pollEvery)
	default:
		s.failure = c.errorAt(from.Node, fmt.Errorf("data.train: %w", r.Err))
	}
	return true
}

// segmentCut logs a segment. No trainer learns from it before the log is persisted: see Order.Durable.
func (c *streamSource) segmentCut(from *member, r StreamResponse) {
	if c.run.failure != nil || c.failed(from, r) { // after a failure the log lacks the segments before this one
		return
	}
	s := c.run
	cut := r.Entry.Segment
	c.last = cut.Last
	// The source has nothing more to read at the moment.
	if cut.Empty() || cut.Lag.Behind == 0 && s.End == nil {
		c.next = c.now.Add(pollEvery)
	}
	// An empty segment is logged only if it records a gap, where the source had deleted rows. A job that has caught up
	// makes no progress, so unrelated failures must not add up against it.
	if cut.Empty() && len(cut.Skipped) == 0 {
		if len(s.pending()) == 0 {
			c.recovery.resetRetries()
		}
		return
	}
	c.lastNewRows = c.now
	// Follows is the hash of all earlier segments, by which a restored job verifies that the entry continues its
	// checkpoint. bad has examples of the bad rows in the segment.
	e := logEntry{Entry: *r.Entry, Follows: s.logEnd().Hash, bad: r.Bad}
	e.Segment.Lag = segment.Lag{} // describes only this moment, and failed has copied it to c.lag
	s.Log = append(s.Log, e)
	for _, node := range c.placement.trainers() {
		if node != from.Node {
			c.sendOrder(node, streamOrder(streamjob.Order{Prefetch: &e.Entry}))
		}
	}
}

// checkTimeout ends a job that has an end and cannot read its source. One without an end waits.
func (c *streamSource) checkTimeout() {
	if c.job.Run.Until != job.UntilNow || c.err == nil {
		return
	}
	// The timeout is that for a job's first nodes, or that for a lost trainer if the source has responded before.
	limit := c.limits.Start
	if c.reached {
		limit = c.limits.Trainer
	}
	if c.now.Sub(c.since) > limit {
		c.fail(c.errorAt(c.waiter, fmt.Errorf("data.train: gave up after %v: %w", limit, c.err)))
	}
}
