package ps

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
)

// A replica is a second Range that applies the update behind each version of its primary, and so has the
// same bits. In BSP an update is the sum of all workers' contributions to a round, as one Push. In SSP and
// ASP it is a single contribution, and updates arrive in the order in which they were applied.

// SetReplicating starts or stops recording the update that produces each version. DrainUpdates returns the
// records.
func (r *Range) SetReplicating(on bool) {
	r.replicating = on
	r.updates = nil
	if r.round != nil {
		r.round.replicating = on
	}
}

// DrainUpdates returns the updates since the last call, in order, for ApplyReplicated. The caller owns their
// memory.
func (r *Range) DrainUpdates() []Push {
	shipped := r.updates
	r.updates = nil
	return shipped
}

// logUpdate records a contribution for the replica, before it is applied.
func (r *Range) logUpdate(p *Push) {
	if r.replicating {
		r.updates = append(r.updates, p.clone())
	}
}

// clone returns a deep copy without Done.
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
	p := Push{Term: r.terms[0], Others: slices.Clone(r.terms[1:]), Round: param.Round(r.version), Rows: r.round.tally.Rows, Loss: r.round.tally.Loss}
	sum := r.applySum()
	p.Offsets, p.Change = sum.Offsets, sum.Values
	for _, n := range sum.Counts {
		p.Change = append(p.Change, float32(n))
	}
	return p
}

// applySum makes the next version, and returns the sum that has made it.
func (r *Range) applySum() PartialSum {
	if t, ok := r.parameters.(*sparseParameters); ok {
		return t.sumDuring(r.apply)
	}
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
	if !p.team().Valid(r.spec.Workers) {
		p.Release()
		return r.spec.errorf(param.Invalid, "invalid team of %d workers starting at worker %d", p.team().Size, p.Worker)
	}
	if p.Round < r.next(p.Worker) {
		p.Release()
		return nil
	}
	p.Term = max(p.Term, r.terms[p.Worker]) // the primary has accepted it, so it must not be fenced here
	for i, term := range p.Others {
		p.Others[i] = max(term, r.terms[int(p.Worker)+1+i])
	}
	if r.async != nil || r.round.teams != nil {
		_, err := r.Push(*p)
		return err
	}
	defer p.Release()
	m := len(p.Offsets)
	pushed := m * r.spec.Width * r.spec.rule().Pushed()
	dense, toAll := r.parameters.(*denseParameters)
	toAll = toAll && m == 0 && len(p.Change) > 0
	if toAll {
		m, pushed = 1, len(dense.change)
	}
	if p.Round != param.Round(r.version) || 1+len(p.Others) != r.spec.Workers || len(p.Change) != pushed+m || p.Rows < 0 {
		return r.spec.errorf(param.Invalid, "invalid replicated update: %d values for %d columns from %d workers, for version %d at version %d",
			len(p.Change), m, 1+len(p.Others), p.Round+1, r.version)
	}
	if err := r.checkOffsets(0, p.Offsets); err != nil {
		return err
	}
	if !linalg.FiniteScalar(p.Loss) || !linalg.Finite(p.Change) {
		return r.spec.errorf(param.Diverged, "NaN or Inf in the replicated update for version %d", p.Round+1)
	}
	if toAll {
		dense.resumeToAll(p.Change)
	} else {
		counts := make([]uint32, m)
		for i, n := range p.Change[pushed:] {
			counts[i] = uint32(n)
		}
		r.round.parameters.resume(&PartialSum{Offsets: p.Offsets, Counts: counts, Values: p.Change[:pushed]}, nil)
	}
	r.terms[0] = p.Term
	copy(r.terms[1:], p.Others)
	r.round.tally = LossTally{p.Rows, p.Loss}
	r.apply()
	return nil
}
