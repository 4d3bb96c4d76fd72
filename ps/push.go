package ps

import (
	"cmp"

	"parley/internal/linalg"
	"parley/internal/param"
)

// This file is the path of a contribution through a Range: Push, which the driver calls, fences it, ignores a
// duplicate, checks it and accepts it. In synchronous rounds (BSP) the roundCollector sums the contributions, and the
// last one of a round makes the next version. A team is a run of workers whose trainer has summed their contributions
// to a full-batch method, and pushes them as one.
//
// In BSP r.round is set, and r.round.teams too under a full-batch method. In the stale synchronous (SSP) and
// asynchronous (ASP) modes, r.async is set instead, and the version is the round of the slowest worker. r.next(w) is
// the first round to which the range has no contribution of worker w. A relay round of a full-batch method follows a
// pass, and only worker 0 contributes to it. A tally is a number of rows with the sum of their losses.

// Push takes a contribution. A second contribution of the same worker and round is acknowledged and changes nothing,
// whatever its content: the first may have been applied, and a worker recomputes the same bits. When the contribution
// completes the round, the version advances, and answers has the responses to the pulls that were held for it. answers
// also has the rejections of pulls that a newer term has fenced.
//
// In SSP and ASP a contribution is applied at once, and each worker must contribute to its rounds in order.
//
// A rejected contribution leaves the parameters and the sum as they were. The error is:
//
//   - Stale for an older term, or a team of which only some have contributed;
//   - Invalid for a malformed contribution, or one for a round whose version the worker cannot have read;
//   - Diverged for NaN or Inf.
func (r *Range) Push(p Push) (answers []PullResponse, err error) {
	answers, err = r.admitTeam(&p)
	duplicate := false
	if err == nil {
		duplicate, err = r.isDuplicate(&p)
	}
	if err == nil && !duplicate {
		err = r.check(&p)
	}
	if err != nil || duplicate {
		p.Release()
		return answers, err
	}
	advanced := r.accept(&p)
	if advanced {
		answers = append(answers, r.releasePulls()...)
	}
	return answers, nil
}

// accept takes a contribution that has passed all checks, and reports whether there is a new version. If the range has
// a replica, it also records the update that has made the version.
func (r *Range) accept(p *Push) (advanced bool) {
	if r.async != nil {
		// r.updates is the log of updates for the replica, and is enabled only if there is one. Applying a contribution
		// releases its memory, so the log takes a copy first.
		r.updates.recordCopy(p)
		return r.applyAsync(p)
	}
	// round.accept adds a contribution, or holds it until those of the workers before it have come. It reports whether
	// the round is complete.
	if r.spec.isRelay(p.Round) {
		r.round.addTotal(p) // worker 0's contribution is the only one
	} else if !r.round.accept(p) {
		return false
	}
	switch {
	case !r.updates.enabled:
		r.apply()
	case r.round.teams != nil: // a full-batch method, whose update is the total of the contributions
		r.updates.record(r.round.lastSum)
		r.round.lastSum = Push{}
		r.apply()
	default:
		// applyAsUpdate applies the round, and returns a copy of its sum for the replica.
		r.updates.record(r.applyAsUpdate())
	}
	return true
}

// isTeam reports whether the workers of a contribution form a team that the sum over the workers can take. Rounding
// must not depend on who sums what, so a team is a subtree of a fixed binary tree over the workers. If the method's
// sums are exact in any order, Takes accepts any run of workers.
func (r *Range) isTeam(p *Push) bool {
	if r.round != nil && r.round.teams != nil {
		return r.round.teams.Takes(p.team())
	}
	return p.team().Valid(r.spec.Workers)
}

// admitTeam checks the term of each worker of a contribution (workerTable.admit). It returns the rejections of the held
// pulls that newer terms have fenced. p.Others has the terms of the workers after p.Worker, and is empty unless it is a
// team. A newer term acts as a fence, since the push may have overtaken the coordinator's order to fence.
func (r *Range) admitTeam(p *Push) (refused []PullResponse, err error) {
	if len(p.Others) > 0 && (r.round == nil || r.round.teams == nil || !r.isTeam(p)) {
		return nil, r.spec.errorf(param.Invalid, "%d workers starting at worker %d cannot contribute as a team",
			p.team().Size, p.Worker)
	}
	refused, err = r.workers.admit(p.Worker, p.Term)
	for i, term := range p.Others {
		if err != nil {
			break
		}
		var more []PullResponse
		more, err = r.workers.admit(p.Worker+1+param.Worker(i), term)
		refused = append(refused, more...)
	}
	return refused, err
}

