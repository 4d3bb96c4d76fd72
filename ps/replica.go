package ps

import (
	"cmp"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
)

// This file keeps a replica up to date. A replica is a second Range, on another server, that applies the update behind
// each version of its primary, and so has the same bits. Package psserver takes the updates from the primary with
// DrainUpdates, and passes them to the replica's ApplyReplicated.
//
// In synchronous rounds (BSP) an update is the sum of all workers' contributions to a round, as one Push. In the
// asynchronous modes (SSP and ASP), where r.async is set, it is a single contribution, and updates arrive in the order
// in which they were applied.
//
// A Push lists columns, each of Width parameters, and has Pushed() floats for each parameter. One that sums several
// workers has the first one's term in Term, and the others' in Others. An update rule, such as SGD, is also told how
// many workers touched each column, for example to skip those that none did. So its updates carry these counts. A
// full-batch method, for which r.round.teams is set, needs none.

// updateLog records the updates of a primary range until its driver sends them to the replica.
type updateLog struct {
	enabled bool   // the range has a replica; otherwise nothing is recorded
	pending []Push // the updates since the last drain, in the order in which they were applied
}

// recordCopy records a copy of a contribution, before applying it releases its memory.
func (l *updateLog) recordCopy(p *Push) {
	if l.enabled {
		l.record(p.clone())
	}
}

// record records an update, and takes ownership of its memory.
func (l *updateLog) record(update Push) { l.pending = append(l.pending, update) }

// drain removes and returns the recorded updates.
func (l *updateLog) drain() []Push {
	updates := l.pending
	l.pending = nil
	return updates
}

// SetReplicating starts or stops recording the update that produces each version, and discards earlier records.
// DrainUpdates returns the records.
func (r *Range) SetReplicating(on bool) {
	r.updates = updateLog{enabled: on}
	if r.round != nil {
		r.round.replicating = on
	}
}

// DrainUpdates returns the updates since the last call, in order, for ApplyReplicated. The caller owns their
// memory.
func (r *Range) DrainUpdates() []Push { return r.updates.drain() }

// clone returns a deep copy without Done. Done tells the owner of a push that its memory is free again, and Release
// calls it.
func (p *Push) clone() Push {
	c := *p
	c.Others = slices.Clone(p.Others)
	c.Offsets = slices.Clone(p.Offsets)
	c.Change = slices.Clone(p.Change)
	c.Done = nil
	return c
}

// applyAsUpdate computes the next version, and returns the update for the replica: a copy of the summed contributions,
// with the number of contributions to each column appended to Change. If every contribution had all columns, the update
// has no offsets and a single count.
func (r *Range) applyAsUpdate() Push {
	p := Push{
		Term:   r.workers.terms[0],
		Others: slices.Clone(r.workers.terms[1:]),
		Round:  param.Round(r.version),
		Steps:  r.round.steps,
		Rows:   r.round.tally.Rows,
		Loss:   r.round.tally.Loss,
	}
	sum := r.applySum()
	p.Offsets = sum.Offsets
	p.Change = sum.Values
	for _, n := range sum.Counts {
		p.Change = append(p.Change, float32(n))
	}
	return p
}

// applySum makes the next version, and returns a copy of the sum that has made it. A dense or sparse store has a faster
// way to that copy than roundParameters.sum.
func (r *Range) applySum() PartialSum {
	if t, ok := r.parameters.(*sparseParameters); ok {
		return t.sumDuring(r.apply)
	}
	// apply consumes the sum, so it runs after the copy is made. sumToAll returns the values with the single count
	// already appended, or nil unless every contribution had all columns.
	defer r.apply()
	if t, ok := r.parameters.(*denseParameters); ok {
		if all := t.sumToAll(); all != nil {
			return PartialSum{Values: all}
		}
	}
	return r.round.parameters.sum()
}

// ApplyReplicated applies an update from the primary's DrainUpdates to a replica. Duplicates are ignored. The
// errors are those of Push.
func (r *Range) ApplyReplicated(p *Push) error {
	// A team is the consecutive workers whose contributions a push sums.
	if !p.team().Valid(r.spec.Workers) {
		p.Release()
		return r.spec.errorf(param.Invalid, "invalid team of %d workers starting at worker %d", p.team().Size, p.Worker)
	}
	// An update is a duplicate if it is for a round before the first that the replica lacks of its worker.
	if p.Round < r.next(p.Worker) {
		p.Release()
		return nil
	}
	p.Term = max(p.Term, r.workers.terms[p.Worker]) // the primary has accepted it, so it must not be fenced here
	for i, term := range p.Others {
		p.Others[i] = max(term, r.workers.terms[int(p.Worker)+1+i])
	}
	// In SSP and ASP, and under a full-batch method, an update is an ordinary contribution.
	if r.async != nil || r.round.teams != nil {
		_, err := r.Push(*p)
		return err
	}
	defer p.Release()
	// Otherwise it comes from applyAsUpdate. Change has the pushed sums and then m counts: one for each column, or a
	// single one if all contributions were to all columns (toAll).
	m := len(p.Offsets)
	pushed := m * r.spec.Width * r.spec.rule().Pushed()
	dense, toAll := r.parameters.(*denseParameters)
	toAll = toAll && m == 0 && len(p.Change) > 0
	if toAll {
		m = 1
		// dense.change is the store's buffer for the sum of a round, with the pushed floats of all parameters.
		pushed = len(dense.change)
	}
	if p.Round != param.Round(r.version) || 1+len(p.Others) != r.spec.Workers || len(p.Change) != pushed+m || p.Rows < 0 {
		return r.spec.errorf(param.Invalid,
			"invalid replicated update: %d values for %d columns from %d workers, for version %d at version %d",
			len(p.Change), m, 1+len(p.Others), p.Round+1, r.version)
	}
	if err := cmp.Or(r.spec.checkOffsets(0, p.Offsets), r.spec.checkSteps(p.Round, p.steps())); err != nil {
		return err
	}
	if !linalg.FiniteScalar(p.Loss) || !linalg.Finite(p.Change) {
		return r.spec.errorf(param.Diverged, "NaN or Inf in the replicated update for version %d", p.Round+1)
	}
	// Both put a finished sum into the store, in the way that a range that has moved gets its half-finished round back.
	if toAll {
		dense.resumeToAll(p.Change)
	} else {
		counts := make([]uint32, m)
		for i, n := range p.Change[pushed:] {
			counts[i] = uint32(n)
		}
		r.round.parameters.resume(&PartialSum{Offsets: p.Offsets, Counts: counts, Values: p.Change[:pushed]}, nil)
	}
	// The store now has the sum, as if all workers had pushed to this range, so the round can be completed as usual.
	r.workers.terms[0] = p.Term
	copy(r.workers.terms[1:], p.Others)
	r.round.tally = LossTally{p.Rows, p.Loss}
	r.round.steps = p.Steps
	r.apply()
	return nil
}
