package coordinator

// This file has the log of a stream job's segments, and takes its checkpoints. A segment enters the log before it is
// learned from, and leaves it when a checkpoint includes it. After a failure the job returns to its last checkpoint and
// learns from the same logged segments again, so it gets the same model.
//
// A segment is a run of the stream's rows, which is learned in one or more steps. learned.Segment is the number of the
// first one that is not fully learned, and learned.Hash is chained over all before it. learned.Entry is that segment if
// it is partly learned, and otherwise nil. A mark (streamMark) is the coordinator's part of a checkpoint, and has
// learned as of then. The head is the first rows of the stream, to which the features were fitted.

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
)

// streamRun is the position of a stream job: the logged segments, what was learned from them, and what the checkpoints
// have of that. The workflow shares it with its source and its publisher.
type streamRun struct {
	jobParts
	StreamState
	// learned is what the ranges have learned before the current step.
	learned streamProgress
	// step is the one in progress, and nil between two steps.
	step *streamStep
	// until is the end of the rounds that have been started.
	until param.Round
	// failure ends the job once what was learned is saved. It is nil while the job goes on.
	failure error
	// history says how the lineage, the model's unbroken line of checkpoints, began. Its Init is set if a user's
	// rollback has started it from a published model of which only the weights were left.
	history streamHistory
	// drift compares windows of rows with the head of the stream.
	drift driftCounter
	// tickets counts the tickets that this coordinator has given out.
	tickets uint64

	// settings are job.Job.StreamSettings, which each checkpoint stores.
	settings map[string]string
	// marks has the streamMark of each checkpoint, as JSON.
	marks map[param.Version][]byte
	// checkpointSegment is the segment in which the last checkpoint was begun.
	checkpointSegment int64
	// committed counts the checkpoints that this coordinator has completed.
	committed int
}

// StreamState is what a coordinator persists of a stream job. The checkpoints have the rest.
type StreamState struct {
	// Lineage identifies the model's line of checkpoints by the time at which it began, from scratch or by a rollback.
	// The job does not continue from checkpoints of another lineage. A rollback here is the user's command parley model
	// rollback, which returns to an earlier published model, and not the recovery from a failure.
	Lineage time.Time `json:",omitzero"`
	// Restart says that the job ignores the checkpoints of earlier jobs.
	Restart bool `json:",omitempty"`
	// Origin has the positions Start and End of the job in the stream, and the segment of its Head. End is nil for a
	// job without an end.
	streamjob.Origin
	// Saved says that the lineage has had a checkpoint. Start and Head are nil then.
	Saved bool `json:",omitempty"`
	// Log has the segments that were cut, from that of the newest checkpoint on.
	Log []logEntry `json:",omitempty"`
	// Continued is the number of rows that earlier jobs have trained on.
	Continued int64 `json:",omitempty"`
	// Reported is the round up to which bad rows and skipped offsets have been logged, so that a replay does not log
	// them again.
	Reported param.Round `json:",omitempty"`
	// Examples is the number of bad rows that have been logged.
	Examples int `json:",omitempty"`
}

// markSaved records that the lineage has a checkpoint. That stores Start and Head, so they are dropped here.
func (s *StreamState) markSaved() {
	s.Saved = true
	s.Origin = streamjob.Origin{End: s.End}
}

// logEntry is a segment in the log.
type logEntry struct {
	streamjob.Entry
	// Follows is the hash of all earlier segments, by which restore verifies that the entry continues a checkpoint.
	Follows string
	// bad has the first of its messages that could not be decoded into rows. They are not persisted.
	bad []plan.BadRow
}

// pending returns the logged segments that have not been fully trained on. After a takeover that is the whole log,
// until the job has found its checkpoint.
func (s *streamRun) pending() []logEntry {
	first := sort.Search(len(s.Log), func(i int) bool { return s.Log[i].Number >= s.learned.Segment })
	return s.Log[first:]
}

// logEnd returns the cursor after the last segment of the log.
func (s *streamRun) logEnd() streamCursor {
	tip := s.learned.streamCursor
	for _, e := range s.pending() {
		tip = tip.after(e.Entry)
	}
	return tip
}

// restore sets the progress, and keeps as much of the log as follows it.
func (s *streamRun) restore(mark streamMark) {
	s.learned = mark.Progress
	at := slices.IndexFunc(s.Log, func(e logEntry) bool {
		return e.Number == s.learned.Segment && e.Follows == s.learned.Hash
	})
	// A segment that the checkpoint has begun must come next, whether or not the log still has it. The Digest, a hash
	// of its rows, tells whether the log's segment of that number is the same one. A log that does not continue the
	// checkpoint is dropped.
	switch e := s.learned.Entry; {
	case at >= 0 && (e == nil || e.Digest == s.Log[at].Digest):
		s.Log = s.Log[at:]
	case e != nil:
		s.Log = []logEntry{{Entry: *e, Follows: s.learned.Hash}}
	default:
		s.Log = nil
	}
}

