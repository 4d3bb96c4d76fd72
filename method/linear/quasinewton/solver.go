package quasinewton

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/method/linear/lbfgs"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// This file takes a range through the rounds of a preconditioned L-BFGS for a linear model. The model has one output,
// or one for each class. A key is the weight of a column for an output, and the biases come last. A slot is a vector
// with a float for each of the range's s.Keys stored keys, and a block is some adjacent keys.
//
// The first round of an epoch is a pass, in which the workers evaluate the trial point (slotTrial). If the line search
// accepts it, it becomes the accepted point (slotPoint). The other rounds exchange sums over all keys: each range sends
// its part to worker 0, which pushes the totals back. The history has pairs s and y, the changes of the weights and of
// the gradient in recent steps. The preconditioner uses the columns' variances, with rows weighted by their curvature
// (the second derivative of the loss), and the Gram matrix of the head, which is the most frequent columns. The path
// lowers the L2 strength level by level, and may choose it by validation on s.folds folds.
//
// The settings come from the embedded Method. Three of them shape the penalties. Prior says that the L2 penalties pull
// towards the initial weights (slotPrior) instead of 0, as in a warm start. With KeepsPenalty only the path's penalty
// does so. Factors, unless it is empty, scales the job's own penalties for each key.

// solver is the part of the method that runs on a parameter server, for one range. It implements ps.SparseSolver. Its
// objective is the mean loss, plus the job's penalties, plus an L2 penalty whose strength the path sets.
//
// In each round, package ps sends the workers its Attachment, adds up their contributions as Sums describes them, and
// calls Step. A pass accepts or rejects the trial point. The epoch's other rounds then compute the next direction
// (recursion.go), or do nothing if none is needed.
type solver struct {
	*Method
	vectors                    // the state of each key
	path      *path            // decides the L2 strength, the rows of the next pass, and when training ends
	recursion lbfgs.Recursion  // the scalar state of the search direction
	line      lbfgs.LineSearch // the length of the step along that direction
	head      *headSolver      // nil except on the last range, which also owns the biases
	gramPart  []float32        // this range's part of the head's Gram matrix, in the round after a pass has measured that
	// biasElements has the bias elements of the recursion's vector, and then of each y_i in the history.
	biasElements []float64

	weight    float64   // the total weight of the training rows in the last pass
	curvature []float64 // the mean second derivative of each output at the accepted point
	age       int       // accepted points since the preconditioner was refreshed
	recurses  bool      // whether the remaining rounds of this epoch compute a new direction

	reported optim.Progress              // the result of Progress; ps expects changes only in an epoch's last round
	scratch  trainer.BufferPool[float32] // temporary vectors of a block's size
}

// newSolver returns the solver of the range that owns a span of keys, before the first pass.
func newSolver(m *Method, span param.Span) *solver {
	s := &solver{
		Method:       m,
		vectors:      vectors{span: span, blockKeys: param.Key(m.BlockKeys())},
		path:         newPath(m),
		recursion:    lbfgs.NewRecursion(m.History, slotHistory),
		line:         lbfgs.NewLineSearch(),
		biasElements: make([]float64, (m.History+1)*m.Outputs),
		curvature:    make([]float64, m.Outputs),
	}
	if _, last := s.biases(); last {
		s.head = newHeadSolver(len(m.Head), m.Outputs)
	}
	return s
}

// biases returns the keys of the biases, if the range has them.
func (s *solver) biases() (b block, has bool) {
	return s.between(s.Keys-s.Outputs, s.Keys), s.span.Hi > param.Key(s.Columns)*param.Key(s.Outputs)
}

// Memory implements ps.SparseSolver. The order of its fields is part of the format of checkpoints.
func (s *solver) Memory() record.Fields {
	fields := record.Fields{s.path.fields(), s.recursionFields(), &s.weight, s.curvature, &s.age,
		&s.line.StepLength, &s.line.Backtracks, &s.line.Reach, &s.recurses}
	if s.head != nil {
		fields = append(fields, s.head.fields())
	}
	return fields
}

