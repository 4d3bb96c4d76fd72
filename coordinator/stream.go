package coordinator

// This file is the workflow of a stream job, which the Machine calls through the interface workflow. Its parts are in
// streamstart.go (beginning or resuming), streamsource.go (cutting segments), streamstep.go (learning from them),
// streamrun.go (the position and its checkpoints), publish.go and streamreport.go.
//
// These terms recur:
//   - The head is the first rows of the stream. The features are fitted to it, and only then is there a plan.
//   - To cut a segment is to fix where it ends in the source. A logged segment is pending until it is fully learned.
//   - A publication makes the current model the next version in the output. In its stage staging, a server collects the
//     model from the ranges.
//
// The embedded streamRun has the state: Log; learned, the progress before the current step; until, the round at which
// the workers end; and failure, an error that ends the job once what it has learned is saved. The source's field last
// says that the final segment of a finite job is in the log.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
	parleyv1 "parley/proto/parley/v1"
)

// streamWorkflow trains on a stream (docs/adr/0041-streams.md). Ahead of training, a trainer divides the stream into
// segments, which the coordinator records in a log so that they can be replayed. A segment is trained on in steps:
// trainers first score the step's rows with the current model, and then workers run its rounds. Checkpoints and
// publications happen between steps.
type streamWorkflow struct {
	*streamRun
	// source has trainers cut the stream into segments.
	source streamSource
	// publish decides which models become versions.
	publish publisher

	// checkpointsSearched says that a server has searched for the checkpoints of earlier jobs or coordinators.
	checkpointsSearched bool
	// era is the first era of the ranges under this coordinator.
	era int64
	// retryAt is the earliest time of the next step, after the source was unavailable.
	retryAt time.Time
	// quarantine has the latest bad rows, at most statusBadRows of them.
	quarantine []plan.BadRow
}

// newStreamWorkflow returns the workflow, and adapts the shared components to a job that cannot start over.
func newStreamWorkflow(p jobParts) *streamWorkflow {
	run := &streamRun{jobParts: p, settings: p.job.Public().StreamSettings(), marks: map[param.Version][]byte{}}
	// A new coordinator begins with the job as it is now, errors say where in the stream they occurred, the job cannot
	// run without checkpoints, and errors of the storage are retried as long as a lost trainer would be waited for.
	p.restartJob = p.job
	p.annotate = run.withOffsets
	p.checkpoints.required = true
	p.reopen.patience = p.limits.Trainer
	return &streamWorkflow{
		streamRun: run,
		source:    streamSource{jobParts: p, run: run},
		publish:   publisher{jobParts: p, run: run},
	}
}

// advance opens the stream, or trains on it. The Machine handles the other phases.
func (s *streamWorkflow) advance() {
	switch s.phase {
	case Waiting, Scanning:
		if s.scan.await(isTrainer, isServer) {
			s.open()
		}
	case Training:
		s.train()
	}
}

// tick checks how long the source has been unavailable.
func (s *streamWorkflow) tick() { s.source.checkTimeout() }

// handle takes the responses about the stream, its checkpoints and its workers.
func (s *streamWorkflow) handle(from *member, r Response) {
	switch r := r.(type) {
	case StreamResponse:
		s.dispatchResponse(from, r)
	case ProbeStorageResponse:
		s.probed(from, r)
	case *parleyv1.Committed:
		s.checkpointed(from.Node)
	case divergence:
		s.ranges.failDiverged(r.err)
	case *parleyv1.WorkerEnd:
		// A worker may end before the step's last round, as when its method has converged. until then becomes the round
		// that the ranges really reach.
		s.until = min(s.until, r.Round)
	}
}

// progress returns the end of the current step as the target, the round before which the workers stop. continued says
// that the rows learned may include those of earlier runs. holdsRanges keeps the ranges from moving while a publication
// reads them.
func (s *streamWorkflow) progress() progress {
	p := progress{
		learned:     lossTotals{Rows: s.learned.Total.Rows},
		continued:   true,
		holdsRanges: s.publish.holdsRanges(),
	}
	if s.data.plan != nil {
		p.target = cmp.Or(s.until, s.data.plan.Rounds)
	}
	return p
}