// isDuplicate reports whether the contribution was accepted before. If only part of a team's was, that part
// cannot be separated from the sum: the error is then Stale, and each member may contribute alone.
func (r *Range) isDuplicate(p *Push) (bool, error) {
	team := p.team()
	known := 0
	for i := range team.Size {
		if p.Round < r.next(p.Worker+param.Worker(i)) {
			known++
		}
	}
	if known > 0 && known < team.Size {
		return false, r.spec.errorf(param.Stale,
			"%d of %d workers starting at worker %d have already contributed to round %d",
			known, team.Size, p.Worker, p.Round)
	}
	return known > 0, nil
}

// check returns an error if a contribution is for the wrong round, is malformed, or has NaN or Inf.
func (r *Range) check(p *Push) error {
	if err := cmp.Or(r.checkRound(p), r.spec.checkSteps(p.Round, p.steps())); err != nil {
		return err
	}
	values := p.Change
	// Only a full-batch method has such a state, which knows the layout of its own contributions.
	if state := stateOf(r.parameters); state != nil {
		if !state.Accepts(p) || p.Rows < 0 {
			return r.spec.errorf(param.Invalid,
				"worker %d: %d values for %d parameters are not a valid contribution to round %d",
				p.Worker, len(p.Change), len(p.Offsets), p.Round)
		}
		// Only the leading float32s are checked for NaN. The rest are the halves of float64s, with arbitrary bits.
		values = state.Floats(p)
	} else if err := r.spec.checkValues(p); err != nil {
		return err
	}
	// Checked says that the same list of offsets has been validated with an earlier request.
	if !p.Checked {
		if err := r.spec.checkOffsets(p.Worker, p.Offsets); err != nil {
			return err
		}
	}
	if !linalg.FiniteScalar(p.Loss) || !r.finite(p, values) {
		return r.spec.errorf(param.Diverged, "worker %d: NaN or Inf in the contribution to round %d", p.Worker, p.Round)
	}
	return nil
}

// finite reports whether a contribution has no NaN or Inf. It must be the last check: if the contribution is the next
// one in worker order, a dense store may begin the round's sum with it, to save a pass over memory.
func (r *Range) finite(p *Push, values []float32) bool {
	if t, ok := r.parameters.(*denseParameters); ok && r.round.next == int(p.Worker) {
		return t.finite(p)
	}
	return linalg.Finite(values)
}

// checkRound rejects a contribution to a round whose version the worker cannot have pulled.
func (r *Range) checkRound(p *Push) error {
	ahead := p.Round - param.Round(r.version) // earlier rounds were handled as duplicates
	switch {
	case r.async == nil && ahead > 0:
		return r.spec.errorf(param.Invalid, "worker %d contributes to round %d at version %d", p.Worker, p.Round,
			r.version)
	case r.spec.isRelay(p.Round) && (p.Worker > 0 || len(p.Others) > 0):
		return r.spec.errorf(param.Invalid, "only worker 0 may contribute to round %d, which relays sums", p.Round)
	case r.async != nil && p.Round > r.next(p.Worker):
		return r.spec.errorf(param.Invalid, "worker %d contributes to round %d before round %d", p.Worker, p.Round,
			r.next(p.Worker))
	case r.spec.Mode == SSP && ahead > r.spec.Staleness:
		return r.spec.errorf(param.Invalid, "worker %d contributes to round %d at version %d, more than %d rounds ahead",
			p.Worker, p.Round, r.version, r.spec.Staleness)
	}
	return nil
}

// apply completes a synchronous round: it computes the next version from the sum of the contributions, keeps the
// current one readable as the previous version, and resets the collector.
func (r *Range) apply() {
	round := r.round.roundInfo()
	// The update rule gets the number of earlier updates (Number), the position in the run (Turn), and the rows so far
	// (Seen). The first two differ only in SSP and ASP, where each contribution is an update.
	round.Number = r.applied
	round.Turn = r.applied
	round.Seen = r.total.Rows + r.round.tally.Rows
	// A full-batch method's progress before and after the round tells whether its step was accepted, for display.
	before := r.progress.current(r.solver(), r.round.tally.Rows)
	// penalized is the number of leading keys of the range that are regularized.
	r.round.parameters.apply(round, r.spec.penalized())
	r.round.hasPrevious = true
	r.round.lastSteps = max(1, r.round.steps)
	r.applied += int64(r.round.lastSteps)
	r.total.add(r.round.tally)
	r.advance(r.round.lastSteps)
	if r.spec.endsEpoch(r.version) {
		r.progress.recordEpoch(r.solver(), len(r.tallies), r.round.tally.Rows, before)
	}
	r.round.reset()
}

func (t *LossTally) add(x LossTally) {
	t.Rows += x.Rows
	t.Loss += x.Loss
}

// advance raises the version by a number of steps, and records the tally at the end of an epoch.
func (r *Range) advance(steps param.Round) {
	r.version += param.Version(steps)
	if r.spec.endsEpoch(r.version) {
		// r.total is cumulative, so the tally of one epoch is the difference of two entries.
		r.tallies = append(r.tallies, r.total)
	}
}