// Forwarded implements ps.Forwarder.
func (s *solver) Forwarded() *[]float32 { return &s.gramPart }

// awaitedGram returns the size of the Gram matrix if this range gets it in the current round, and otherwise 0.
func (s *solver) awaitedGram() int {
	if s.head == nil || len(s.gramPart) == 0 {
		return 0
	}
	return len(s.head.gram)
}

// Penalty implements ps.SparseSolver. It is the job's own L2 strength plus the path's.
func (s *solver) Penalty() float64 { return s.l2 + s.path.strength() }

// Progress implements ps.ProgressReporter.
func (s *solver) Progress(int64) optim.Progress { return s.reported }

// mostAge is the most accepted points that a preconditioner serves while the curvature changes.
const mostAge = 8

// task returns the instructions for the next pass. It asks to refresh the preconditioner if the pass evaluates no new
// step, as after a change of the rows, and soon after a rejected step. Otherwise the interval grows from 2 to mostAge
// accepted points, since the curvature changes less as the fit converges. The intervals trade the cost of
// measuring, which triples what a pass pushes, against the extra steps that an outdated preconditioner takes.
func (s *solver) task() task {
	t := s.path.task
	// In a multiclass model, a few rows can carry all of a class's curvature, which then changes with every step.
	// BoundSteps marks a loss whose curvature changes much within a step, and Backtracks counts the rejected steps
	// since the last accepted point.
	volatile := s.line.Backtracks > 0 || s.Outputs > 1 && s.BoundSteps
	stale := volatile && s.age > 0 || s.age >= min(mostAge, 2+s.path.passes/3)
	// Dense says that most columns are numbers that every row has.
	if s.Dense { // measuring costs several passes, and the curvature of a dense column changes slowly
		stale = s.line.Backtracks > 0 && s.age > 1 || s.age >= min(mostAge, 3+s.path.passes/2)
	}
	// Stepped is false if the trial point is the accepted point. Dispersion is the factor by which the loss's likelihood
	// scales the variance of a label. It is 0 only for the squared loss, where the residuals estimate it instead.
	t.refresh = !s.line.Stepped() || stale && s.Dispersion != 0 // the squared loss has a constant curvature
	if s.curvatureIsSteady() && s.age < mostAge {
		t.refresh = false
	}
	// The first HeadAfter passes do without the Gram matrix.
	t.postponed = s.path.passes < s.HeadAfter
	// Once the postponement has ended, every pass measures the Gram matrix until one of them is accepted.
	if s.HeadAfter > 0 && !t.postponed && s.path.passes-s.line.Backtracks <= s.HeadAfter {
		t.refresh = true
	}
	return t
}

// curvatureIsSteady reports whether a job that saves passes may keep its preconditioner, even when the validation rows
// join the training rows. The curvature of the logistic loss is p·(1-p) for the predicted probability p, which is flat
// around p = 1/2. So while its mean is over half of the largest possible value, most rows have about the curvature with
// which they were measured. That is so for noisy labels without a rare class. A rejected step shows that it is not.
func (s *solver) curvatureIsSteady() bool {
	// Nothing is gained yet when a fit begins or starts over, and the preconditioner then belongs to other weights.
	// BoundSteps keeps a column in check whose statistics are too small, such as one that only validation rows have had.
	if !s.path.savesPasses() || s.path.gain <= 0 || !s.BoundSteps || s.Dense || s.line.Backtracks > 0 {
		return false
	}
	return s.MostCurvature > 0 && s.curvature[0] > s.MostCurvature/2
}

// exchangeSize returns the size of a rangeMessage in a round: the number of sums (terms) and of broadcast values
// (entries). Attachment fills them in. After the pass, an epoch's rounds are the first loop of L-BFGS's two-loop
// recursion, the last range's solve for the head, the use of that solution by all ranges, and the second loop.
func (s *solver) exchangeSize(round param.Round) (terms, entries int) {
	switch phase := round % rounds; {
	case phase == roundPass:
		return trialTerms, 0
	case !s.recurses:
		return 0, 0
	case phase == roundFirstLoop:
		return len(s.recursion.Products), len(s.biasElements) // sumFirstLoop and broadcastBiases
	case phase == roundSolveHead:
		return normTerms, len(s.Head) * (2*s.Outputs + 1) // sumNorms and broadcastHead
	case phase == roundApplyHead:
		return 0, len(s.Head)*s.Outputs + 1 // headSolver.solution
	}
	return s.History + s.Outputs, 0 // sumSecondLoop
}