// persist adds the StreamState, unless the job has ended. That is the part of the streamRun which a new coordinator
// needs, above all the Log.
func (s *streamWorkflow) persist(p *PersistentState) {
	if !s.over() {
		p.Stream = new(s.StreamState)
	}
}

// release drops the log and all metrics.
func (s *streamWorkflow) release() {
	*s.streamRun = streamRun{jobParts: s.jobParts}
	*s = streamWorkflow{streamRun: s.streamRun}
}

// StreamResponse is the response to an order of package streamjob.
type StreamResponse struct {
	streamjob.Report
	// Err is why the order has failed, or nil.
	Err error
}

// rewind drops the step and the publication in progress, and returns to the position of the newest checkpoint. Without
// one it returns to the start of the stream, unless there has been a checkpoint, which fails the job. The Machine calls
// it when the ranges roll back.
func (s *streamWorkflow) rewind() {
	s.step = nil
	s.source.request = streamRequest{}
	s.source.last = false
	s.failure = nil
	s.publish.abandon()
	// These are the metrics that were recorded for saving the model, which the rollback makes invalid.
	s.model.sums = nil
	s.checkpoints.reprobe() // a server may have mounted the storage since
	// A mark is the coordinator's part of a checkpoint: the position in the stream, and the metrics. Saved says that
	// there has been a checkpoint. Start, the first position, is known only until then.
	var mark streamMark
	if c := s.checkpoints.newest(); c != nil {
		mark, _ = decodeMark(s.marks[c.Version]) // it was decoded or encoded before
	} else if s.Saved {
		s.fail(param.Errorf(param.Corrupt, "no checkpoint in %s is usable, %s", s.job.Public().Run.Checkpoint.To,
			cannotContinue))
		return
	} else {
		mark.Progress.Position = *s.Start
	}
	s.restore(mark)
	s.until = s.learned.Round
}

// lose forgets the requests to a lost node, and abandons a publication that needed it.
func (s *streamWorkflow) lose(node param.NodeID) {
	if s.source.request.node == node {
		s.source.request = streamRequest{}
	}
	// The waiter is the node that has reported the source as unavailable. Its complaint ends with it.
	if s.source.waiter == node {
		s.source.noteAvailable()
	}
	if p := &s.publish; p.request.node == node || p.stage == staging && slices.Contains(s.ranges.servers, node) {
		s.publish.abandon()
	}
}

// reload restores the log, so that the job learns from the same segments again after its last checkpoint.
func (s *streamWorkflow) reload(p PersistentState, _ jobData) takeoverMode {
	if p.Stream != nil {
		s.StreamState = *p.Stream
	}
	// A stream job never adopts the running work: replayLog has it start from its checkpoint. The new era fences the
	// ranges of the last coordinator.
	s.era = p.Era + 1
	s.checkpoints.complete = p.Checkpoints
	s.ranges.era = s.era
	// The bits of a term above the low termBits (32) have the incarnation, which counts the job's coordinators. So these
	// terms exceed those of all earlier ones.
	s.workers.minTerm = param.Term(s.incarnation) << termBits
	return replayLog
}

