package ps

import (
	"math"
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

// Push takes a contribution. A second contribution of the same worker and round
// is acknowledged and changes nothing, whatever its content: the first may have
// been applied, and a worker recomputes the same bits. When the contribution
// completes the round, the version advances and the pulls held for it are
// answered; answers also holds rejections of pulls that a newer term fenced.
//
// In ssp and asp a contribution is applied at once; workers contribute to one
// round after the other.
//
// Errors: Stale for an older term, or a team of which some have contributed; Invalid for a malformed contribution or one
// for a round whose version the worker cannot have read; Diverged for NaN or
// Inf. A rejected contribution leaves the range as it was.
func (r *Range) Push(p Push) (answers []PullResponse, err error) {
	answers, err = r.admitTeam(&p)
	known := false
	if err == nil {
		known, err = r.isDuplicate(&p)
	}
	if err == nil && !known {
		err = r.check(&p)
	}
	if err != nil || known {
		p.Release()
		return answers, err
	}
	advanced := r.accept(&p)
	if advanced {
		answers = append(answers, r.releasePulls()...)
	}
	return answers, nil
}

// accept accepts a contribution and reports whether there is a new version.
func (r *Range) accept(p *Push) (advanced bool) {
	if r.async != nil {
		r.logUpdate(p)
		return r.applyAsync(p)
	}
	if r.spec.isRelay(p.Round) {
		r.round.addTotal(p)
	} else if !r.round.accept(p) {
		return false
	}
	switch {
	case !r.replicating:
		r.apply()
	case r.round.teams != nil:
		r.updates = append(r.updates, r.round.lastSum)
		r.round.lastSum = Push{}
		r.apply()
	default:
		r.updates = append(r.updates, r.applyAsUpdate())
	}
	return true
}

// isTeam reports whether the workers of a contribution form a team.
func (r *Range) isTeam(p *Push) bool {
	if r.round != nil && r.round.teams != nil {
		return r.round.teams.Takes(p.team())
	}
	return p.team().Valid(r.spec.Workers)
}

// admitTeam calls admit for each worker of a contribution.
func (r *Range) admitTeam(p *Push) (refused []PullResponse, err error) {
	if len(p.Others) > 0 && (r.round == nil || r.round.teams == nil || !r.isTeam(p)) {
		return nil, r.spec.errorf(param.Invalid, "%d workers starting at worker %d cannot contribute as a team", p.team().Size, p.Worker)
	}
	refused, err = r.admit(p.Worker, p.Term)
	for i, term := range p.Others {
		if err != nil {
			break
		}
		var more []PullResponse
		more, err = r.admit(p.Worker+1+param.Worker(i), term)
		refused = append(refused, more...)
	}
	return refused, err
}

// isDuplicate reports whether the contribution was accepted before. If only part of a team's was, that part
// cannot be separated from the sum: the error is then Stale, and each member may contribute alone.
func (r *Range) isDuplicate(p *Push) (bool, error) {
	team, known := p.team(), 0
	for i := range team.Size {
		if p.Round < r.next(p.Worker+param.Worker(i)) {
			known++
		}
	}
	if known > 0 && known < team.Size {
		return false, r.spec.errorf(param.Stale, "%d of %d workers starting at worker %d have already contributed to round %d",
			known, team.Size, p.Worker, p.Round)
	}
	return known > 0, nil
}

// check reports what is wrong with a contribution.
func (r *Range) check(p *Push) error {
	if err := r.checkRound(p); err != nil {
		return err
	}
	values := p.Change
	if state := stateOf(r.parameters); state != nil {
		if !state.Accepts(p) || p.Rows < 0 {
			return r.spec.errorf(param.Invalid, "worker %d: %d values for %d parameters are not a valid contribution to round %d",
				p.Worker, len(p.Change), len(p.Offsets), p.Round)
		}
		values = state.Floats(p)
	} else if err := r.checkValues(p); err != nil {
		return err
	}
	if !p.Checked {
		if err := r.checkOffsets(p.Worker, p.Offsets); err != nil {
			return err
		}
	}
	if !linalg.FiniteScalar(p.Loss) || !r.finite(p, values) {
		return r.spec.errorf(param.Diverged, "worker %d: NaN or Inf in the contribution to round %d", p.Worker, p.Round)
	}
	return nil
}

// finite reports whether a contribution has no NaN or Inf. It must be the last check, since it may begin the sum.
func (r *Range) finite(p *Push, values []float32) bool {
	if t, ok := r.parameters.(*denseParameters); ok && r.round.next == int(p.Worker) {
		return t.finite(p)
	}
	return linalg.Finite(values)
}

// checkValues checks the length of a contribution to an update rule.
func (r *Range) checkValues(p *Push) error {
	pushed := r.spec.rule().Pushed()
	switch {
	case len(p.Change) != len(p.Offsets)*r.spec.Width*pushed || p.Rows < 0:
		return r.spec.errorf(param.Invalid, "worker %d: %d values for %d columns of %d parameters with %d floats each",
			p.Worker, len(p.Change), len(p.Offsets), r.spec.Width, pushed)
	case p.Rows == 0 && len(p.Offsets) > 0 && !r.spec.rule().Local():
		return r.spec.errorf(param.Invalid, "worker %d: a gradient over zero rows", p.Worker)
	}
	return nil
}

// checkRound rejects a contribution to a round whose version the worker cannot have pulled.
func (r *Range) checkRound(p *Push) error {
	ahead := p.Round - param.Round(r.version) // earlier rounds were handled as duplicates
	switch {
	case r.async == nil && ahead > 0:
		return r.spec.errorf(param.Invalid, "worker %d contributes to round %d at version %d", p.Worker, p.Round, r.version)
	case r.spec.isRelay(p.Round) && (p.Worker > 0 || len(p.Others) > 0):
		return r.spec.errorf(param.Invalid, "only worker 0 may contribute to round %d, which relays sums", p.Round)
	case r.async != nil && p.Round > r.next(p.Worker):
		return r.spec.errorf(param.Invalid, "worker %d contributes to round %d before round %d", p.Worker, p.Round, r.next(p.Worker))
	case r.spec.Mode == SSP && ahead > r.spec.Staleness:
		return r.spec.errorf(param.Invalid, "worker %d contributes to round %d at version %d, more than %d rounds ahead",
			p.Worker, p.Round, r.version, r.spec.Staleness)
	}
	return nil
}

func (r *Range) checkOffsets(w param.Worker, offsets []uint32) error {
	switch {
	case ascending(offsets, r.spec.Columns()):
		return nil
	case !ascending(offsets, math.MaxInt):
		return r.spec.errorf(param.Invalid, "worker %d: columns are not ascending", w)
	}
	return r.spec.errorf(param.Invalid, "worker %d: column %d is beyond the %d of %v", w, offsets[len(offsets)-1], r.spec.Columns(), r.spec.Span)
}

// apply computes the next version, and keeps the current one for undo.
func (r *Range) apply() {
	round := r.round.roundInfo()
	round.Number = r.applied
	round.Turn = r.applied
	round.Seen = r.total.Rows + r.round.tally.Rows
	before := r.progress()
	r.round.parameters.apply(round, r.spec.penalized())
	r.round.undo = true
	r.applied++
	r.total.add(r.round.tally)
	r.advance()
	r.recordStep(before)
	r.round.reset()
}

func (t *LossTally) add(x LossTally) {
	t.Rows += x.Rows
	t.Loss += x.Loss
}

// advance increments the version, and records the tally at the end of an epoch.
func (r *Range) advance() {
	r.version++
	if param.Round(r.version)%r.spec.PerTally == 0 {
		r.tallies = append(r.tallies, r.total)
	}
}
