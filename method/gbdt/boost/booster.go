package boost

import (
	"encoding/json"
	"math"
	"slices"

	"parley/internal/param"
)

// booster is the state machine of training. It takes the ranges' report on each round, and decides what the next round
// computes.
//
// A boosting iteration, which the coordinator sees as an epoch, adds one tree for each fit and output. It consists of
// one or more steps, and the trees of a step grow together. A step takes setup.Rounds rounds: one for the histograms of
// the roots, several for further splits, and one that updates the margins and sums the derivatives for the next step. A
// job also begins with a round of that last kind, or with statistics of categories, with a tallying round before it.
type booster struct {
	*setup
	round    param.Round
	entry    []byte // the log entry that led to this round: the setup, or the previous round's report
	phase    phase
	requests []request

	tallied report    // of the tallying round, once that is over
	steps   [][]*tree // the trees of each finished step
	growers []*grower // one for each tree of the current step
	stopper stopper
	level   levelStopper // has no scores unless the setup has a Level
	period  stopper      // follows the random fold of a setup that confines trees
	done    bool
}

// replay rebuilds a booster from a log, whose first entry is the setup and whose others are the reports of the rounds.
// tallied completes the report on the tallying round, unless that has its tallies, as in the logs of earlier releases.
func replay(log [][]byte, tallied report) (*booster, error) {
	b := &booster{setup: new(setup), phase: totaling}
	if len(log) == 0 || json.Unmarshal(log[0], b.setup) != nil {
		return nil, errMalformed
	}
	b.entry = log[0]
	b.stopper.stopRule = b.Stop
	b.level.stopRule = b.Stop
	b.period.stopRule = b.Stop
	if b.Statistics != nil {
		b.phase = tallying
	}
	b.beginStep()
	for _, entry := range log[1:] {
		var r report
		if err := decode(entry, r.code); err != nil {
			return nil, err
		}
		if b.phase == tallying && r.features() == 0 {
			r.tallies = tallied.tallies
			r.computed = tallied.computed
		}
		if err := b.advance(&r, entry); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// iterations returns the number of complete iterations.
func (b *booster) iterations() int { return len(b.steps) / b.stepsPerIteration() }

// beginsIteration reports whether the current step is the first of its iteration.
func (b *booster) beginsIteration() bool { return len(b.steps)%b.stepsPerIteration() == 0 }

func (b *booster) beginStep() {
	b.growers = nil
	first := len(b.steps) % b.stepsPerIteration() * b.Outputs
	for fit := range b.Folds {
		for output := first; output < min(first+b.Outputs, len(b.Bias)); output++ {
			previous := &tree{fit: fit, output: output}
			if b.iterations() > 0 {
				previous = b.steps[len(b.steps)-b.stepsPerIteration()][len(b.growers)]
			}
			b.growers = append(b.growers, newGrower(b.setup, b.iterations(), previous))
		}
	}
}

// advance moves to the next round. entry is the encoding of the report on the current one.
func (b *booster) advance(r *report, entry []byte) error {
	if !b.expects(r) {
		return errMalformed
	}
	b.round++
	b.entry = entry
	switch b.phase {
	case tallying:
		b.tallied, b.phase = *r, totaling
	case totaling:
		b.requestRoots(r.values)
	case renewing, searching:
		values := r.values
		for _, g := range b.growers {
			values = g.renew(values)
		}
		b.finishStep()
	default:
		b.grow(r.candidates)
	}
	return nil
}

// expects reports whether r has as many candidates, values and tallies as the current round asked for.
func (b *booster) expects(r *report) bool {
	nodes, values, tallies := 0, 0, 0
	for _, x := range b.requests {
		nodes += len(x.nodes)
	}
	switch b.phase {
	case tallying:
		tallies = len(b.Statistics.Features)
	case totaling:
		values = b.totals()
	case renewing, searching:
		values = len(b.leaves())
	}
	return len(r.candidates) == nodes && len(r.values) == values && r.features() == tallies
}

// These are indexes into the sums of a totaling round. The validation loss comes first. Each growing tree then has two
// sums, of its absolute gradients and of its Hessians, from which its fixed-point scale is chosen.
const totalLoss, firstTreeTotal = 0, 1

// These index the further sums of a job that validates by time. They are those of the last fit's validation rows.
const (
	latestLoss = iota
	levelLoss  // this and the next two are at the shifted margins (level.go)
	levelGradient
	levelHessian
	latestTotals
)

func (b *booster) totals() int {
	if b.Level == noLevel && b.Timeline == nil {
		return b.firstLatestTotal()
	}
	return b.firstLatestTotal() + latestTotals
}

func (b *booster) firstLatestTotal() int { return firstTreeTotal + 2*len(b.growers) }

// leaves returns the leaves of all growing trees.
func (b *booster) leaves() (all []nodeID) {
	for i, g := range b.growers {
		for _, node := range g.leaves() {
			all = append(all, nodeID{i, node})
		}
	}
	return all
}

// requestRoots handles the sums of a totaling round: it gives the validation loss to early stopping, chooses each
// tree's fixed-point scale, and requests the histograms of the roots.
func (b *booster) requestRoots(totals []float64) {
	if b.beginsIteration() && b.Stop.Patience > 0 {
		b.done = b.recordLosses(totals[totalLoss], totals[b.firstLatestTotal():])
	}
	b.phase = splitting
	scaleOf := newScale
	if b.Long {
		scaleOf = newLongScale
	}
	for i, g := range b.growers {
		g.meanGradient = totals[firstTreeTotal+2*i] / float64(b.Rows)
		g.scale = scaleOf(b.Rows, totals[firstTreeTotal+2*i], totals[firstTreeTotal+2*i+1])
		if b.RowBits > 0 {
			g.coarsen(b.RowBits, g.meanGradient, totals[firstTreeTotal+2*i+1]/float64(b.Rows))
		}
		b.requests = append(b.requests, request{scale: g.scale, sample: g.sample, tree: i, nodes: []leaf{g.nodes[0].leaf}})
	}
}

// recordLosses gives early stopping the loss of all validation rows and the sums of the latest ones, and reports
// whether training ends.
func (b *booster) recordLosses(loss float64, latest []float64) bool {
	done := true
	if b.confinesTrees() {
		done = b.period.record(loss - latest[latestLoss])
		loss = latest[latestLoss]
	}
	if b.Level != noLevel {
		done = b.level.record(latest, b.Level) && done
	}
	return b.stopper.record(loss) && done
}

// grow handles the best splits that a round found: it splits leaves, and requests the histograms of their children.
func (b *booster) grow(candidates []candidate) {
	for _, r := range b.requests {
		for _, l := range r.nodes {
			b.growers[r.tree].propose(l.node, &candidates[0])
			candidates = candidates[1:]
		}
	}
	// rounds counts the calls of grow that this step has left, including this one.
	rounds := b.Rounds - int(b.round%param.Round(b.Rounds)) - b.renewalRounds()
	b.phase, b.requests = idle, nil
	for i, g := range b.growers {
		for _, r := range g.grow(rounds) {
			r.tree = i
			b.phase, b.requests = splitting, append(b.requests, r)
		}
	}
	switch {
	case rounds > 1:
	case b.LineSearch:
		b.phase, b.requests = searching, nil
	case b.renewalRounds() > 0:
		b.phase, b.requests = renewing, nil
	default:
		b.finishStep()
	}
}

func (b *booster) finishStep() {
	var trees []*tree
	for _, g := range b.growers {
		g.finish()
		trees = append(trees, g.tree)
	}
	b.steps = append(b.steps, trees)
	b.phase, b.requests = totaling, nil
	b.beginStep()
}

// kept returns the trees of the saved model, ordered by iteration and output. They are those of the first fit, up to
// the iteration that early stopping chose.
func (b *booster) kept() []*tree {
	steps := b.steps
	if b.Stop.Patience > 0 {
		steps = steps[:b.bestIterations()*b.stepsPerIteration()]
	}
	return slices.DeleteFunc(slices.Concat(steps...), func(t *tree) bool { return t.fit != 0 })
}

// bestIterations returns the number of iterations that early stopping chooses.
func (b *booster) bestIterations() int {
	if b.confinesTrees() {
		return max(b.unconfinedIterations(), b.period.result())
	}
	return b.unconfinedIterations()
}

// confinedIterations returns how many of the last kept iterations apply only to the training period.
func (b *booster) confinedIterations() int {
	if !b.confinesTrees() {
		return 0
	}
	return b.bestIterations() - b.unconfinedIterations()
}

func (b *booster) unconfinedIterations() int {
	if b.Level == noLevel {
		return b.stopper.result()
	}
	return b.level.extend(b.stopper.result())
}

// stopRule configures early stopping, which is off if Patience is 0.
type stopRule struct {
	Patience int
	MinDelta float64 // a score becomes the best one only if it is lower by more than this
	// Training goes on while the loss falls by the fraction Tolerance within Patience iterations. No trees are kept
	// unless it has fallen by the fraction Significant of the initial loss. Both are 0 if the job sets run.stop, which
	// always keeps at least one iteration.
	Tolerance, Significant float64
	// RowShare is 1 / the number of validation rows, or 0 to turn the following rule off. Where a class or a count of 0
	// can be predicted with certainty, the margin grows forever and the loss falls like 1/iterations, which keeps
	// meeting the relative Tolerance. So once all rows together have less loss than an average row had at first, an
	// improvement must also be a noticeable fraction of that row's loss.
	RowShare float64 `json:",omitempty"`
}

// stopper applies a stopRule to scores, of which lower ones are better.
type stopper struct {
	stopRule
	scores   []float64 // scores[n] is the validation score after n iterations
	best     int
	progress int // the last iteration that improved the score by more than leastGain
}

// record takes the next score, and reports whether training ends.
func (s *stopper) record(score float64) bool {
	n := len(s.scores)
	s.scores = append(s.scores, score)
	if best := s.scores[s.best]; best-score > s.MinDelta || math.IsNaN(best) || n == 1 && s.Tolerance == 0 {
		s.best = n
		if s.Tolerance == 0 || s.scores[s.progress]-score > s.leastGain(score) {
			s.progress = n
		}
	}
	return n-s.progress >= s.Patience
}

// leastGain returns the improvement over scores[progress] that counts as progress, and so restarts the patience.
func (s *stopper) leastGain(score float64) float64 {
	// A loss below the fraction solved of the initial loss counts as that much, since a loss that tends to 0 would meet
	// a relative tolerance forever. noticeable is the fraction of one row's initial loss that stopRule.RowShare
	// requires.
	const solved, noticeable = 1e-3, 0.02
	gain := s.Tolerance * max(score, solved*s.scores[0])
	if row := s.RowShare * s.scores[0]; row > 0 && score < row {
		return max(gain, noticeable*row)
	}
	return gain
}

// result returns the number of iterations to keep.
func (s *stopper) result() int {
	if s.Significant > 0 && s.scores[0]-s.scores[s.best] < s.Significant*s.scores[0] {
		return 0
	}
	return s.best
}
