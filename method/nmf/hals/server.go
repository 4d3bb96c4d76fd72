package hals

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/method/nmf"
	"parley/ps"
	"parley/ps/optim"
)

// solver updates a range's columns of H. It implements ps.ChunkedSolver.
type solver struct {
	Method
	progress
	span    param.Span // of the range
	columns int        // the number of terms in the range
	h       []float32  // their columns of H; in the last range the column sums of W follow
	// spare collects XᵀW during a pass. From the last round of a pass until the next round is applied, it has the
	// previous H, for a worker that repeats that last round.
	spare   []float32
	words   []float32 // collects the encoded sums
	sums    sums
	prior   prior
	hessian []float64 // the last pass's WᵀW + n·l2·I, which is saved for later updates

	extrapolation extrapolation
}

// NewState implements ps.FullBatch. H starts with random numbers.
func (m Method) NewState(spec ps.Spec) ps.State {
	n := int(min(spec.Span.Hi, m.Tail) - spec.Span.Lo)
	s := &solver{Method: m, span: spec.Span, columns: n / m.topics(), h: make([]float32, spec.Span.Len()),
		spare: make([]float32, n), words: m.zeroSums(), sums: newSums(m.topics())}
	s.extrapolation.solved = make([]float32, n)
	s.prior = m.newPrior(len(s.h))
	s.hessian = make([]float64, len(s.sums.gram))
	if m.Job.Model.Init == "" { // in a warm start, new terms start at 0
		for i := range s.columns * m.topics() {
			s.randomize(i, 0)
		}
	}
	return &ps.DenseState{Solver: s}
}

// randomize sets s.h[i] to a number in (0, 1] that depends only on the seed, its key and the pass.
func (s *solver) randomize(i int, pass int) {
	first := linalg.Mix(s.Job.Run.Seed+uint64(pass)<<32) + uint64(s.span.Lo)
	s.h[i] = float32(linalg.Mix(first+uint64(i))>>40+1) * 0x1p-24
}

// restartUnused draws the topics that no row uses anew, and reports whether there were any. They would otherwise stay 0
// for good, as happens when one column dwarfs the others. It leaves those that l1 may have removed, and it gives up
// after some passes, since the data may not need all topics.
func (s *solver) restartUnused(pass int) (restarted bool) {
	const passes = 30
	l1, _ := s.penalties(pass)
	if l1 > 0 || s.updates() || pass >= min(passes, s.Job.Run.Epochs/2) || s.stage == fast && !s.balances(pass) {
		return false
	}
	for topic, total := range s.sums.totals {
		for column := 0; total == 0 && column < s.columns; column++ {
			s.randomize(column*s.topics()+topic, pass+1)
		}
	}
	return slices.Contains(s.sums.totals, 0)
}

func (s *solver) Weights() []float32  { return s.h }
func (s *solver) Previous() []float32 { return s.spare }

func (s *solver) Memory() record.Fields {
	fields := record.Fields{s.progress.fields(), s.prior.hessian, s.prior.h, s.hessian}
	if s.ChunkCount > 1 { // a checkpoint may be in the middle of a pass
		fields = append(fields, s.spare, s.words)
	}
	return append(fields, s.extrapolation.fields())
}

// Attachment has the progress. In an update, the last range adds what the prior has beside H₀.
func (s *solver) Attachment() [][]float32 {
	fields := s.progress.fields()
	if s.updates() && s.span.Hi > s.Tail {
		fields = append(fields, s.prior.hessian, s.prior.h[len(s.spare):])
	}
	return [][]float32{fields.Append(nil)}
}

func (s *solver) Chunk(offset uint32, round param.Round, previous bool) (blocks [][]float32) {
	h, what := s.h, int(offset)%blockTerms
	if _, chunk := s.position(round); previous && chunk == s.ChunkCount-1 {
		h = s.spare
	}
	for lo, hi := range s.blocks(int(offset) - what) {
		if what == pullPrior && s.updates() {
			blocks = append(blocks, linalg.Singles(s.prior.h[lo:hi]))
		} else {
			blocks = append(blocks, h[lo:hi])
		}
	}
	return blocks
}

