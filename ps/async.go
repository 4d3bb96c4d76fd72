package ps

import (
	"slices"

	"parley/internal/param"
	"parley/ps/optim"
)

// This file is how a Range accepts contributions in the stale synchronous (SSP) and asynchronous (ASP) modes.
// Range.Push calls applyAsync. W is the number of workers, and a window is a run of W contributions from any of them,
// which stands in for a round.
//
// An update rule is local if workers take steps on their own copy of the parameters and push the change. Otherwise it
// is a gradient rule: they push the sum of their rows' gradients, which the rule divides by RoundInfo.Rows.
// Range.applied counts the contributions applied so far, so applied/W is the number of the current window.

// asyncClocks tracks the workers' progress in SSP and ASP, where each contribution is applied on arrival and
// exactly once. A worker's clock counts its contributions, and the range's version is the smallest clock. A
// contribution to a round before the clock is a duplicate and is ignored. One to a later round is rejected,
// and so is, in SSP, one that exceeds the staleness bound.
//
// A worker that moves restarts at its smallest clock over all ranges. It may recompute rounds, with different
// bits than before, for the ranges that lack them. The other ranges ignore these.
type asyncClocks struct {
	clocks     []param.Round    // by worker, its next round
	behind     int              // the number of workers whose clock is the smallest
	parameters *asyncParameters // the store that contributions are applied to
	windowRows int64            // the rows of the contributions applied in the current window
}

func newAsyncClocks(spec Spec) *asyncClocks {
	return &asyncClocks{
		clocks:     make([]param.Round, spec.Workers),
		behind:     spec.Workers,
		parameters: newAsyncParameters(spec),
	}
}

// slowest returns the workers at the least clock.
func (a *asyncClocks) slowest() (ws []param.Worker) {
	least := slices.Min(a.clocks)
	for w, c := range a.clocks {
		if c == least {
			ws = append(ws, param.Worker(w))
		}
	}
	return ws
}

// tick advances a worker's clock, and reports whether the smallest clock, least, advances as a result.
func (a *asyncClocks) tick(w param.Worker, least param.Round) bool {
	a.clocks[w]++
	if a.clocks[w] > least+1 { // it was not among the slowest
		return false
	}
	a.behind--
	if a.behind > 0 {
		return false
	}
	a.behind = len(a.slowest())
	return true
}

// applyAsync applies a contribution by itself, and reports whether the range's version has advanced.
//
// Without staleness, W contributions should move the weights as one bsp round does. There a weight gets the mean change
// of the m workers that touched it, so here it gets 1/m of each change, under a local rule. m is not known yet when the
// first change arrives, so asyncParameters estimates it: it counts the contributions that touched the weight in the
// previous window and so far in this one, and takes the larger count. A gradient rule is given W times the rows, so
// that its mean gradient is the worker's share of the round's. Scale-invariant rules such as adam still take W full
// steps a round. The penalty is applied once per window of W contributions, for all their rows.
func (r *Range) applyAsync(p *Push) (advanced bool) {
	a := r.async
	workers := int64(r.spec.Workers)
	a.windowRows += p.Rows
	// Number counts the updates before this one, as for adam's bias correction. Turn is the position in the run, in
	// rounds, on which a local rule's rate decays. Steps is the mean rows of a worker in the window so far, which
	// scales a local rule's penalty.
	round := optim.RoundInfo{
		Number: r.applied,
		Turn:   r.applied / workers,
		Rows:   max(1, p.Rows),
		Steps:  float64(a.windowRows) / float64(workers),
	}
	if !r.spec.rule().Local() {
		round.Rows *= workers
	}
	// The last contribution of a window brings the penalty.
	last := (r.applied+1)%workers == 0
	a.parameters.apply(p, round, uint32(r.applied/workers), last)
	p.Release()
	if last {
		a.windowRows = 0
	}
	r.applied++
	r.total.add(LossTally{p.Rows, p.Loss})
	advanced = a.tick(p.Worker, param.Round(r.version))
	if advanced {
		r.advance(1)
	}
	return advanced
}

// save copies the clocks and the window to a snapshot.
func (a *asyncClocks) save(s *Snapshot) {
	s.Clocks = append(s.Clocks[:0], a.clocks...)
	s.Window = a.windowRows
}

// load is the inverse of save.
func (a *asyncClocks) load(s *Snapshot) {
	copy(a.clocks, s.Clocks)
	a.windowRows = s.Window
	a.behind = len(a.slowest())
}
