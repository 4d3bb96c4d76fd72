package coordinator

// This file has the state of a job's checkpoints. The steps that change it are in checkpoint.go (taking one), probe.go
// (access to the storage) and lastcheckpoint.go (the one before a failure).
//
// The location is the directory or object store to which a job's checkpoints go. A checkpoint is scheduled some rounds
// ahead of the ranges, so that none has passed its version when the order arrives. That number of rounds is the lead.
// ranges.version and ranges.newest are the lowest and the highest version that the ranges have reported.

import (
	"fmt"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Checkpoint names a checkpoint.
type Checkpoint struct {
	// Dir is its directory within the checkpoint location, or "" for the copy in the servers' memory (kept.go).
	Dir string
	// Version is that of all its ranges: the number of rounds that it includes.
	Version param.Version
}

// name returns the message that names the checkpoint, or nil for nil.
func (c *Checkpoint) name() *parleyv1.CheckpointName {
	if c == nil {
		return nil
	}
	return &parleyv1.CheckpointName{Dir: c.Dir, Version: c.Version}
}

// CheckpointNamed returns the checkpoint that a message names.
func CheckpointNamed(name *parleyv1.CheckpointName) Checkpoint {
	return Checkpoint{Dir: name.GetDir(), Version: name.GetVersion()}
}

// checkpointer schedules the checkpoints of a job and tracks the completed ones.
type checkpointer struct {
	*jobContext
	// ranges are what a checkpoint saves.
	ranges *rangeSet

	// offReason says why the job has no checkpoints. It is empty if the job has them.
	offReason string
	// required says that the job cannot start over, so it cannot run without checkpoints. That holds for streams.
	required bool
	// resume says that the job begins with the last checkpoint at the location.
	resume bool

	// probeWritten says that the probe file exists, by which servers verify that they share the location.
	probeWritten bool
	// probeWriter is the server that was asked to write the probe file, or "".
	probeWriter param.NodeID
	// probeInherited says that the probe file is from an earlier coordinator, and may be gone.
	probeInherited bool

	// complete has the complete checkpoints, oldest first.
	complete []Checkpoint
	// kept is the copy of the best epoch. A job has it even if offReason is set.
	kept keptCopy
	// resumedFrom is the version that a resumed job began with, and otherwise 0.
	resumedFrom param.Version
	// running is the checkpoint that is being made, or nil.
	running *pendingCheckpoint
	// lastEnded is when the last checkpoint ended, or training began. The next one is due an interval later.
	lastEnded time.Time
	// savedUntil is the time after which work is not in any checkpoint.
	savedUntil time.Time
	// lastDuration is how long the last complete checkpoint took to write.
	lastDuration time.Duration
	// lastError is the error of the last checkpoint, or "" if that succeeded.
	lastError string
	// retries counts the failed reads of the newest checkpoint in this recovery.
	retries int
	// minLead is a lower bound for lead. It is raised when a range had already passed a checkpoint's version.
	minLead param.Round

	// rate measures the rounds per second, from which lead follows.
	rate roundRate

	// unreplicated says that the user has been told that a checkpoint file lacks its second copy. That concerns only
	// checkpoints that the nodes hold, which a copy on another machine protects.
	unreplicated bool

	// requestedAt is when departing nodes last asked for an immediate checkpoint, or a node left that may have held a
	// part of one.
	requestedAt time.Time

	// stopReason says why the job ends with the next checkpoint. It is empty while the job goes on.
	stopReason string
	// stopAskedAt is when the job was asked to stop.
	stopAskedAt time.Time
	// mayStop says that the job can stop now: its last checkpoint is complete, or has failed.
	mayStop bool

	// failure is nil unless the job fails after its next checkpoint.
	failure *deferredFailure
}

// pendingCheckpoint is a checkpoint that is being written.
type pendingCheckpoint struct {
	Checkpoint
	// awaited has the servers that have not written their parts.
	awaited []param.NodeID
	// parts describes each range's part for the manifest, as its server has encoded that.
	parts [][]byte
	// stream is the encoded state of a stream job, which the manifest stores with the ranges. It is nil in other jobs.
	stream []byte
	// began is when the snapshots were ordered.
	began time.Time
	// reached is when all ranges were first known to be at the version, and zero before.
	reached time.Time
	// atRoundEnd says that the version is the planned end of a round of many steps.
	atRoundEnd bool
	// committing says that all parts are written, and the manifest is being written.
	committing bool
}

// roundRate measures the training speed in rounds per second.
type roundRate struct {
	// since is when training last started.
	since time.Time
	// from is the version of the ranges at that time.
	from param.Version
}

// perSecond returns the mean speed up to version v, or 0 if no time has passed.
func (p roundRate) perSecond(now time.Time, v param.Version) float64 {
	passed := now.Sub(p.since).Seconds()
	if passed <= 0 {
		return 0
	}
	return float64(v-p.from) / passed
}

// start notes that training begins, for the first time or again.
func (b *checkpointer) start() {
	b.retries = 0
	b.lastEnded = b.now
	b.savedUntil = b.now
	b.rate = roundRate{b.now, b.ranges.version()}
}

// endPending clears the pending checkpoint, whether it succeeded or not. A job that was asked to stop may now do so.
func (b *checkpointer) endPending() {
	b.running = nil
	b.mayStop = b.stopReason != ""
}

// onNodes reports whether the nodes hold the checkpoints on their own disks, for lack of shared storage. Only such a
// job has Uploads.Checkpoints set.
func (b *checkpointer) onNodes() bool { return b.job.Uploads.Checkpoints != "" }

// urgent reports whether nodes wait for a checkpoint before they leave. That is so if none has ended since they asked,
// and the job has trained at least one round.
func (b *checkpointer) urgent() bool {
	return b.offReason == "" && b.lastEnded.Before(b.requestedAt) && b.ranges.newest() > 0
}

// newest returns the last complete checkpoint, nil for none.
func (b *checkpointer) newest() *Checkpoint {
	if len(b.complete) == 0 {
		return nil
	}
	return &b.complete[len(b.complete)-1]
}

// dropAfter forgets the checkpoints after version v.
func (b *checkpointer) dropAfter(v param.Version) {
	for len(b.complete) > 0 && b.newest().Version > v {
		b.complete = b.complete[:len(b.complete)-1]
	}
}

// pending reports whether a requested checkpoint is still outstanding. A trial, which is a training run of a
// hyperparameter search, takes none.
func (b *checkpointer) pending() bool { return b.phase == Training && !b.inTrial() && b.urgent() }

// announce logs the checkpoint that a node has just committed.
func (b *checkpointer) announce(by param.NodeID) {
	c := b.running
	b.emit(Event{
		Kind:    "checkpoint",
		Node:    by,
		Round:   param.Round(c.Version),
		Message: fmt.Sprintf("checkpoint of round %d", c.Version),
		Metrics: map[string]float64{"seconds": b.now.Sub(c.began).Seconds()},
	})
}
