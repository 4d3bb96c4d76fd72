package alstrain

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// overRelaxation lengthens the items' steps (successive over-relaxation), anticipating that the users will then move
// the same way. On a quadratic, any factor between 0 and 2 still lowers the loss.
const overRelaxation = 1.7

// An item has settled, and takes no second step in its epoch, if that could gain at most settledShare of what the first has
// gained. The Hessian of an item with few events is close to the preconditioner, so this holds for most. The direction and
// the product of a settled item are 0, which takes neither computing nor, with wire.Masked, traffic.
const settledShare = 0.05

// sums are the float64 totals that workers push in the first round of an epoch, besides the items' gradients.
type sums struct {
	users square // XᵀX, the Gram matrix of the user vectors, in the basis of whitenedItems
	items square // YᵀY, the Gram matrix of the item vectors; only worker 0 contributes it
	loss  float64
	cross square // YᵀA, likewise; empty unless the items have anchors
}

func newSums(rank int) *sums {
	return &sums{users: make(square, rank*rank), items: make(square, rank*rank)}
}

func (s *sums) fields() record.Fields {
	return record.Fields{[]float64(s.users), []float64(s.items), &s.loss, []float64(s.cross)}
}

// sumWords returns the length of the sums in a push, without sums.cross.
func (o settings) sumWords() int { return 2 * (2*o.Rank*o.Rank + 1) }

func (s *sums) add(other *sums) *sums {
	linalg.AddScaled(s.users, other.users, 1)
	linalg.AddScaled(s.items, other.items, 1)
	s.loss += other.loss
	return s
}

// progress is the part of the solver's state that is the same on all ranges, and that the trainers need.
type progress struct {
	done bool
	// userBasis converts user vectors from the basis of whitenedItems to one in which XᵀX + l2·I is the identity. That
	// is the part of the Hessian that all items share, so this basis preconditions their conjugate gradients.
	userBasis square
}

func (p *progress) fields() record.Fields { return record.Fields{&p.done, []float64(p.userBasis)} }

// sentProgress is the progress as trainers pull it. Its userBasis is in float32, to which transform rounds it anyway.
type sentProgress struct {
	done      bool
	userBasis []float32
}

func (p *progress) sent() *sentProgress { return &sentProgress{p.done, linalg.Singles(p.userBasis)} }

func (p *sentProgress) fields() record.Fields { return record.Fields{&p.done, p.userBasis} }

// fieldsAt returns the first fields, which a pull has after so many rounds of an epoch. The first round has no use for
// the userBasis, which is still that of the epoch before.
func (p *sentProgress) fieldsAt(step int) record.Fields {
	if step == 0 {
		return p.fields()[:1]
	}
	return p.fields()
}

// epochStart has a range's item vectors as they were at the start of an epoch. A trainer that takes over a worker in
// the middle of the epoch fetches them as the range's Result, and solves the same users from them.
type epochStart struct {
	epoch      int // the latest epoch whose first round is complete
	vectors    []float32
	popularity []float32 // the number of users of each item
}

func (e *epochStart) fields() record.Fields { return record.Fields{&e.epoch, e.vectors, e.popularity} }

// itemSolver improves the vectors of some items. It implements ps.Solver.
type itemSolver struct {
	settings
	progress
	start epochStart
	step  int     // the number of completed rounds in this epoch
	last  bool    // whether this is the last epoch
	loss  float64 // the loss at the start of this epoch
	gain  float64 // by how much the epoch before has lowered the loss; 0 if that is unknown
	// These are the state of conjugate gradients, with one row per item. During an epoch, vectors are in the basis that
	// matches userBasis, so that scores stay the same. Multiplying by modelBasis converts them back at its end.
	vectors, residuals, directions []float32
	modelBasis                     square
	sums                           *sums
	// anchors are the items' vectors in the model at model.start_from, or nil (startfrom.go).
	anchors []float32
}

// newItemSolver returns the solver for the n items from index first on, with random initial vectors.
func newItemSolver(o settings, first, n int) *itemSolver {
	k, size := o.Rank, n*o.width()
	s := &itemSolver{settings: o, sums: newSums(k), progress: progress{userBasis: make(square, k*k)}, modelBasis: make(square, k*k),
		start:   epochStart{-1, make([]float32, size), make([]float32, n)},
		vectors: make([]float32, size), residuals: make([]float32, size), directions: make([]float32, size)}
	// The elements are uniform within ±√(1+l2): the shift leaves a signed 24-bit integer, which 2⁻²³ scales to ±1. With
	// shorter vectors, a strong penalty would shrink the first epoch's users to nearly 0. balance then evens out the
	// lengths of the two sides.
	scale, seed := float32(math.Sqrt(1+o.L2))*0x1p-23, linalg.Mix(o.Seed)
	width := o.width()
	s.eachBlock(func(lo, hi int) {
		for i := lo / width; i < hi/width; i++ {
			for j := range k {
				s.vectors[i*width+j] = scale * float32(int64(linalg.Mix(seed+uint64((first+i)*k+j)))>>40)
			}
		}
	})
	return s
}