// rows returns the number of rows that the model has learned from. history.Init.Rows is 0, unless a rollback has
// restarted the lineage from the weights of a published model, whose rows the ranges have not counted.
func (s *streamRun) rows() int64 { return s.history.Init.Rows + s.learned.Total.Rows }

// streamRequest is an order whose response is awaited. Its zero value is none.
type streamRequest struct {
	// node has got the order.
	node param.NodeID
	// ticket is the order's number, which the response repeats.
	ticket uint64
}

// open reports whether a response is awaited.
func (q streamRequest) open() bool { return q.node != "" }

// answeredBy reports whether r is the awaited response.
func (q streamRequest) answeredBy(from *member, r StreamResponse) bool {
	return q.node == from.Node && q.ticket == r.Ticket
}

// ticket returns a number that no other order of the job has had, under any coordinator. Its upper bits are the
// incarnation, the number of earlier coordinators, and its lower termBits (32) bits count this coordinator's tickets.
func (s *streamRun) ticket() uint64 {
	s.tickets++
	return uint64(s.incarnation)<<termBits | s.tickets
}

// ask sends an order under a new ticket, and returns the request that awaits its response.
func (s *streamRun) ask(node param.NodeID, o Order) streamRequest {
	o.Stream.Ticket = s.ticket()
	s.sendOrder(node, o)
	return streamRequest{node, o.Stream.Ticket}
}

// checkpoint begins a checkpoint between two steps, if one is due or needed. It reports whether the newest
// checkpoint has all that was learned.
func (s *streamRun) checkpoint(needed bool) (saved bool) {
	b := s.checkpoints
	version := param.Version(s.learned.Round)
	// Nothing is unsaved, which savedUntil records for the status. A checkpoint is urgent if nodes wait for one before
	// they leave, and none has ended since they asked. Setting lastEnded ends their wait.
	if c := b.newest(); version == 0 || c != nil && c.Version == version {
		b.savedUntil = s.now
		if b.urgent() {
			b.lastEnded = s.now
		}
		return true
	}
	since := s.now.Sub(b.lastEnded)
	// A long log (64 segments) also makes one due, which bounds what a failure repeats and what is persisted.
	due := needed || b.urgent() || since >= s.job.Run.Checkpoint.Interval() || len(s.Log) >= logForCheckpoint
	// A checkpoint waits for the one before it, for the move of a range, for a failover to a replica, and for a second
	// (pollEvery) after an error.
	if !due || b.running != nil || s.ranges.moving != nil || s.ranges.anyPromoting() ||
		b.lastError != "" && since < pollEvery {
		return false
	}
	mark, err := json.Marshal(streamMark{
		Lineage:  s.Lineage,
		Settings: s.settings,
		Rules:    s.job.Run.Rules,
		Progress: s.learned,
		History:  s.history,
	})
	if err != nil { // only a NaN or infinite sum of losses cannot be encoded
		s.fail(param.Errorf(param.Diverged, "the progressive loss is not finite: the model has diverged: "+
			"lower optimizer.rate"))
		return false
	}
	maps.DeleteFunc(s.marks, func(v param.Version, _ []byte) bool {
		return !slices.ContainsFunc(b.complete, func(c Checkpoint) bool { return c.Version == v })
	})
	s.marks[version] = mark
	s.checkpointSegment = s.learned.Segment
	b.beginAt(version)
	b.running.stream = mark
	return false
}

// maxCheckpointEvents is how many checkpoints of a stream job have an event. That shows that they work, without filling
// the log of an endless job.
const maxCheckpointEvents = 20

// checkpointed drops the segments that a new checkpoint has.
func (s *streamRun) checkpointed(by param.NodeID) {
	s.Log = slices.DeleteFunc(slices.Clone(s.Log), func(e logEntry) bool { return e.Number < s.checkpointSegment })
	s.markSaved()
	s.committed++
	if s.committed <= maxCheckpointEvents {
		s.checkpoints.announce(by) // logs the event
	}
}

// withOffsets adds the rows of the current step to the error of a stream job that has diverged.
func (s *streamRun) withOffsets(err error) error {
	if s.step == nil || param.KindOf(err) != param.Diverged {
		return err
	}
	return fmt.Errorf("%w; the stream was at %s: exclude wrong values with data.quality.range, "+
		"or skip these rows with parley model rollback --start", err, s.step.order.Entry.Offsets())
}