// waitsFor names the node or the source that the job waits for. While rounds run, it leaves that to the Machine. owner
// is whom it waits for, and why a phrase with that subject. pollEvery, a second, is the pause before a source that was
// empty or unavailable is asked again, and before other retries.
func (s *streamWorkflow) waitsFor() (owner, why string) {
	c := &s.source
	source := s.job.Data.Train.Path.String()
	switch {
	// A node has had an error of the storage, and waits to try again.
	case s.phase != Training && s.reopen.backsOff():
		return string(s.reopen.node), fmt.Sprintf("retries every %v: %v", pollEvery, s.reopen.err)
	// Scanning is the phase that users see as profiling. The probeWriter is the server that checks the checkpoint
	// location.
	case s.phase == Scanning && !s.checkpointsSearched:
		return string(s.checkpoints.probeWriter), "looks for checkpoints to continue from"
	case s.phase != Scanning && (s.phase != Training || s.ranges.moving != nil):
		return "", ""
	// A publication still needs the parameters as they are, so the next step cannot begin.
	case s.step == nil && s.publish.holdsTraining():
		return cmp.Or(string(s.publish.request.node), commaList(s.ranges.nodes())), s.publish.stage.String()
	// err says why the source cannot be read, and since when that began.
	case c.err != nil && (s.step == nil || len(s.pending()) > 0 && s.now.Sub(c.since) > pollEvery):
		return source, fmt.Sprintf("is unavailable, and is retried every %v: %v", pollEvery, c.err)
	case s.step != nil && s.step.trains:
		return "", ""
	case s.step != nil:
		return orTrainer(s.units.readers(), "scores the next rows before they are learned from")
	// headFault says why the rows so far do not suffice to fit the features.
	case c.headFault != "":
		return source, c.headFault
	case s.phase == Scanning:
		return string(c.request.node), "reads the head of the stream, and fits the features to it"
	// The log keeps the segments since a checkpoint, so it reaches maxLog (512) only while checkpoints keep failing.
	case len(s.Log) >= maxLog:
		return commaList(s.ranges.nodes()), "must write a checkpoint before more rows are read"
	case len(c.lag.Unavailable) > 0:
		return source, "has no new rows, but these partitions are unavailable: " + strings.Join(c.lag.Unavailable, ", ")
	// The lag is how far the source was ahead of the last segment: Behind can be read, whereas the rest of Total cannot
	// yet. An open request is one that awaits its response, and reached says that the source has responded at least
	// once.
	case c.lag.Behind > 0 && c.request.open() && s.now.Sub(c.lastNewRows) < pollEvery || !c.reached:
		return string(c.request.node), "reads the next segment of the stream"
	case c.lag.Total() > 0:
		return source, fmt.Sprintf("has %d %s that cannot be read yet, such as an incomplete file or an open "+
			"transaction", c.lag.Total(), c.lag.Unit)
	}
	return source, "is idle: no partition has new rows"
}

// dispatchResponse passes a response to the part that has asked for it, and ignores one that is no longer awaited.
func (s *streamWorkflow) dispatchResponse(from *member, r StreamResponse) {
	switch {
	// This is an interim report: the node has met an error, and retries the order.
	case r.Waiting:
		s.source.noteWaiting(s.now, from.Node, r.Err)
	// A trainer has scored one worker's rows of the current step.
	case r.Unit != nil:
		s.stepScored(from, r)
	case s.source.request.answeredBy(from, r):
		s.source.request = streamRequest{}
		if s.data.plan == nil {
			s.headFitted(from, r)
		} else {
			s.source.segmentCut(from, r)
		}
	case s.publish.request.answeredBy(from, r):
		s.publish.request = streamRequest{}
		s.publish.handle(from, r, s.result)
	}
}

// train advances a stream job in the phase Training. Between two steps it lets the publisher work, and begins a
// checkpoint if one is due.
func (s *streamWorkflow) train() {
	// This has a trainer cut the next segment while the one before it is learned from.
	s.source.cutAhead()
	if s.step != nil {
		s.runStep()
	}
	if s.step != nil || s.phase != Training {
		return
	}
	s.publish.advance(s.isEnding())
	if s.phase != Training || s.publish.holdsTraining() || s.isEnding() {
		return
	}
	// With false, a checkpoint is begun only if one is due.
	s.checkpoint(false)
	if next := s.pending(); len(next) > 0 && !s.now.Before(s.retryAt) {
		s.beginStep(next[0])
		s.runStep()
	}
}

// isEnding reports whether no more steps follow. A job with a stopReason has been told to end with its next checkpoint.
func (s *streamWorkflow) isEnding() bool {
	return s.checkpoints.stopReason != "" || len(s.pending()) == 0 && (s.source.last || s.failure != nil)
}
