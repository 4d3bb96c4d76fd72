package hals

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/ps/optim"
)

// solver updates a range's columns of H. It implements ps.Solver.
type solver struct {
	Method
	progress
	columns int       // the number of terms in the range
	h       []float32 // their columns of H; in the last range the column sums of W follow
	sums    sums
	prior   prior
	hessian []float64 // the last round's WᵀW + n·l2·I, which is saved for later updates
}

// NewState implements ps.FullBatch. H starts with random numbers.
func (m Method) NewState(spec ps.Spec) ps.State {
	n := int(min(spec.Span.Hi, m.Tail) - spec.Span.Lo)
	s := &solver{Method: m, columns: n / m.topics(), h: make([]float32, spec.Span.Len()), sums: newSums(m.topics())}
	s.prior = m.newPrior(len(s.h))
	s.hessian = make([]float64, len(s.sums.gram))
	if m.Job.Model.Init == "" { // in a warm start, new terms start at 0
		first := linalg.Mix(m.Job.Run.Seed) + uint64(spec.Span.Lo)
		for i := range s.columns * m.topics() {
			s.h[i] = float32(linalg.Mix(first+uint64(i))>>40+1) * 0x1p-24
		}
	}
	return &ps.DenseState{Solver: s}
}

func (s *solver) Weights() []float32                    { return s.h }
func (s *solver) Memory() record.Fields                 { return record.Fields{s.pulled(), s.hessian} }
func (s *solver) Attachment() [][]float32               { return [][]float32{s.h, s.pulled().Append(nil)} }
func (s *solver) Sums(param.Round) (int, record.Fields) { return len(s.h), s.sums.fields() }

// pulled returns the fields that workers pull after H.
func (s *solver) pulled() record.Fields {
	return record.Fields{s.progress.fields(), s.prior.hessian, s.prior.h}
}

// Result implements ps.ResultState.
func (s *solver) Result() []float32 { return linalg.AppendWords(nil, s.hessian) }

// SetPrior implements ps.PriorState.
func (s *solver) SetPrior(hessian []float32) {
	copy(s.prior.hessian, linalg.Doubles(hessian))
	copy(s.prior.h, linalg.Doubles(s.h))
}

// Step updates H from XᵀW, and ends training if the objective has stopped falling.
func (s *solver) Step(round param.Round, xtw []float32) {
	k, weight := s.topics(), s.sums.weight
	l1, l2 := s.penalties(round)
	nnls := topicmath.NewLeastSquares(s.sums.gram, k, l2*weight)
	copy(s.hessian, s.sums.gram)
	for i := 0; i < len(s.hessian); i += k + 1 {
		s.hessian[i] += float64(l2 * weight)
	}
	scales := s.scales(round)
	parallel.Spans(s.columns, 8*topicmath.Lanes, len(s.h)*k, func(first, end int) {
		x, b := make([]float32, k*topicmath.Lanes), make([]float32, k*topicmath.Lanes)
		for ; first < end; first += topicmath.Lanes {
			lo, hi := first*k, min(first+topicmath.Lanes, end)*k
			toLanes(x, s.h[lo:hi], k, 0)
			toLanes(b, xtw[lo:hi], k, float32(l1*weight))
			nnls.Solve(x, b, 0.01, 10)
			fromLanes(s.h[lo:hi], x, scales)
		}
	})
	tail := s.h[s.columns*k:]
	for i := range tail {
		tail[i] = float32(s.sums.totals[i]) / scales[i]
	}
	objective := s.sums.loss + float64(weight*s.sums.penalty)
	s.done = round > 0 && !s.balances(round-1) && s.objective-objective <= s.Job.Model.Tolerance*objective
	s.objective = objective
}

// Progress implements ps.ProgressReporter.
func (s *solver) Progress(int64) optim.Progress {
	return optim.Progress{Objective: s.objective, Threshold: s.Job.Model.Tolerance * s.objective}
}

// scales returns a multiplier for each row of H. In the first rounds it equalizes that topic's L2 penalties in W and H,
// which minimizes their sum: m·‖w‖²/s² = n·s²·‖h‖² gives a fourth root. Later it is 1.
func (s *solver) scales(round param.Round) []float32 {
	k := s.topics()
	scales := slices.Repeat([]float32{1}, k)
	for i, norm := range s.sums.norms {
		if own := s.sums.gram[i*k+i]; s.balances(round) && own > 0 && norm > 0 {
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