func (s *solver) Sums(round param.Round) (int, record.Fields) {
	_, chunk := s.position(round)
	return s.keysBelow(chunk, s.span.Hi) - s.keysBelow(chunk, s.span.Lo), record.Fields{s.shareOf(s.words, chunk)}
}

// Result implements ps.ResultState.
func (s *solver) Result() []float32 { return linalg.AppendWords(nil, s.hessian) }

// SetPrior implements ps.PriorState.
func (s *solver) SetPrior(hessian []float32) {
	copy(s.prior.hessian, linalg.Doubles(hessian))
	copy(s.prior.h, linalg.Doubles(s.h))
}

// Step stores a chunk of XᵀW, and after the last one updates H.
func (s *solver) Step(round param.Round, xtw []float32) {
	pass, chunk := s.position(round)
	for lo, hi := range s.blocks(s.firstBlock(chunk, s.span)) {
		xtw = xtw[copy(s.spare[lo:hi], xtw):]
	}
	if chunk == s.ChunkCount-1 {
		_ = s.sums.fields().Decode(s.words) // they have the right length, and are all float64s
		s.update(pass)
	}
}

// update computes H from XᵀW, and ends training if the objective has stopped falling.
func (s *solver) update(pass int) {
	k, weight := s.topics(), s.sums.weight
	l1, l2 := s.penalties(pass)
	nnls := topicmath.NewLeastSquares(s.sums.gram, k, l2*weight)
	copy(s.hessian, s.sums.gram)
	for i := 0; i < len(s.hessian); i += k + 1 {
		s.hessian[i] += float64(l2 * weight)
	}
	scales := s.scales(pass)
	objective := s.sums.loss + float64(weight*s.sums.penalty)
	next := s.nextStage(pass, objective)
	share := s.extrapolation.next(!s.extrapolates(pass, next, objective))
	parallel.Spans(s.columns, 8*topicmath.Lanes, len(s.h)*k, func(first, end int) {
		x, b := make([]float32, k*topicmath.Lanes), make([]float32, k*topicmath.Lanes)
		var xtw []float32
		for ; first < end; first += topicmath.Lanes {
			lo, hi := first*k, min(first+topicmath.Lanes, end)*k
			xtw = append(xtw[:0], s.spare[lo:hi]...)
			copy(s.spare[lo:hi], s.h[lo:hi])
			if s.stage >= exact {
				s.solveExactly(s.h[lo:hi], xtw, scales, float64(l1*weight))
				continue
			}
			toLanes(x, s.h[lo:hi], k, 0)
			toLanes(b, xtw, k, float32(l1*weight))
			nnls.Solve(x, b, 0.01, 10)
			fromLanes(s.h[lo:hi], x, scales)
			s.extrapolation.move(s.h[lo:hi], lo, share)
		}
	})
	tail := s.h[s.columns*k:]
	for i := range tail {
		tail[i] = float32(s.sums.totals[i]) / scales[i]
	}
	if s.restartUnused(pass) {
		s.extrapolation.stride = 0
	} else {
		s.stage = next
	}
	s.objective = objective
}

// extrapolates reports whether a pass moves H beyond its solution. next is the stage that follows it.
func (s *solver) extrapolates(pass int, next stage, objective float64) bool {
	hasDirection := pass > 0 && !s.balances(pass) // a change of the scales is none
	overshot := objective > s.objective
	isChecked := next == fast && pass+1 < s.Job.Run.Epochs // by a further pass, which would notice that it has overshot
	return hasDirection && !overshot && isChecked
}