func (s *itemSolver) Weights() []float32 { return restride(s.vectors, s.width(), s.Rank) }

func (s *itemSolver) Memory() record.Fields {
	return record.Fields{s.progress.fields(), s.start.fields(), &s.step, &s.last, &s.loss,
		s.vectors, s.residuals, s.directions, []float64(s.modelBasis), s.anchors, &s.gain}
}

// Attachment returns the rows that the round's products begin with, and then the sentProgress.
func (s *itemSolver) Attachment() [][]float32 {
	rows := s.directions
	if s.step == 0 {
		rows = s.vectors
	}
	return [][]float32{rows, s.sent().fields().Append(nil)}
}

// Sums returns the layout of a round's pushes: one vector per item, and in an epoch's first round the sums. In the
// job's first round, each item's number of users follows the vectors.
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
		s.endEpoch()
	}
}

// endEpoch converts the vectors to the basis of the model.
func (s *itemSolver) endEpoch() {
	transform(s.vectors, s.vectors, s.modelBasis)
	s.eachBlock(func(lo, hi int) { flush(s.vectors[lo:hi]) })
	// The optimum of an item without users is 0, which steps along rounded directions only come near. A search for
	// similar items compares directions, and would take what is left for one.
	for item, users := range s.start.popularity {
		if users == 0 {
			clear(row(s.vectors, item, s.width()))
		}
	}
	s.step, s.done = 0, s.last
}

// expectedGain returns by how much this epoch is likely to lower the loss, given the gains of the two before it. Gains
// shrink by a roughly constant factor.
func expectedGain(earlier, latest float64) float64 {
	// A gain that has shrunk by more than this factor is more likely an epoch that has overshot.
	const leastFactor = 0.125
	// A loss that has clearly risen is no sign of convergence, but of users that were solved too roughly.
	if latest <= 0 || latest >= earlier {
		return math.Abs(latest)
	}
	return latest * max(leastFactor, latest/earlier)
}

// eachBlock calls part in parallel, with the bounds of each block of rows in the solver's matrices.
func (s *itemSolver) eachBlock(part func(lo, hi int)) {
	parallel.Spans(len(s.vectors), blockRows*s.width(), len(s.vectors), part)
}

// beginEpoch balances the factors, changes to the preconditioned basis, and starts conjugate gradients. gradients has
// the part of each item's gradient that is due to its events. The rest is the item's own vector, since XᵀX + l2·I is
// the identity in that basis.
func (s *itemSolver) beginEpoch(gradients []float32) {
	s.start.epoch++
	gain := s.loss - s.sums.loss
	converges := s.Tolerance > 0 && s.start.epoch > 2 && expectedGain(s.gain, gain) <= s.Tolerance*s.sums.loss
	s.last = converges || s.start.epoch == s.Epochs-1
	s.loss = s.sums.loss
	s.gain = gain
	s.eachBlock(func(lo, hi int) { copy(s.start.vectors[lo:hi], s.vectors[lo:hi]) })

	_, whitening := s.sums.items.factor(s.L2)
	forUsers, forItems := balance(s.sums.users, s.sums.items.in(whitening))
	r, inverse := s.sums.users.in(forUsers).factor(s.L2)
	s.userBasis, s.modelBasis = forUsers.times(inverse), inverse.transposed()
	balancing := whitening.times(forItems)
	if s.last && s.anchors != nil {
		s.modelBasis = s.modelBasis.times(nearestRotation(balancing.transposed().times(s.sums.cross)))
	}
	transform(s.vectors, s.start.vectors, balancing.times(r.transposed()))

	transform(s.residuals, gradients[:len(s.residuals)], s.userBasis)
	s.eachBlock(func(lo, hi int) {
		linalg.AddTo(s.residuals[lo:hi], s.vectors[lo:hi])
		linalg.Scale(s.residuals[lo:hi], -1)
		copy(s.directions[lo:hi], s.residuals[lo:hi])
	})
}

// descend takes one conjugate gradient step for each item. products has the part of each item's Hessian-direction
// product that is due to its events; the rest is the direction itself.
func (s *itemSolver) descend(products []float32) {
	width, relaxation := s.width(), float32(overRelaxation)
	// Over-relaxation would keep part of the random start in the first epoch, and overshoot the result in the last.
	if s.start.epoch == 0 || s.last {
		relaxation = 1
	}
	s.eachBlock(func(lo, hi int) {
		q := make([]float32, width)
		for i := lo / width; i < hi/width; i++ {
			r, p := row(s.residuals, i, width), row(s.directions, i, width)
			linalg.Add(q, p, row(products, i, width))
			rr := linalg.DotSingles(r, r)
			length, next := conjugateStep(row(s.vectors, i, width), r, p, q, rr, relaxation)
			// The step has gained length·rr. The Hessian is at least the identity, so at most next is left to gain.
			if next <= settledShare*float64(length)*rr {
				clear(r)
				clear(p)
			}
		}
	})
}
