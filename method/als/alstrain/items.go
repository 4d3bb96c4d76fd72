package alstrain

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/record"
)

// overRelaxation lengthens the step of the items, in anticipation of the users that will follow them. Any factor below 2
// lowers the loss.
const overRelaxation = 1.7

// sums are the float64s of a contribution to the first round of an epoch.
type sums struct {
	users square // the Gram matrix of the users, in the basis of whitenedItems
	items square // that of the items, from worker 0
	loss  float64
}

func newSums(rank int) *sums {
	return &sums{users: make(square, rank*rank), items: make(square, rank*rank)}
}

func (s *sums) fields() record.Fields {
	return record.Fields{[]float64(s.users), []float64(s.items), &s.loss}
}

func (s *sums) add(other *sums) *sums {
	linalg.AddScaled(s.users, other.users, 1)
	linalg.AddScaled(s.items, other.items, 1)
	s.loss += other.loss
	return s
}

// progress follows the vectors in an attachment. It is the same on all ranges.
type progress struct {
	done bool
	// userBasis takes the users from the basis of whitenedItems to one in which their part of the Hessian, with the penalty,
	// is the identity. That preconditions the conjugate gradients.
	userBasis square
}

func (p *progress) fields() record.Fields { return record.Fields{&p.done, []float64(p.userBasis)} }

// epochStart is the Result of a range, from which a trainer rebuilds its users in the middle of an epoch.
type epochStart struct {
	epoch      int // the last one whose first round is complete
	vectors    []float32
	popularity []float32 // the number of users of each item
}

func (e *epochStart) fields() record.Fields { return record.Fields{&e.epoch, e.vectors, e.popularity} }

// itemSolver improves the vectors of some items. It implements ps.Solver and ps.ResultState.
type itemSolver struct {
	settings
	progress
	start epochStart
	step  int     // the rounds of the epoch that are complete
	last  bool    // no epoch follows
	loss  float64 // at the start of the epoch
	// Within an epoch these are in the dual of userBasis, from which modelBasis leads back.
	vectors, residuals, directions []float32
	modelBasis                     square
	sums                           *sums
}

// newItemSolver starts n items, from the first on, with random vectors.
func newItemSolver(o settings, first, n int) *itemSolver {
	k, size := o.Rank, n*o.width()
	s := &itemSolver{settings: o, sums: newSums(k), progress: progress{userBasis: make(square, k*k)}, modelBasis: make(square, k*k),
		start:   epochStart{-1, make([]float32, size), make([]float32, n)},
		vectors: make([]float32, size), residuals: make([]float32, size), directions: make([]float32, size)}
	// The vectors are so long that the penalty does not erase the first users, and the balance then corrects that.
	scale, seed := float32(math.Sqrt(1+o.L2))*0x1p-23, linalg.Mix(o.Seed)
	for i := range n {
		for j := range k {
			s.vectors[i*o.width()+j] = scale * float32(int64(linalg.Mix(seed+uint64((first+i)*k+j)))>>40)
		}
	}
	return s
}

func (s *itemSolver) Weights() []float32 { return restride(s.vectors, s.width(), s.Rank) }

func (s *itemSolver) Result() []float32 { return s.start.fields().Append(nil) }

func (s *itemSolver) Memory() record.Fields {
	return record.Fields{s.progress.fields(), s.start.fields(), &s.step, &s.last, &s.loss,
		s.vectors, s.residuals, s.directions, []float64(s.modelBasis)}
}

func (s *itemSolver) Attachment() [][]float32 {
	if s.step == 0 {
		return [][]float32{s.vectors, s.progress.fields().Append(nil)}
	}
	return [][]float32{s.directions, s.progress.fields().Append(nil)}
}

// Sums describes a vector for each item. The popularity follows them in the job's first round.
func (s *itemSolver) Sums(round param.Round) (int, record.Fields) {
	switch {
	case round == 0:
		return len(s.vectors) + len(s.start.popularity), s.sums.fields()
	case round%roundsPerEpoch == 0:
		return len(s.vectors), s.sums.fields()
	}
	return len(s.vectors), nil
}

func (s *itemSolver) Step(_ param.Round, floats []float32) {
	copy(s.start.popularity, floats[len(s.vectors):])
	if s.step == 0 {
		s.beginEpoch(floats)
	} else {
		s.descend(floats)
	}
	s.step++
	if s.step == roundsPerEpoch {
		transform(s.vectors, s.modelBasis)
		flush(s.vectors)
		s.step, s.done = 0, s.last
	}
}

// beginEpoch starts the conjugate gradients from the events' part of the gradients.
func (s *itemSolver) beginEpoch(gradients []float32) {
	s.start.epoch++
	converged := s.Tolerance > 0 && s.start.epoch > 2 && s.loss-s.sums.loss <= s.Tolerance*s.sums.loss
	s.last, s.loss = converged || s.start.epoch == s.Epochs-1, s.sums.loss
	copy(s.start.vectors, s.vectors)

	_, whitening := s.sums.items.factor(s.L2)
	forUsers, forItems := balance(s.sums.users, s.sums.items.in(whitening))
	r, inverse := s.sums.users.in(forUsers).factor(s.L2)
	s.userBasis, s.modelBasis = forUsers.times(inverse), inverse.transposed()
	transform(s.vectors, whitening.times(forItems).times(r.transposed()))

	copy(s.residuals, gradients)
	transform(s.residuals, s.userBasis)
	parallel.Spans(len(s.vectors), blockRows*s.width(), len(s.vectors), func(lo, hi int) {
		linalg.AddTo(s.residuals[lo:hi], s.vectors[lo:hi])
		linalg.Scale(s.residuals[lo:hi], -1)
		copy(s.directions[lo:hi], s.residuals[lo:hi])
	})
}

// descend takes a step for each item, given the events' part of the product of its Hessian and its direction.
func (s *itemSolver) descend(products []float32) {
	width, relaxation := s.width(), float32(overRelaxation)
	if s.start.epoch == 0 || s.last { // the random start is to be forgotten, and the result not to overshoot
		relaxation = 1
	}
	parallel.Spans(len(s.vectors)/width, blockRows, len(s.vectors), func(lo, hi int) {
		q := make([]float32, width)
		for i := lo; i < hi; i++ {
			r, p := row(s.residuals, i, width), row(s.directions, i, width)
			linalg.Add(q, p, row(products, i, width))
			conjugateStep(row(s.vectors, i, width), r, p, q, linalg.DotSingles(r, r), relaxation)
		}
	})
}
