package ps

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps/optim"
)

// This file sums the contributions to a synchronous round. Under an update rule, which is a mini-batch optimizer, the
// store of the parameters does the additions, and this file only orders them.
//
// Under a full-batch method they are done here. A contribution then lists some parameters (keys) in Offsets. Its
// Change has equally many float32s for each of them, which State.Floats returns, followed by float64 scalars such as
// the loss. A PackedState has a layout of its own, and so adds two contributions itself.

// roundCollector collects the contributions to one synchronous round of a Range, which passes each to accept once it
// has checked it. It adds them in worker order. A contribution that arrives early waits for the workers before it, so
// the sum has the same bits for any order of arrival.
//
// Under a full-batch method, contributions are added along a fixed binary tree over the workers instead, so that
// trainers can do part of the sum. The workers below a node of that tree are a team (param.WorkerTeam).
type roundCollector struct {
	parameters  roundParameters // gets the contributions in order, or their total, and makes the next version
	contributed []bool          // by worker, whether its contribution to the round has been accepted
	tally       LossTally       // the rows and loss of the contributions that parameters has got
	steps       param.Round     // the number of steps of these contributions
	hasPrevious bool            // the previous version can be read; false at version 0 and after a restore
	lastSteps   param.Round     // the number of steps from the previous version to the current one

	// These are used under an update rule.
	waiting []*Push // by worker, a contribution that waits for those of lower-numbered workers, or nil
	next    int     // the worker whose contribution is added next

	// These are used under a full-batch method.
	teams       *param.TreeSum[*Push]          // adds the contributions along the tree; nil under an update rule
	unions      map[param.WorkerTeam]*keyUnion // for a team, the cached union of the key lists of its two halves
	usesUnions  bool                           // some of the unions were needed in this round
	replicating bool                           // the range has a replica, so lastSum is to be kept
	lastSum     Push                           // a copy of the round's total, until the range records it for the replica
}

func newRoundCollector(spec Spec) *roundCollector {
	g := &roundCollector{
		contributed: make([]bool, spec.Workers),
		waiting:     make([]*Push, spec.Workers),
		parameters:  newRoundParameters(spec),
	}
	if spec.FullBatch() != nil {
		g.teams = param.NewTreeSum[*Push](spec.Workers)
		g.unions = map[param.WorkerTeam]*keyUnion{}
	}
	// Only an ExactMethod, a full-batch method whose sums do not depend on their order, has this marker.
	if _, ok := spec.Method.(interface{ exact() }); ok { // its sums are exact, so any neighbouring teams may join
		g.teams = param.NewExactSum[*Push](spec.Workers)
	}
	return g
}

// accept adds a contribution, or holds it until its turn. It reports whether the round is complete.
func (g *roundCollector) accept(p *Push) (complete bool) {
	if g.teams != nil {
		return g.acceptTeam(p)
	}
	g.contributed[p.Worker] = true
	g.waiting[p.Worker] = p
	for g.next < len(g.waiting) && g.waiting[g.next] != nil {
		g.add(g.waiting[g.next])
		g.waiting[g.next] = nil
		g.next++
	}
	return g.next == len(g.waiting)
}

// acceptTeam is accept under a full-batch method.
func (g *roundCollector) acceptTeam(p *Push) (complete bool) {
	for i := range p.team().Size {
		g.contributed[int(p.Worker)+i] = true
	}
	// p may be the sum of a whole team, of which p.Worker is the first. Add keeps it until its sibling has arrived,
	// joins the two, and so on upwards. It returns the total once all workers are in.
	p, complete = g.teams.Add(p.team(), p, g.join)
	if complete {
		g.addTotal(p)
	}
	return complete
}

// addTotal takes the sum of all contributions to a round of a full-batch method.
func (g *roundCollector) addTotal(p *Push) {
	if g.replicating {
		g.lastSum = p.clone()
	}
	g.add(p)
}

