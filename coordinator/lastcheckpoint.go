package coordinator

// This file keeps the training of a job whose evaluation or saving fails, so that resuming it repeats no round.
// Components report such errors with failAfterCheckpoint, and the Machine then runs only finishFailure until the job
// has ended.
//
// ranges.newest is the highest version that a range has reported, whereas checkpointer.newest is the last complete
// checkpoint, and running the one in progress. No checkpoint begins while a range is moving. A job has none at all if
// offReason is set, or in a trial, which is one of the training runs of a hyperparameter search.

import (
	"cmp"
	"fmt"
	"time"

	"parley/internal/param"
)

// deferredFailure is an error that ends a job once its parameters are in a checkpoint.
type deferredFailure struct {
	// cause is the error with which the job will fail.
	cause error
	// since is when it occurred.
	since time.Time
	// tries counts the checkpoints that have been begun since then.
	tries int
}

// atRest reports whether the ranges wait at a version that a checkpoint could keep.
func (b *checkpointer) atRest() bool {
	return (b.phase == Evaluating || b.phase == Saving) && b.offReason == "" && !b.inTrial() && !b.job.IsStream()
}

// covers reports whether a complete checkpoint includes all rounds before the given one.
func (b *checkpointer) covers(round param.Round) bool {
	return b.newest() != nil && b.newest().Version >= param.Version(round)
}

// dropUnreachable abandons a pending checkpoint beyond the last round, since the method has converged before it.
func (b *checkpointer) dropUnreachable(last param.Round) {
	if b.atRest() && b.running != nil && b.running.Version > param.Version(last) {
		b.running = nil
	}
}

// failAfterCheckpoint is fail for an error that leaves the parameters intact. Only the first error counts.
func (b *checkpointer) failAfterCheckpoint(err error) {
	switch {
	case b.failure != nil:
	case b.atRest():
		b.failure = &deferredFailure{cause: err, since: b.now}
		b.logf("failure", "", "%s has failed: the job ends with a checkpoint, from which it can be resumed", b.phase)
	default:
		b.fail(err)
	}
}

// finishFailure is the only step of a job with a deferredFailure. It tries the checkpoint several times, since the
// memory or the disk space of the failed work may take a moment to be freed. p is the progress of the workflow.
func (b *checkpointer) finishFailure(p progress) {
	// pause is the time between two tries.
	const pause = time.Second
	f := b.failure
	// The ranges rest where the workers have ended. That is p.pause if training was halted at that round to validate
	// the model, and otherwise p.target, the round up to which the workers were to train.
	last := max(cmp.Or(p.pause, p.target), param.Round(b.ranges.newest()))
	b.dropUnreachable(last)
	switch {
	// The checkpoint is complete, is no longer possible, or has exceeded the timeout for writing one.
	// That timeout is writeFactor (20) times limits.Checkpoint (15 s by default), or 5 minutes, and covers all tries.
	case b.covers(last) || !b.atRest() || b.now.Sub(f.since) > writeFactor*b.limits.Checkpoint:
		b.fail(f.cause)
	case b.running != nil || b.ranges.moving != nil: // wait for it to end
	// Tries is 4 by default. lastError says why the last checkpoint has failed, and lastEnded is when it ended.
	case f.tries >= b.limits.Tries:
		b.fail(fmt.Errorf("%w; the last checkpoint has failed too: %s",
			f.cause, cmp.Or(b.lastError, "it was interrupted")))
	case f.tries == 0 || b.now.Sub(b.lastEnded) >= pause:
		f.tries++
		b.beginAt(param.Version(last))
	}
}

// awaitsLastCheckpoint has a long job write a checkpoint before its final evaluation, and reports whether that is in
// progress. This also covers a process that the system kills. It is done only if it adds little to the job's time, and
// not beside the evaluation, which may need the same memory.
func (t *trainingWorkflow) awaitsLastCheckpoint() bool {
	const (
		// leastSeconds is the training time below which repeating it is no great loss.
		leastSeconds = 60
		// mostShare bounds the duration of the checkpoint, as a share of the training time.
		mostShare = 0.02
	)
	b := t.checkpoints
	// last is the round at which training has ended.
	last := t.stopping.target()
	trained := t.secondsIn(Training)
	// Only an earlier checkpoint that succeeded tells how long this one will take.
	cheap := b.newest() != nil && b.lastError == "" && trained >= max(leastSeconds, b.lastDuration.Seconds()/mostShare)
	// validates says that the evaluation is only that of an epoch, after which training goes on. A job with
	// run.time_limit spends none of its time on this checkpoint.
	if !cheap || !b.atRest() || t.validates() || t.hasTimeLimit() || b.covers(last) {
		return false
	}
	if b.running == nil && t.ranges.moving == nil {
		b.beginAt(param.Version(last))
	}
	return true
}
