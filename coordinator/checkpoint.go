package coordinator

// This file takes a checkpoint, and stops a job after its last one. The checkpointer (checkpointer.go has its state)
// chooses a version slightly ahead of the ranges, and sends each server an order Snapshot. When all have written their
// parts, the server of the first range gets an order Commit, and writes the manifest. Training goes on meanwhile, and
// also if a checkpoint fails. The workflows decide when to call it.
//
// It relies on these terms:
//   - ranges.version and ranges.newest are the lowest and the highest version that the ranges have reported. In
//     contrast, checkpointer.newest is the last complete checkpoint, and running the one in progress.
//   - offReason is not empty if the job has no checkpoints. Nor has a trial, which is one of the training runs of a
//     hyperparameter search.
//   - stopReason is not empty once the job was asked to stop. endPending ends the running checkpoint, and then sets
//     mayStop for such a job.
//   - A checkpoint is urgent if one was requested because nodes leave. onNodes says that the nodes' own disks hold the
//     checkpoints, for lack of shared storage.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// takePeriodic begins a checkpoint if one is due, at a version no later than target, the round at which the workers
// will next halt. If the job was asked to stop and its final checkpoint has ended, it stops the job. steps is zero
// unless the worker takes many steps in a round.
func (b *checkpointer) takePeriodic(target param.Round, steps stepProgress) {
	// A checkpoint that was scheduled beyond the round at which the method has converged would never be written.
	b.dropUnreachable(target)
	if !b.mayAwaitRoundEnd() && b.running != nil && b.running.atRoundEnd && b.running.Version > b.earliest(steps) {
		b.running = nil
	}
	if b.ranges.moving == nil && b.running == nil && !b.mayStop {
		due := b.phase == Training && (b.now.Sub(b.lastEnded) >= b.interval() || b.urgent())
		if b.offReason == "" && !b.inTrial() && (b.stopReason != "" || due) {
			b.begin(steps, param.Version(target))
		}
	}
	if b.mayStop {
		b.stop(b.stopReason)
	}
}

// interval returns the pause between two checkpoints. Copying and writing a large model takes processor time and
// bandwidth from the rounds. So the default pause grows until checkpoints are in progress for only a twentieth of the
// time. An interval that the user has set is kept.
func (b *checkpointer) interval() time.Duration {
	// costFactor is the length of the pause in units of the last checkpoint's duration: 19 parts of 20.
	const costFactor = 19
	every := b.job.Run.Checkpoint.Interval()
	if !b.job.IntervalAdapts() {
		return every
	}
	// The bound limits the work that a failure can lose.
	longestPause := 10 * time.Minute
	if !b.onNodes() { // a job that adds nothing to an object store for 10 minutes counts as gone there
		longestPause = 4 * time.Minute
	}
	return min(max(every, costFactor*b.lastDuration), longestPause)
}

// mayAwaitRoundEnd reports whether a checkpoint may wait for the end of a round of many steps. Ending that early would
// move all its parameters twice. But a job that stops is in a hurry, and an interval that the user has set is kept.
func (b *checkpointer) mayAwaitRoundEnd() bool {
	return b.job.IntervalAdapts() && b.stopReason == "" && !b.urgent()
}

// earliest returns the first version that no range or worker will have passed when an order arrives.
func (b *checkpointer) earliest(steps stepProgress) param.Version {
	return max(b.ranges.newest(), steps.computed) + param.Version(b.lead())
}

// begin starts a checkpoint at a version that no range has reached yet, and at most until. It does nothing if there is
// nothing new to save.
func (b *checkpointer) begin(steps stepProgress, until param.Version) {
	last := b.newest()
	if b.ranges.newest() == 0 && steps.computed == 0 { // there is nothing to keep yet
		b.endPending()
		return
	}
	version := min(b.earliest(steps), until)
	end := slices.IndexFunc(steps.roundEnds, func(end param.Version) bool { return version <= end && end <= until })
	atRoundEnd := end >= 0 && b.mayAwaitRoundEnd()
	if atRoundEnd {
		version = steps.roundEnds[end]
	}
	// If the last checkpoint has this version already, it counts as taken now. The next one is due an interval after
	// lastEnded, and the status shows the time since savedUntil as unsaved work.
	if last != nil && last.Version >= version {
		b.lastEnded = b.now
		b.savedUntil = b.now
		b.endPending()
		return
	}
	b.beginAt(version)
	b.running.atRoundEnd = atRoundEnd
}