// Sums implements ps.SparseSolver. A pass brings the sums of each key, the passSums, and at times this range's part of
// the Gram matrix. The other rounds bring the totals of the ranges' messages.
func (s *solver) Sums(round param.Round) ps.SumLayout {
	if round%rounds != roundPass {
		terms, entries := s.exchangeSize(round)
		return ps.SumLayout{Scalars: terms + entries + s.awaitedGram()}
	}
	layout := ps.SumLayout{PerKey: s.task().floatsPerKey(), Scalars: newPassSums(s.Outputs).fields().Len()}
	if s.task().measuresGram() {
		// Each range sums the same share of the Gram matrix as it has of the keys. In the next round it forwards that
		// part to the last range, as gramPart.
		from, to := trainer.ExtraPart(packedGramSize(len(s.Head)), s.span, param.Key(s.Columns+1)*param.Key(s.Outputs))
		layout.Scalars += to - from
	}
	return layout
}

// Attachment implements ps.SparseSolver. It returns the encoded rangeMessage of the round that pulls version v.
func (s *solver) Attachment(v param.Version) []float32 {
	terms, entries := s.exchangeSize(param.Round(v))
	own := rangeMessage{task: s.task(), terms: terms, entries: make([]float64, entries), gram: s.gramPart}
	switch phase := v % rounds; {
	case phase == roundPass:
		own.partialSums = s.sum(terms, s.sumTrial)
	case !s.recurses:
	case phase == roundFirstLoop:
		own.partialSums = s.sum(terms, s.sumFirstLoop)
		s.broadcastBiases(own.entries)
	case phase == roundSolveHead:
		own.partialSums = s.sum(terms, s.sumNorms)
		s.broadcastHead(own.entries)
	case phase == roundApplyHead && s.head != nil:
		own.entries = s.head.solution
	case phase == roundSecondLoop:
		own.partialSums = s.sum(terms, s.sumSecondLoop)
	}
	return own.encode()
}

// Step implements ps.SparseSolver. It evaluates a pass, or takes the totals of the messages that Attachment has made for
// this round.
func (s *solver) Step(round param.Round, sums, scalars []float32) {
	if round%rounds == roundPass {
		s.evaluate(sums, scalars)
		return
	}
	end := len(scalars) - 2*s.awaitedGram() // a float64 takes two words
	if end < len(scalars) {
		s.head.setGram(scalars[end:])
	}
	s.gramPart = nil
	totals := linalg.FromWords(nil, scalars[:end])
	switch phase := round % rounds; {
	case !s.recurses:
	case phase == roundFirstLoop:
		s.firstLoop(totals)
	case phase == roundSolveHead:
		// totals has the sums of sumNorms, and then the entries of broadcastHead. Half of termGradientNorm is the
		// decrement: the decrease of the objective that a Newton step with a diagonal Hessian predicts.
		s.path.endIfLittleIsLeft(totals[termGradientNorm]/2, totals[termUncalibrated] == 0)
		s.recurses = !s.path.over // the trial point then stays at the accepted one
		if s.head != nil && s.recurses {
			s.head.solve(totals[termChangeNorm], totals[normTerms:])
		}
	case phase == roundApplyHead:
		s.applyHead(totals)
	case phase == roundSecondLoop:
		s.secondLoop(totals)
	}
	if round%rounds == rounds-1 {
		s.reported = s.path.progress()
	}
}

// These index the sums over all keys that describe a trial point.
const (
	termDistance = iota // the squared distance from the prior
	termPenalty         // the value of the job's own L1 and L2 penalties
	termSlope           // the change of the objective from the accepted point, to first order
	trialTerms          // the number of these sums
)

