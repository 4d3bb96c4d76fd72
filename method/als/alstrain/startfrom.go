package alstrain

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method/als"
)

// This file has what als takes from the model at model.start_from: its settings, its item vectors as a start, and their
// basis.
//
// Rotating all vectors changes neither a score nor the penalty, and balance rotates them to their principal axes in
// every epoch. These axes swap and change their signs from day to day. So the last epoch rotates the vectors Y to where
// they are nearest to the earlier ones, the anchors A. That is the orthogonal Procrustes problem, which needs only YᵀA.

// Offer implements warmstart.Offerer.
func (Hooks) Offer(earlier *warmstart.EarlierJob, j *job.Job) warmstart.Offer {
	was, is := &earlier.Model, &j.Model
	o := warmstart.Offer{Parameters: job.OnServers, Rank: was.Rank, Searched: job.Searched{
		Rank:       warmstart.Chosen[int](earlier, "model.rank"),
		L2:         warmstart.Chosen[float64](earlier, "model.l2"),
		Alpha:      warmstart.Chosen[float64](earlier, "model.alpha"),
		Confidence: warmstart.Chosen[string](earlier, "model.confidence"),
	}}
	// Up to release 0.6.0, the second fit of data.refit chose model.l2 again, for its own rows.
	if first := earlier.Report.Refit; first != nil && first.Settings == nil {
		o.Searched.L2 *= job.ALSGrowth(max(1, earlier.Report.Rows), earlier.SearchRows())
	}
	o.SameIfGiven("model.rank", was.Rank, is.Rank)
	o.SameIfGiven("model.l2", was.L2, is.L2)
	o.SameIfGiven("model.alpha", was.Alpha, is.Alpha)
	o.SameIfGiven("model.confidence", was.Confidence, is.Confidence)
	return o
}

// reusedOutcome returns the outcome of an earlier search, or nil unless that has all settings that the job leaves out.
func reusedOutcome(p *plan.Plan, given settings) *outcome {
	s := p.Reuse().Searched()
	if s == nil {
		return nil
	}
	found := &outcome{Rank: cmp.Or(given.Rank, s.Rank), Reused: s, Objective: als.Objective{
		L2:         cmp.Or(given.L2, rounded(s.L2*job.ALSGrowth(s.Rows, p.TrainRows))),
		Alpha:      cmp.Or(given.Alpha, s.Alpha),
		Confidence: cmp.Or(given.Confidence, s.Confidence, als.Linear),
	}}
	// Without model.alpha, the confidence function is searched too.
	lacksConfidence := given.Alpha == 0 && cmp.Or(given.Confidence, s.Confidence) == ""
	if min(float64(found.Rank), found.L2, found.Alpha) == 0 || lacksConfidence {
		return nil
	}
	return found
}

// SetPrior implements ps.PriorState. It takes the earlier vectors of the range's items as their anchors.
func (s *state) SetPrior(vectors []float32) {
	copy(s.items.anchors, restride(vectors, s.items.Rank, s.items.width()))
}

// SetWeights implements ps.State. It starts at earlier vectors, and keeps a little of the random start: a direction in
// which all vectors are 0, and new items of only new users, would otherwise stay 0 forever.
func (s *state) SetWeights(vectors []float32) {
	const randomShare = 1e-3
	own := s.items.vectors
	linalg.Axpy(own, restride(vectors, s.items.Rank, s.items.width()), own, randomShare)
}

// joined returns the settings of the matrix [Y A], whose Gram matrix has YᵀA as its upper right block.
func (o settings) joined() settings { return settings{Rank: 2 * o.width()} }

// crossShare returns the gramShare of [Y A] for the vectors Y of the items from first on, or nil without anchors.
func (s *itemSolver) crossShare(first int, vectors []float32) []float32 {
	if s.anchors == nil {
		return nil
	}
	width := s.width()
	both := make([]float32, 0, 2*len(vectors))
	for i := range len(vectors) / width {
		both = append(append(both, row(vectors, i, width)...), row(s.anchors, i, width)...)
	}
	return s.joined().gramShare(first, both)
}

// joinCross returns YᵀA, given each range's gramShare followed by its crossShare.
func (o settings) joinCross(p *plan.Plan, shares [][]float32) (square, error) {
	joined := o.joined()
	rests := make([][]float32, len(shares))
	for id, share := range shares {
		lo, hi := o.itemsIn(p.Ranges[id])
		words := 0
		eachPiece(lo, hi, func(_, n int) {
			if n < leafItems {
				words += n * o.width()
			} else {
				words += 2 * o.Rank * o.Rank
			}
		})
		if words > len(share) {
			return nil, param.Errorf(param.Invalid, "range %d: its share of the items' Gram matrix is incomplete", id)
		}
		rests[id] = share[words:]
	}
	itemsIn := func(id int) (lo, hi int) { return o.itemsIn(p.Ranges[id]) }
	gram, err := joined.joinPieces(int(p.Train.Columns), rests, itemsIn)
	if err != nil {
		return nil, err
	}
	var cross square
	for i := range o.Rank {
		cross = append(cross, row(gram, i, joined.Rank)[o.width():][:o.Rank]...)
	}
	return cross, nil
}

// nearestRotation returns the orthogonal Q that minimizes ‖Y·Q - A‖, given m = YᵀA. It is U·Vᵀ for the singular value
// decomposition m = U·Σ·Vᵀ (Schönemann, 1966). Where m lacks full rank, any orthonormal completion of U will do.
func nearestRotation(m square) square {
	k := m.size()
	_, eigenvectors := linalg.NewSpectrum(m.transposed().times(m), k).Eigen(k)
	v := square(eigenvectors)
	u := m.times(v).transposed() // its rows are the columns of U·Σ, from the longest on
	for i := range k {
		own := row(u, i, k)
		// Some unit vector has a residual of at least 1/√k outside the rows before, so this ends.
		for axis := 0; !orthonormalize(own, u[:i*k]) && axis < k; axis++ {
			clear(own)
			own[axis] = 1
		}
	}
	return u.transposed().times(v.transposed())
}

// orthonormalize makes x a unit vector that is orthogonal to the orthonormal rows of basis. It reports false if so
// little of x is left that rounding errors would decide its direction.
func orthonormalize(x, basis []float64) bool {
	const leastShare = 1e-4
	before := math.Sqrt(linalg.Dot(x, x))
	for range 2 { // the second time removes the rounding errors of the first
		for b := range slices.Chunk(basis, len(x)) {
			linalg.AddScaled(x, b, -linalg.Dot(x, b))
		}
	}
	norm := math.Sqrt(linalg.Dot(x, x))
	if !(norm > leastShare*before) {
		return false
	}
	for i := range x {
		x[i] /= norm
	}
	return true
}