// beginAt starts a checkpoint at a given version. The number in its directory's name is padded, so that names sort by
// version.
func (b *checkpointer) beginAt(version param.Version) {
	b.running = &pendingCheckpoint{
		Checkpoint: Checkpoint{Dir: fmt.Sprintf("%012d-%s", version, b.id), Version: version},
		awaited:    b.ranges.nodes(),
		parts:      make([][]byte, len(b.ranges.servers)),
		began:      b.now,
	}
	lastDir := ""
	if last := b.newest(); last != nil {
		lastDir = last.Dir
	}
	for _, node := range b.running.awaited {
		b.send(node, &parleyv1.Snapshot{Name: b.running.name(), Ranges: b.ranges.of(node), Last: lastDir})
	}
}

// lead returns how many rounds ahead of the fastest range to schedule a checkpoint, so that no range has passed its
// version when the order arrives. It is half a second of training, because the known versions come from heartbeats and
// are up to 250 ms old. minLead is 0, unless a range has passed the version of an attempt since the last complete
// checkpoint.
func (b *checkpointer) lead() param.Round {
	return max(param.Round(b.rate.perSecond(b.now, b.ranges.version())/2), b.minLead)
}

// abort abandons the pending checkpoint. The job continues, keeps the last good checkpoint, and retries
// when the next one is due.
func (b *checkpointer) abort(err error) {
	last := "there is none yet"
	if n := b.newest(); n != nil {
		last = fmt.Sprintf("the last good one is from round %d", n.Version)
	}
	// A job with a failure does not continue: it is trying a last checkpoint, and reports the error at its end.
	if b.failure == nil {
		b.emit(Event{
			Kind:    "failure",
			Round:   param.Round(b.running.Version),
			Message: fmt.Sprintf("checkpoint: %v; the job continues, %s", err, last),
		})
	}
	b.lastEnded = b.now
	b.lastError = err.Error()
	b.endPending()
}

// applySnapped keeps a server's parts of a checkpoint, and has it committed when all are written.
func applySnapped(m *Machine, from *member, s *parleyv1.Snapped) {
	err := s.Fault.Err()
	b := m.checkpoints
	checkpoint := CheckpointNamed(s.Name)
	if checkpoint.InMemory() && s.Fault != nil {
		b.keptFailed(checkpoint.Version)
	}
	running := m.checkpoints.running
	if running == nil || running.Checkpoint != checkpoint || running.committing ||
		!slices.Contains(running.awaited, from.Node) {
		return
	}
	switch {
	case err != nil:
		b.abort(m.errorAt(from.Node, err))
	// A range was already beyond the version. The checkpoint is tried again at once, with more than twice the lead.
	case s.Passed:
		b.running = nil
		b.minLead = 2*b.lead() + 1
	// The response lacks a range that the server has now, so it is from before a move.
	case slices.ContainsFunc(m.ranges.of(from.Node), func(id param.RangeID) bool { return s.Parts[id] == nil }):
	default:
		running.awaited = slices.DeleteFunc(running.awaited, func(n param.NodeID) bool { return n == from.Node })
		for id, part := range s.Parts {
			if int(id) < len(running.parts) {
				running.parts[id] = part
			}
		}
		if len(running.awaited) == 0 {
			running.committing = true
			// The manifest also stores what a resumed job needs beside the parameters: the validation scores so far,
			// the position of a stream, and the results of the first fit of data.refit.
			o := NewOrder(&parleyv1.Commit{Name: running.name()})
			o.Checkpoint = &CheckpointContents{
				Parts:    running.parts,
				Scores:   m.flow.progress().scores,
				Stream:   running.stream,
				FirstFit: m.firstFit,
			}
			m.sendOrder(m.ranges.servers[0], o)
		}
	}
}

// applyCommitted records a complete checkpoint, and forgets those that the server has pruned.
func applyCommitted(m *Machine, from *member, c *parleyv1.Committed) {
	err := c.Fault.Err()
	b := m.checkpoints
	s := m.checkpoints.running
	if s == nil || !s.committing || s.Checkpoint != CheckpointNamed(c.Name) || m.ranges.servers[0] != from.Node {
		return
	}
	if err != nil {
		b.abort(m.errorAt(from.Node, err))
		return
	}
	b.complete = append(b.complete, s.Checkpoint)
	if c.Kept != nil {
		b.complete = slices.DeleteFunc(b.complete, func(x Checkpoint) bool { return !slices.Contains(c.Kept, x.Dir) })
	}
	b.lastEnded = m.now
	b.savedUntil = s.began
	// s.reached is when all ranges were first seen at the version, so this is the time that writing took. heldFor
	// returns the time since then, and 0 if checkWrite has not yet set it.
	b.lastDuration = heldFor(&s.reached, true, m.now)
	b.minLead = 0
	b.lastError = ""
	// Unreplicated says why a file that the nodes hold lacks its second copy. That is logged only when it begins.
	if c.Unreplicated != "" && !b.unreplicated {
		b.logf("failure", from.Node, "the checkpoints may not survive the loss of a machine: %s", c.Unreplicated)
	}
	b.unreplicated = c.Unreplicated != ""
	m.flow.handle(from, c)
	b.endPending()
	if s.began.Before(b.stopAskedAt) { // many rounds may have passed while it was written, so it is not the final one
		b.mayStop = false
	}
}

