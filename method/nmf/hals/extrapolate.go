package hals

import "parley/internal/storage/record"

// extrapolation moves H further in the direction of its last change (Ang and Gillis, "Accelerating nonnegative matrix
// factorization algorithms using extrapolation", 2019). Alternating least squares creeps for dozens of passes while two
// topics divide their documents anew, and such passes all go in about the same direction.
//
// Its zero value, with room in solved, has no direction yet. All ranges have the same counters.
type extrapolation struct {
	// solved is the range's part of H as the last pass has solved for it, before it was moved on.
	solved []float32
	// stride is how many plain steps the last step amounts to, if they all have one direction. It is 1 after a plain step,
	// and 0 if solved is not comparable with the next solution.
	stride float64
	// slow counts the extrapolated steps in a row whose gain was negligible for their stride.
	slow int
}

const (
	// momentum is the share of the last change that is added again. A constant one has needed no more passes on text than
	// one that grows.
	momentum = 0.85
	// Training ends after so many slow steps. A single one may have overshot a minimum.
	lastSlowStep = 2
)

func (e *extrapolation) fields() record.Fields { return record.Fields{&e.stride, &e.slow, e.solved} }

// isAhead reports whether the current H was moved beyond a solution.
func (e *extrapolation) isAhead() bool { return e.stride > 1 }

// judge counts the extrapolated step that has lowered the objective by fall, and reports whether training has converged.
// negligible is the fall that would end it after a plain step.
func (e *extrapolation) judge(fall, negligible float64) (converged bool) {
	if fall < 0 || fall > e.stride*negligible {
		e.slow = 0
		return false
	}
	e.slow++
	return e.slow >= lastSlowStep
}

// next returns the momentum of the coming step. With restart, that is a plain one, from which a new direction begins.
func (e *extrapolation) next(restart bool) float32 {
	if restart || e.stride == 0 {
		e.stride = 1
		return 0
	}
	e.stride = 1 + float64(momentum*e.stride)
	return momentum
}

// move remembers a solution for the parameters from first on, and moves it on by a share of its change. No element
// loses more than half, since a topic that had become 0 could never return.
func (e *extrapolation) move(h []float32, first int, share float32) {
	solved := e.solved[first:][:len(h)]
	for i, x := range h {
		ahead := x + float32(share*(x-solved[i]))
		if half := x / 2; ahead < half {
			ahead = half
		}
		h[i], solved[i] = ahead, x
	}
}