// join returns the sum of the contributions of two sibling teams. One of them may be empty. It reuses one of the two
// for the result, and releases the other.
func (g *roundCollector) join(left, right *Push) *Push {
	sum, other := left, right
	if len(left.Change) == 0 {
		sum, other = right, left
	}
	// state is the method's own state in this range. Release frees the buffers of a Push by calling its Done, so a sum
	// that gets new buffers takes their Done too.
	state := stateOf(g.parameters)
	if packed, ok := state.(PackedState); ok {
		offsets, change, done := packed.Join(left, right)
		sum.Release()
		sum.Offsets = offsets
		sum.Change = change
		sum.Done = done
	} else if len(other.Change) > 0 && slices.Equal(left.Offsets, right.Offsets) {
		// Both have the same keys. AddMixed adds so many float32s, and the rest as float64s.
		linalg.AddMixed(sum.Change, other.Change, len(state.Floats(sum)))
	} else if len(other.Change) > 0 { // each team lists only the keys of its own rows
		// This is the number of float32s for each key. It is derived from both lists, since one may be empty.
		slots := (len(state.Floats(left)) + len(state.Floats(right))) / (len(left.Offsets) + len(right.Offsets))
		union := g.unionOf(left, right)
		change, done := union.add(left, right, slots)
		sum.Release()
		sum.Offsets = union.keys
		sum.Change = change
		sum.Done = done
	}
	sum.Rows = left.Rows + right.Rows
	sum.Loss = left.Loss + right.Loss
	// Term and Others together have the fencing terms of all workers of a team, in order. sum may be the same Push as
	// right, so right.Term is read here, before sum.Term is overwritten.
	sum.Others = slices.Concat(left.Others, []param.Term{right.Term}, right.Others)
	sum.Worker, sum.Term = left.Worker, left.Term
	other.Release()
	return sum
}

// maxKeptUnion is the number of keys in two lists up to which their union is cached. A cached union saves a merge in
// every pass, but takes 8 bytes for each key besides the sum, so 4 MiB at this limit.
const maxKeptUnion = 1 << 19

// unionOf returns the keyUnion for the contributions of two sibling teams.
func (g *roundCollector) unionOf(left, right *Push) *keyUnion {
	team := left.team().Join(right.team())
	if len(left.Offsets)+len(right.Offsets) > maxKeptUnion {
		return new(keyUnion)
	}
	if g.unions[team] == nil {
		g.unions[team] = new(keyUnion)
	}
	g.unions[team].used = true
	g.usesUnions = true
	return g.unions[team]
}

// add passes a contribution on to the parameters, and counts its rows and loss.
func (g *roundCollector) add(p *Push) {
	g.steps = p.Steps
	g.parameters.add(p)
	g.tally.add(LossTally{p.Rows, p.Loss})
}

// roundInfo describes the round for the update rule. Steps is the mean number of rows of a worker, which takes one
// local step for each. Workers without rows count in that mean, so that steps times workers equals the rows. An empty
// round counts as one row, so that its mean gradient is 0.
func (g *roundCollector) roundInfo() optim.RoundInfo {
	return optim.RoundInfo{Rows: max(1, g.tally.Rows), Steps: float64(g.tally.Rows) / float64(len(g.waiting))}
}

// missing returns the workers that have not contributed to the round.
func (g *roundCollector) missing() []param.Worker {
	var ws []param.Worker
	for w, done := range g.contributed {
		if !done {
			ws = append(ws, param.Worker(w))
		}
	}
	return ws
}

// reset prepares for the next round.
func (g *roundCollector) reset() {
	clear(g.contributed)
	g.next = 0
	g.tally = LossTally{}
	g.steps = 0
	if g.usesUnions { // teams change when workers move, so the unions that this pass has not needed are out of date
		for team, u := range g.unions {
			if !u.used {
				delete(g.unions, team)
			}
			u.used = false
		}
		g.usesUnions = false
	}
}