// sumTrial computes a block's part of the sums that describe the trial point. slotGradient lacks the L1 penalty, so the
// slope gets that penalty's change, which is linear while no weight changes its sign. penalized narrows a block to the
// keys that have penalties, normally all but the biases.
func (s *solver) sumTrial(b block, terms []float64) {
	terms[termSlope] = lbfgs.Slope(b)
	b = b.penalized()
	if !s.Prior && s.l1 == 0 && len(b.Factors) == 0 { // the usual case, in which one kernel does all
		terms[termDistance] = linalg.SumSquares(b.Slot(slotTrial))
		terms[termPenalty] = float64(s.l2 / 2 * terms[termDistance])
		return
	}
	point := b.Slot(slotPoint)
	prior := b.Slot(slotPrior)
	for i, x := range b.Slot(slotTrial) {
		f := b.factor(i)
		distance := float64(x - prior[i])
		size := math.Abs(float64(x))
		terms[termDistance] += float64(distance * distance)
		if s.KeepsPenalty { // the job's own penalty pulls towards 0
			distance = float64(x)
		}
		terms[termPenalty] += float64(s.l2/2*f*f*distance*distance) + float64(s.l1*f*size)
		terms[termSlope] += float64(s.l1 * f * (size - math.Abs(float64(point[i]))))
	}
}

// evaluate takes the sums of a pass, and accepts the trial point or shortens the step.
func (s *solver) evaluate(sums, scalars []float32) {
	s.reported = s.path.progress() // a range that was just restored has none
	pass := newPassSums(s.Outputs)
	gram, _ := pass.fields().Cut(scalars) // cannot fail, since Sums has fixed the length
	// The initial weights become the prior. sumTrial has measured their distance from 0, so its sums are void.
	if s.path.passes == 0 && s.Prior {
		s.each(func(b block) { copy(b.Slot(slotPrior), b.Slot(slotTrial)) })
		own := pass.trial[termPenalty]
		clear(pass.trial[:])
		if s.KeepsPenalty { // it does not depend on the prior
			pass.trial[termPenalty] = own
		}
	}
	// Weights that are not 0 come from an earlier fit. The strong penalties of the path would only shrink them again,
	// so it enters the level after all its Strengths. shortcut says that they are those of model.start_from.
	if s.path.passes == 0 && s.folds == 0 && pass.trial[termDistance] > 0 {
		s.path.enter(len(s.Strengths))
		if s.shortcut {
			s.beginAtEarlierModel(sums, pass)
		}
	}
	refresh := s.task().refresh
	s.path.passes++
	pass.weight = max(pass.weight, math.SmallestNonzeroFloat32)
	s.weight = pass.weight
	s.recurses = false
	s.reported.Fold = s.path.fold
	s.reported.Weight = s.weight
	// The objective of a pass is loss/weight + termPenalty + strength/2·termDistance, with the path's strength.
	// path.objective is that of the accepted point.
	change := s.path.objectiveOf(pass) - s.path.objective
	slope := pass.trial[termSlope]
	// A step is rejected unless the objective has fallen by more than 1e-4 of what its slope predicts (the Armijo
	// condition). Backtrack shortens it, or reports that the search has failed and returned to the accepted point. That
	// happens after too many tries, or when change and slope are both within roundingError, the least change that
	// float32 weights resolve (1e-14 of the objective's scale). The path counts such failures as stalls, and is stuck
	// after two in a row.
	if s.line.Rejects(change, slope) {
		if s.line.Backtrack(&s.recursion, change, slope, s.path.roundingError()) {
			s.path.stalls++
		}
		s.each(s.setTrial)
		return
	}
	for k, sum := range pass.biasCurvature {
		s.curvature[k] = sum / s.weight
	}
	s.age++
	if refresh {
		// After the gradient, sums has each key's curvature-weighted sum of values, and then that of their squares.
		s.refresh(sums[s.Keys:], gram)
	}
	s.accept(sums[:s.Keys], pass)
}

