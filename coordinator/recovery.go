package coordinator

import (
	"time"

	"parley/internal/param"
)

// recoveryStats counts a job's failures and repeated rounds, and measures how long training stalls after a
// failure.
type recoveryStats struct {
	repeated    param.Version // rounds that were done again, since the ranges went back
	from        param.Version // where they went back from, 0 when that has been counted
	restarts    int           // losses of nodes with work, and of workers that made no progress
	lost        time.Time     // when the rounds may have stopped for a loss; zero while they go on
	until       param.Version // the rounds go on again when this version exists
	outOfMemory int           // nodes that were lost while they worked on the job and had no memory left
	outlived    param.Version // of the newest checkpoint when the whole cluster was restarted last
	again       int           // how often the whole cluster was restarted since there was a newer checkpoint
	refusals    int           // how often servers have rejected fences since the rounds went on last

	rollbacks, takeovers RetryCounter
	steps                map[string]RetryCounter // of nodes, by name
}

// lose notes that the rounds may stand still from now on.
func (r *recoveryStats) lose(now time.Time) {
	if r.lost.IsZero() {
		r.lost = now
	}
}

// back notes that the ranges are at a version again, and the rounds after it are done once more.
func (r *recoveryStats) back(v param.Version) {
	r.repeated, r.from = r.repeated+max(r.from, v)-v, 0
}

// needs notes a version that cannot exist before what was lost has been replaced.
func (r *recoveryStats) needs(v param.Version) { r.until = max(r.until, v) }

// ends reports whether the rounds go on again after a loss, and how long they stood
// still. last is the version that no round goes beyond.
func (r *recoveryStats) ends(now time.Time, version, last param.Version) (took time.Duration, ended bool) {
	if r.lost.IsZero() || version < min(r.until, last) {
		return 0, false
	}
	took = now.Sub(r.lost)
	r.lost, r.until, r.refusals = time.Time{}, 0, 0
	return took, true
}

// forgive forgets the failures of a stream job that has learned from all rows. It makes no progress, but failures
// are not the reason.
func (r *recoveryStats) forgive() {
	r.again, r.outOfMemory, r.rollbacks, r.takeovers, r.steps = 0, 0, RetryCounter{}, RetryCounter{}, nil
}