// solveExactly updates some columns of H in float64, and multiplies each by scales.
func (s *solver) solveExactly(h, xtw, scales []float32, l1 float64) {
	nnls := nmf.ExactSolver{Gram: s.hessian}
	for k := len(scales); len(h) > 0; h, xtw = h[k:], xtw[k:] {
		x, b := linalg.Doubles(h[:k]), slices.Repeat([]float64{-l1}, k)
		linalg.AddScaled(b, linalg.Doubles(xtw[:k]), 1)
		nnls.Solve(x, b)
		linalg.Multiply(h[:k], linalg.Singles(x), scales)
	}
}

// nextStage returns the stage after a pass that has measured the given objective.
func (s *solver) nextStage(pass int, objective float64) stage {
	fall, negligible := s.objective-objective, s.Job.Model.Tolerance*objective
	switch {
	case pass == 0 || s.balances(pass-1):
		return fast
	case s.stage >= exact:
		if math.Abs(fall) > s.exactThreshold(objective) {
			return exact
		} else if s.stage < lastExact {
			return s.stage + 1
		}
		return done
	case objective < nmf.CloseFit*s.sums.squares:
		return exact
	case s.extrapolation.isAhead():
		if s.extrapolation.judge(fall, negligible) {
			return done
		}
	// A plain step that is exact never raises the objective, so a rise shows that coordinate descent has failed.
	case fall < -negligible:
		return exact
	case fall <= negligible:
		return done
	}
	return fast
}

// exactThreshold returns the change of the objective that is negligible in the stage exact.
func (s *solver) exactThreshold(objective float64) float64 {
	// A loss that tends to 0 keeps falling by the same share, so its change is compared with the size of the data
	// instead. That takes the geometric mean of the values, which a huge row or column hardly moves.
	exponent := 2 * s.sums.exponents / max(s.sums.nonzeros, math.SmallestNonzeroFloat64)
	if perfect := 1e-4 * math.Ldexp(s.sums.nonzeros, int(exponent)); objective <= perfect {
		return s.Job.Model.Tolerance * perfect
	}
	// Beside a huge column, a pass may gain only the share objective/squares of what is left.
	const crawling = 1e-5
	return s.Job.Model.Tolerance * objective * min(1, objective/(crawling*s.sums.squares))
}

// Progress implements ps.ProgressReporter.
func (s *solver) Progress(int64) optim.Progress {
	return optim.Progress{Objective: s.objective, Threshold: s.Job.Model.Tolerance * s.objective}
}

// scales returns a multiplier for each row of H. In the first passes it equalizes that topic's L2 penalties in W and H,
// which minimizes their sum: m·‖w‖²/s² = n·s²·‖h‖² gives a fourth root. Later it is 1, except in the stage exact,
// where the topic of a huge row would take thousands of passes to find that scale.
func (s *solver) scales(pass int) []float32 {
	k := s.topics()
	scales := slices.Repeat([]float32{1}, k)
	balances := s.balances(pass) || s.stage >= exact && s.Job.Model.L1 == 0 && !s.updates()
	for i, norm := range s.sums.norms {
		if own := s.sums.gram[i*k+i]; balances && own > 0 && norm > 0 {
			scales[i] = float32(math.Sqrt(math.Sqrt(float64(s.Tail) / float64(k) * own / (s.sums.weight * norm))))
		}
	}
	return scales
}

// toLanes transposes up to topicmath.Lanes rows of k numbers into one SIMD lane each, and subtracts less from every
// element. Unused lanes become 0.
func toLanes(lanes, rows []float32, k int, less float32) {
	if len(rows) < len(lanes) {
		clear(lanes)
	}
	for i := range len(rows) / k {
		for j, x := range rows[i*k : (i+1)*k] {
			lanes[j*topicmath.Lanes+i] = x - less
		}
	}
}

// fromLanes is the inverse of toLanes, and multiplies each row by scales.
func fromLanes(rows, lanes, scales []float32) {
	for i := range len(rows) / len(scales) {
		row := rows[i*len(scales):][:len(scales)]
		for j, by := range scales {
			row[j] = lanes[j*topicmath.Lanes+i] * by
		}
	}
}