// writeFactor is the timeout for writing a checkpoint, as a multiple of Limits.Checkpoint. That is 5 minutes by
// default. It can be generous, since training does not wait for the checkpoint.
const writeFactor = 20

// checkWrite aborts a checkpoint that takes too long to write. The time counts from when all ranges have reached its
// version.
func (b *checkpointer) checkWrite() {
	s := b.running
	if s == nil || b.ranges.version() < s.Version {
		return
	}
	waited := heldFor(&s.reached, true, b.now)
	if long := writeFactor * b.limits.Checkpoint; waited > long {
		b.abort(fmt.Errorf("it was not written within %v", long))
	}
}

// RequestCheckpoint schedules a checkpoint as soon as possible, because the nodes are about to shut down.
// CheckpointPending reports whether it is still outstanding.
func (m *Machine) RequestCheckpoint(now time.Time) {
	m.now = now
	if m.phase == Training {
		m.checkpoints.requestedAt = now
		m.advance()
	}
}

// CheckpointPending reports whether a requested checkpoint is still outstanding.
func (m *Machine) CheckpointPending() bool { return m.checkpoints.pending() }

// Stop ends the job on request. If the job has trained, it first makes a last checkpoint, for which it waits up to
// StopTimeout. A second call ends the job at once. The first call does so if a checkpoint is not possible, as in a
// trial, or during a takeover, in which a new coordinator waits for the nodes to reconnect.
func (m *Machine) Stop(now time.Time, reason string) {
	m.now = now
	if m.over() {
		return
	}
	b := m.checkpoints
	// atRest adds the phase Saving, in which the ranges still hold the final parameters.
	canCheckpoint := m.phase == Training || m.phase == Evaluating || b.atRest()
	if b.stopReason == "" && b.offReason == "" && !m.inTrial() && m.takeover == nil && canCheckpoint {
		b.stopReason = reason
		b.stopAskedAt = now
	} else {
		m.stop(reason)
	}
	m.advance()
}

// checkStop bounds the wait for the last checkpoint of a job that is to stop.
func (b *checkpointer) checkStop() {
	if b.stopReason != "" && b.now.Sub(b.stopAskedAt) > b.stopTimeout() {
		b.logf("failure", "", "the final checkpoint did not complete within %v", b.stopTimeout())
		b.stop(b.stopReason)
	}
}

// StopTimeout is how long Stop waits for the last checkpoint.
func (m *Machine) StopTimeout() time.Duration { return m.checkpoints.stopTimeout() }

// Resume makes the job begin with the last checkpoint at its location that belongs to the
// same plan. It is called before anything else.
func (m *Machine) Resume() { m.checkpoints.resume = true }

// Newest returns the last complete checkpoint, nil for none. Until a requeued job has looked for its checkpoints
// again, only the version is known. A job is requeued when the driver returns it to the queue, and it searches the
// location when a server writes the probe file there.
func (m *Machine) Newest() *Checkpoint {
	// resumedFrom is the version that a resumed job began with, and otherwise 0.
	if b := m.checkpoints; b.newest() == nil && b.resumedFrom > 0 && !b.probeWritten {
		return &Checkpoint{Version: b.resumedFrom}
	}
	return m.checkpoints.newest()
}

// stopTimeout returns how long a stopping job waits for its final checkpoint. The checkpoint of a wide model
// (plan.Plan.Wide) can take gigabytes, so it gets one more second for every 4 million parameters in use. One
// that the nodes hold crosses the network, perhaps to a single machine, and gets a second for every million.
func (b *checkpointer) stopTimeout() time.Duration {
	// mostSeconds bounds the extra time, so that a stop request ends within minutes whatever the size of the model.
	const mostSeconds = 300
	p := b.data.plan
	if p == nil || b.over() { // ReleaseData leaves only a stub of the plan
		return b.limits.Checkpoint
	}
	// A job's first checkpoint also has its dictionaries, which are of about the size of the parameters.
	if !p.Wide() && !b.onNodes() && !p.Train.HasLargeTransform() {
		return b.limits.Checkpoint
	}
	keys := int64(p.Keys)
	keysPerSecond := int64(4 << 20)
	if p.Wide() {
		// A wide model is stored sparsely, so only the parameters of columns that occur in the data count. This is the
		// upper estimate of their number.
		_, keys = p.UsedKeys()
	}
	if b.onNodes() {
		keysPerSecond = 1 << 20
	}
	return b.limits.Checkpoint + time.Duration(min(keys/keysPerSecond, mostSeconds))*time.Second
}
