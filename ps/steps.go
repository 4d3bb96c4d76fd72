package ps

import (
	"parley/internal/param"
	"parley/ps/optim"
)

// This file has the rounds with several steps, which only the rule optim.Replace has. Versions count steps, so such a
// round takes a range from version v to v+Push.Steps, and the versions between never exist. The previous version is
// then v.
//
// If the worker fails when its push has reached only some ranges, its successor must push the same steps to the others,
// or the ranges would never have one version again. It learns their number from a pull without columns, to which each
// range responds with the steps by which it is ahead.

// MaxSteps bounds the steps of a round, so that a float32 has their number exactly.
const MaxSteps = 1 << 24

// replaces reports whether pushes replace the values of the range, and so may have several steps.
func (s Spec) replaces() bool {
	_, ok := s.Method.(optim.Replace)
	return ok
}

// steps returns the number of versions by which the contribution advances its range.
func (p *Push) steps() param.Round { return max(1, p.Steps) }

// checkSteps returns an Invalid error unless a round can have so many steps from first on. It must end with its epoch
// at the latest, since the range records a tally there.
func (s Spec) checkSteps(first, steps param.Round) error {
	if steps == 1 || s.replaces() && steps <= min(MaxSteps, s.PerTally-first%s.PerTally) {
		return nil
	}
	return s.errorf(param.Invalid, "a round cannot have %d steps from step %d on", steps, first)
}

// previousRound returns the round whose version the undo record restores.
func (r *Range) previousRound() param.Round { return param.Round(r.version) - r.round.lastSteps }

// stepsAhead is the response to a pull without columns under optim.Replace.
func (r *Range) stepsAhead(p *Pull) []float32 {
	values := p.allocate(1)
	values[0] = float32(param.Round(r.version) - p.Round)
	return values
}
