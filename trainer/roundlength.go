package trainer

import (
	"cmp"
	"fmt"
	"time"

	"parley/internal/param"
)

// This file decides how many steps the rounds of a stepLoop have, and checks their memory.

// stateCopies counts the copies of a round's state that exist at a time: its own before and after its steps, that in
// the model's process, the next round's with its pull, and the last round's push.
const stateCopies = 6

// bytes returns the memory that the worker needs for rounds like this one, with so many slots for each parameter.
func (r *preparedRound) bytes(slots int) int64 {
	return stateCopies*4*int64(r.columns.keyCount()*slots) + 2*r.Bytes()
}

// admitSteps checks the memory for a round.
func (h *Host) admitSteps(r *preparedRound) error {
	advice := "lower run.batch"
	if steps := r.end - r.first; steps > 1 {
		advice = fmt.Sprintf("set run.steps below %d, or lower run.batch", steps)
	}
	keys := int64(r.columns.keyCount())
	_, err := h.memory.requireRound(r.bytes(h.config.Pulled), keys, "the %d parameters of a round", advice)
	return err
}

// roundLength chooses the number of steps of each round, unless the job has run.steps. Long rounds move fewer
// parameters for each step, since frequent rows recur. But they take memory, and their steps are repeated after a failure.
type roundLength struct {
	host *Host
	// steps is the length of the last round that was planned.
	steps param.Round
	// most is the length that the last computed round suggests, or 0 before the first.
	most param.Round
}

const (
	// roundTime is how long a round should take.
	roundTime = 3 * time.Second
	// mostRoundBytes bounds preparedRound.bytes on a large machine. Beyond that, fewer rows recur than caches lose.
	mostRoundBytes = 4 << 30
)

// next returns the length of the next round. It begins with 1 and doubles, since a round is prepared during the one
// before it, and the model waits if that takes longer.
func (l *roundLength) next() param.Round {
	if given := l.host.config.Plan.Job.Run.Steps; given > 0 {
		return param.Round(given)
	}
	l.steps = max(1, min(2*l.steps, cmp.Or(l.most, 2)))
	return l.steps
}

// note takes the time and the memory of a computed round.
func (l *roundLength) note(r *preparedRound) {
	room := int64(mostRoundBytes)
	if l.host.memory.limit > 0 {
		room = min(room, l.host.memory.room/3) // the share that the batches of other jobs have
	}
	growth := min(roundTime.Seconds()/r.took.Seconds(), float64(room)/float64(r.bytes(l.host.config.Pulled)))
	if r.done.Room > 0 { // half is left for fragmentation, and for other programs
		growth = min(growth, float64(r.done.Room)/2/float64(4*len(r.state)))
	}
	// A round that is k times as long has fewer than k times the rows, so a larger length is a cautious estimate.
	l.most = param.Round(max(1, min(growth*float64(r.done.Steps), mostSteps)))
}

// mostSteps bounds the length of a round of tiny batches.
const mostSteps = 1 << 16
