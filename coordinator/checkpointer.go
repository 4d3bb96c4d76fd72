package coordinator

import (
	"fmt"
	"time"

	"parley/internal/param"
)

// Checkpoint names a checkpoint.
type Checkpoint struct {
	Dir     string // within the location
	Version param.Version
}

// checkpointer schedules the checkpoints of a job and tracks the completed ones.
type checkpointer struct {
	*jobContext
	ranges *rangeSet

	off      string // why the job has no checkpoints; empty if it has
	required bool   // the job cannot start over, so it cannot run without checkpoints
	resume   bool   // the job begins with the last checkpoint at the location

	probeWritten bool         // the probe file, by which servers verify that they share the location, exists
	writer       param.NodeID // the server that writes the probe file
	stale        bool         // the probe file is from an earlier coordinator, and may be gone

	done    []Checkpoint       // the complete checkpoints, oldest first
	from    param.Version      // the version that a resumed job began with
	running *pendingCheckpoint // the checkpoint that is being made; nil if there is none
	last    time.Time          // when the last checkpoint ended, or training began: the next one is due an interval later
	kept    time.Time          // work done after this time is not in any checkpoint
	took    time.Duration      // how long the last complete checkpoint took to write
	failed  string             // the error of the last checkpoint, if any
	retries int                // failed reads of the newest checkpoint in this recovery
	margin  param.Round        // lower bound for lead; raised when a range had already passed a checkpoint's version

	rate roundRate

	unreplicated bool // the user has been told that a file lacks its second copy

	requested time.Time // when departing nodes last asked for an immediate checkpoint, or a holder of one left

	stopReason string    // why the job ends with the next checkpoint; empty while it goes on
	asked      time.Time // when the job was asked to stop
	ends       bool      // the job can stop now: its last checkpoint is complete, or has failed

	failure *deferredFailure // nil unless the job fails after its next checkpoint
}

// pendingCheckpoint is a checkpoint that is being written.
type pendingCheckpoint struct {
	Checkpoint
	awaited    []param.NodeID // the servers that have not written their parts
	parts      [][]byte       // by range, as their servers describe them for the manifest
	stream     []byte         // as in CommitCheckpointOrder
	began      time.Time
	reached    time.Time // when all ranges were known to be at the version
	committing bool      // all parts are written, and the manifest is being written
}

// roundRate measures the training speed in rounds per second.
type roundRate struct {
	since time.Time // when training last started
	from  param.Version
}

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
	b.last, b.kept = b.now, b.now
	b.rate = roundRate{b.now, b.ranges.version()}
}

// settled clears the pending checkpoint, whether it succeeded or not. A job that was asked to stop may now do so.
func (b *checkpointer) settled() { b.running, b.ends = nil, b.stopReason != "" }

// onNodes reports whether the nodes hold the checkpoints on their own disks, for lack of shared storage.
func (b *checkpointer) onNodes() bool { return b.job.Uploads.Checkpoints != "" }

// urgent reports whether nodes wait for a checkpoint before they leave.
func (b *checkpointer) urgent() bool {
	return b.off == "" && b.last.Before(b.requested) && b.ranges.newest() > 0
}

// newest returns the last complete checkpoint, nil for none.
func (b *checkpointer) newest() *Checkpoint {
	if len(b.done) == 0 {
		return nil
	}
	return &b.done[len(b.done)-1]
}

// drop forgets the checkpoints after version v.
func (b *checkpointer) drop(v param.Version) {
	for len(b.done) > 0 && b.newest().Version > v {
		b.done = b.done[:len(b.done)-1]
	}
}

// pending reports whether a requested checkpoint is still outstanding.
func (b *checkpointer) pending() bool { return b.phase == Training && !b.inTrial() && b.urgent() }

// announce logs the checkpoint that a node has just committed.
func (b *checkpointer) announce(by param.NodeID) {
	c := b.running
	b.emit(Event{Kind: "checkpoint", Node: by, Round: param.Round(c.Version), Message: fmt.Sprintf("checkpoint of round %d", c.Version),
		Metrics: map[string]float64{"seconds": b.now.Sub(c.began).Seconds()}})
}