// beginAtEarlierModel takes the first pass of a fit that starts at the weights of model.start_from.
func (s *solver) beginAtEarlierModel(sums []float32, pass *passSums) {
	// Tolerances are relative to the gain, the decrease of the objective so far. Counting it from the null model, which
	// has only biases and the loss NullLoss, ends the fit as near to the optimum as one from scratch. Deviance, how far
	// the null model's mean loss lies above that of a perfect fit, is set only for counts and a few other losses. These
	// have an unknown offset, so their fits keep the stricter tolerance.
	if s.Deviance == 0 && pass.weight > 0 {
		s.path.gain = max(0, s.NullLoss-s.path.objectiveOf(pass))
	}
	// A column that no row has any more has the optimum 0, which steps would only approach. Sparse and hashed models
	// would then keep every column of all earlier days. Such a column is recognized by having no curvature. Means has
	// each output's mean label or class share, and is nil unless the optimum's mean prediction equals that. The test
	// tells nothing for the losses without Means, such as the hinge, since these have no curvature on many rows. AllKeys
	// says that ranges store the columns that no row has in any case.
	if s.AllKeys || s.Means == nil {
		return
	}
	s.each(func(b block) {
		b = b.penalized()
		weights := b.Slot(slotTrial)
		for i, squares := range sums[2*s.Keys:][b.lo:b.hi] {
			if squares == 0 { // the column's curvature-weighted sum of squares
				weights[i] = 0
			}
		}
	})
}

// accept makes the trial point the accepted one, and lets the path decide what follows. sums has the gradient of the
// summed loss for each key.
func (s *solver) accept(sums []float32, pass *passSums) {
	stepped := s.line.Stepped()
	before := s.path.strength()
	if stepped {
		s.recursion.Pairs++
	}
	// The path may change its strength here. It asks for a new direction (takeStep), for another pass at the same
	// point, or for a new fit from the prior (startOver).
	next := s.path.advance(pass, stepped)
	s.each(func(b block) {
		gradient := b.Slot(slotWork)
		clear(gradient)
		linalg.Axpy(gradient, gradient, sums[b.lo:b.hi], float32(1/s.weight))
		s.addPenalty(b.penalized(), slotWork, s.l2, before)
		// Accept takes the new gradient from slotWork. After a step it stores the pair s and y, which Pairs has
		// counted.
		s.recursion.Accept(b, stepped)
		if next == startOver { // the accepted point stays the model until the next pass, in case the job ends here
			copy(b.Slot(slotTrial), b.Slot(slotPrior))
		}
		s.changeStrength(b.penalized(), s.path.strength()-before)
		s.setPseudoGradient(b.Slot(slotWork), b) // the recursion starts from this; without L1 it is the gradient
	})
	if next == startOver {
		s.recursion.Pairs = 0
	}
	s.line.End()
	s.recurses = next == takeStep
}

// addPenalty adds the gradients of the two L2 penalties at the trial point to a slot. l2 is the job's own, which has a
// factor per column, and strength is the path's, which is uniform.
func (s *solver) addPenalty(b block, slot int, l2, strength float64) {
	dst := b.Slot(slot)
	prior := b.Slot(slotPrior)
	if !s.Prior && len(b.Factors) == 0 {
		linalg.Axpy(dst, dst, b.Slot(slotTrial), float32(l2+strength))
		return
	}
	for i, x := range b.Slot(slotTrial) {
		f := b.factor(i)
		dst[i] += float32((float64(l2*f*f) + strength) * float64(x-prior[i]))
		if s.KeepsPenalty { // the job's own penalty pulls towards 0
			dst[i] += float32(float64(l2*f*f) * float64(prior[i]))
		}
	}
}

// changeStrength updates the gradient and the L-BFGS history for a change of the L2 strength. That needs no pass over
// the data, since the penalty's gradient is linear: each y changes by its s times the change.
func (s *solver) changeStrength(b block, by float64) {
	if by == 0 {
		return
	}
	s.addPenalty(b, slotGradient, 0, by)
	for age := range s.recursion.Kept() {
		step, change := s.recursion.Pair(b, age)
		linalg.Axpy(change, change, step, float32(by))
	}
}
