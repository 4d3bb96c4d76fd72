package ps

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps/optim"
)

// roundCollector collects the contributions to one round and adds them in worker order. A contribution that
// arrives early waits for the workers before it, so the sum has the same bits for any order of arrival. Under
// a full-batch method, contributions are added along the tree of param.WorkerTeam instead, so that trainers can do
// part of the sum.
type roundCollector struct {
	teams       *param.TreeSum[*Push] // adds the contributions under a full-batch method; nil otherwise
	unions      map[param.WorkerTeam]*keyUnion
	contributed []bool  // by worker
	waiting     []*Push // by worker: a contribution that waits for those of lower-numbered workers
	next        int     // the worker whose contribution is added next
	parameters  roundParameters
	tally       LossTally
	undo        bool // the parameters have the previous version
	usesUnions  bool // some of the unions were needed in this round
	replicating bool // lastSum is to be kept
	lastSum     Push // under a full-batch method, the last round's total, for the replica
}

func newRoundCollector(spec Spec) *roundCollector {
	g := &roundCollector{contributed: make([]bool, spec.Workers), waiting: make([]*Push, spec.Workers), parameters: newRoundParameters(spec)}
	if spec.FullBatch() != nil {
		g.teams, g.unions = param.NewTreeSum[*Push](spec.Workers), map[param.WorkerTeam]*keyUnion{}
	}
	if _, ok := spec.Method.(interface{ exact() }); ok {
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

func (g *roundCollector) acceptTeam(p *Push) (complete bool) {
	for i := range p.team().Size {
		g.contributed[int(p.Worker)+i] = true
	}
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

// join returns the sum of the contributions of two teams. One of them may be empty.
func (g *roundCollector) join(left, right *Push) *Push {
	sum, other := left, right
	if len(left.Change) == 0 {
		sum, other = right, left
	}
	state := stateOf(g.parameters)
	if packed, ok := state.(PackedState); ok {
		offsets, change, done := packed.Join(left, right)
		sum.Release()
		sum.Offsets, sum.Change, sum.Done = offsets, change, done
	} else if len(other.Change) > 0 && slices.Equal(left.Offsets, right.Offsets) {
		linalg.AddMixed(sum.Change, other.Change, len(state.Floats(sum)))
	} else if len(other.Change) > 0 { // each team lists only the keys of its own rows
		slots := (len(state.Floats(left)) + len(state.Floats(right))) / (len(left.Offsets) + len(right.Offsets))
		union := g.unionOf(left, right)
		change, done := union.add(left, right, slots)
		sum.Release()
		sum.Offsets, sum.Change, sum.Done = union.both, change, done
	}
	sum.Rows, sum.Loss = left.Rows+right.Rows, left.Loss+right.Loss
	// sum may be the same Push as right, so right.Term is read here, before sum.Term is overwritten.
	sum.Others = slices.Concat(left.Others, []param.Term{right.Term}, right.Others)
	sum.Worker, sum.Term = left.Worker, left.Term
	other.Release()
	return sum
}

// maxKeptUnion is the number of keys up to which a range keeps their union. Larger ones would take much memory.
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
	g.unions[team].used, g.usesUnions = true, true
	return g.unions[team]
}

func (g *roundCollector) add(p *Push) {
	g.parameters.add(p)
	g.tally.add(LossTally{p.Rows, p.Loss})
}

// roundInfo describes the round for the update rule. Workers without rows count in the mean of the steps, so that steps
// times workers equals the rows. An empty round counts as one row, so that its mean gradient is 0.
func (g *roundCollector) roundInfo() optim.RoundInfo {
	return optim.RoundInfo{Rows: max(1, g.tally.Rows), Steps: float64(g.tally.Rows) / float64(len(g.waiting))}
}

func (g *roundCollector) missing() []param.Worker {
	var ws []param.Worker
	for w, done := range g.contributed {
		if !done {
			ws = append(ws, param.Worker(w))
		}
	}
	return ws
}

func (g *roundCollector) reset() {
	clear(g.contributed)
	g.next, g.tally = 0, LossTally{}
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
