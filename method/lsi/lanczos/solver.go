package lanczos

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// Lanczos finds the largest singular values and right singular vectors of the matrix
// A of all rows, by thick-restart block Lanczos on AᵀA with full reorthogonalisation
// (Golub, Luk, Overton, "A block Lanczos method for computing the singular values and
// corresponding singular vectors of a matrix", 1981; Wu, Simon, "Thick-restart
// Lanczos method for large symmetric eigenvalue problems", 2000).
//
// The ranges hold an orthonormal basis V, and W = AᵀA·P for the panel P, which is the last block of V. Both have a row
// for each column of the data. Worker 0 adds up the ranges' partial sums and decides what they do next. An epoch has
// PhaseRounds rounds, which are called its phases:
//
//	0  workers multiply the panel by AᵀA; ranges compute H = NᵀW for N, the last columns of V, and G = WᵀW
//	1  W ← (W - N·H)·S;                   ranges compute H' = VᵀW and G' = WᵀW
//	2  W ← (W - V·H')·S' is the next panel, unless the iteration ends here
//
// In exact arithmetic W is orthogonal to all of V except N: the last two blocks or, in the first epoch after a restart,
// all of V. So H' is small, and float32 is enough for its products.
//
// W is orthonormalized by the factors S and S' of two Gram matrices (CholeskyQR2; Yamamoto, Nakatsukasa, Yanagisawa,
// Fukaya, 2015). The last epochs measure the result: they multiply the Ritz vectors X, a few at a time, and compute
// their singular values and residuals. Rounding to float32 can mix large components into small ones. If a
// residual exceeds the tolerance, X is refined by Rayleigh-Ritz and measured again.
type Lanczos struct {
	Topics    int     // the number of singular values and vectors wanted
	Block     int     // the number of columns in a panel
	Basis     int     // the most columns that V may have
	Tolerance float64 // the largest accepted residual ‖Aᵀu - σv‖/σ₁ of a singular triplet
	Passes    int     // the most passes over the rows, including those that measure the result
	Together  int     // the columns of X measured per pass; all at once could dominate the memory
	Seed      uint64  // the seed of the random first panel
	Center    bool    // center A, after an extra pass that finds its mean; see centering
	Update    bool    // A also includes the rows of an earlier model; see update.go
}

// PhaseRounds is the number of rounds in an epoch. A round's phase is its number modulo PhaseRounds.
const PhaseRounds = 3

type stage int

const (
	stageIterate stage = iota
	stageMeasure
	stageDone
	stageMean // with Center, this stage comes first and computes the column means
)

// position is how far the method has come. It is the same on all ranges.
type position struct {
	stage stage
	// In stageIterate, V has m columns, of which the last near form N. In stageMeasure, near is the number of columns
	// of X that have been multiplied so far, and m is Topics if X is to be refined and otherwise 0.
	m, near int
}

func (p *position) fields() record.Fields { return record.Fields{&p.stage, &p.m, &p.near} }

// header returns the fields at the start of an attachment. The first is redundant: it says whether the stage is
// stageDone.
func (p *position) header() record.Fields {
	return record.Fields{new(p.stage == stageDone), p.fields()}
}

// action is what worker 0 decides in phase 2.
type action int

const (
	extend  action = iota // the next panel joins the basis
	restart               // the best Ritz vectors become the basis, and the panel joins them
	finish                // the Ritz vectors are measured
)

// decision is the start of worker 0's contribution in phase 2.
type decision struct {
	action   action
	progress convergenceProgress
}

func (d *decision) fields() record.Fields { return record.Fields{&d.action, d.progress.fields()} }

// leafRows is the number of rows of the basis that are summed as one leaf of a linalg.TreeSum. Ranges start at
// multiples of it, so that sums do not depend on how the rows are divided among ranges.
const leafRows = 256

// New returns the method with the given settings; Basis follows from the
// others. The error is Invalid.
func New(l Lanczos) (*Lanczos, error) {
	switch {
	case l.Topics < 1 || l.Topics > MaxTopics:
		return nil, param.Errorf(param.Invalid, "model.topics %d: must be between 1 and %d", l.Topics, MaxTopics)
	case l.Block < 1 || l.Block > MaxBlock:
		return nil, param.Errorf(param.Invalid, "model.block %d: must be between 1 and %d", l.Block, MaxBlock)
	case !(l.Tolerance > 0) || l.Tolerance >= 1:
		return nil, param.Errorf(param.Invalid, "model.tolerance %v: must be above 0 and below 1", l.Tolerance)
	case l.Together < 1:
		return nil, param.Errorf(param.Invalid, "%d topics measured per pass: must be at least 1", l.Together)
	case l.Passes < MinPasses:
		return nil, param.Errorf(param.Invalid, "model.passes %d: must be at least %d", l.Passes, MinPasses)
	}
	l.Basis = (2*l.Topics + 4*l.Block) / l.Block * l.Block // a larger basis would not save any passes
	return &l, nil
}

// Bounds of the settings. One pass is needed to start, one to build a basis, and one to measure.
const (
	MinPasses = 3
	MaxTopics = 2000
	MaxBlock  = 256
)

// stride returns the number of parameters of a row: the topics, and with Center the mean.
func (l *Lanczos) stride() int {
	if l.Center {
		return l.Topics + 1
	}
	return l.Topics
}

// Slots returns the number of floats per parameter, rounded up, that the earlier model, the mean, V (later X) and W
// take together.
func (l *Lanczos) Slots() int {
	floats := l.stride() - l.Topics + l.Basis + l.Block
	if l.Update {
		floats += l.stride()
	}
	return (floats + l.stride() - 1) / l.stride()
}

// measuring returns the epochs that it takes to measure X.
func (l *Lanczos) measuring() int { return (l.Topics + l.Together - 1) / l.Together }

// width returns the number of columns in the panel that workers multiply next.
func (l *Lanczos) width(p position) int {
	switch p.stage {
	case stageMean:
		return 0
	case stageMeasure:
		return min(l.Together, l.Topics-p.near)
	}
	return l.Block
}

// terms returns the number of float64 values that are summed over all ranges for a round of the given phase.
func (l *Lanczos) terms(p position, phase int) int {
	b := l.Block
	switch {
	case phase == 0 && l.Update:
		return l.stride() * (1 + l.width(p))
	case p.stage == stageIterate:
		return []int{0, (p.near + b) * b, (p.m + b) * b}[phase]
	case p.stage == stageMeasure && p.near >= l.Topics:
		return []int{0, 4 * l.Topics, 2 * p.m * p.m}[phase]
	}
	return 0
}

// answer returns worker 0's contribution in phases 1 and 2, from the ranges' attachments without their headers. In
// phase 2 it also returns the largest residual of a wanted triplet. The error is Invalid.
func (l *Lanczos) answer(p position, round param.Round, attachments [][]float32) (answer record.Fields, residual float64, err error) {
	b, phase := l.Block, int(round)%PhaseRounds
	if p.stage == stageMean && phase == 2 {
		return nil, 1, nil
	}
	if l.terms(p, phase) == 0 {
		return nil, 0, nil
	}
	totals, rest, err := mergeSums(l.terms(p, phase), attachments)
	switch {
	case err != nil:
		return nil, 0, err
	case p.stage == stageMeasure && phase == 1:
		return record.Fields{totals}, 0, nil
	case p.stage == stageMeasure:
		z, err := l.rayleighRitz(totals)
		return record.Fields{z}, 0, err
	}
	state := workerState{r: make([]float64, b*b), h: make([]float64, p.m*b)}
	rest, err = state.sent(phase, p.m*b).Cut(rest)
	if err != nil {
		return nil, 0, param.Errorf(param.Invalid, "range 0: %w", err)
	}
	h, g := totals[:len(totals)-b*b], totals[len(totals)-b*b:]
	if phase == 1 {
		r, s, _ := l.factor(h, g, state.largest)
		return record.Fields{h, s, r}, 0, nil
	}
	state.t = linalg.FromWords(nil, rest)
	return l.decide(p.m, int(round)/PhaseRounds, h, g, state)
}

// factor returns R with RᵀR = WᵀW after the projection W ← W - V·h, its inverse S, and its rank. g is WᵀW before the
// projection.
func (l *Lanczos) factor(h, g []float64, largest float64) (r, s []float64, rank int) {
	b := l.Block
	rest := slices.Clone(g)
	linalg.AddMulTransposed(rest, negated(h), b, b, h, b)
	return linalg.Cholesky(rest, b, float64(largest*noise)*float64(largest*noise))
}

// noise is the rounding error of AᵀA·P relative to the largest eigenvalue. A direction of W that is smaller than that
// counts as linearly dependent.
const noise = 1e-9

// convergenceProgress is the result of worker 0's last convergence check. Eigendecompositions are expensive,
// so checks are scheduled for when convergence may be near.
type convergenceProgress struct {
	epoch    int     // the epoch of the last check, or 0
	residual float64 // the largest residual at the last check, or 1
	next     int     // the epoch of the next check, or 0
}

func (p *convergenceProgress) fields() record.Fields {
	return record.Fields{&p.epoch, &p.residual, &p.next}
}

// checkIsDue reports whether worker 0 checks for convergence in phase 2 of an epoch, with m columns in
// the basis and the next check scheduled for epoch next.
func (l *Lanczos) checkIsDue(m, epoch, next int) bool {
	due := next > 0 && epoch >= next
	return m > 0 && (due || m+l.Block > l.Basis || l.last(epoch))
}

// last reports whether the iteration must end with this epoch, because all remaining passes are needed for measuring.
func (l *Lanczos) last(epoch int) bool { return epoch+1+l.measuring() >= l.Passes }

// longestSkip bounds the epochs between convergence checks. Restarts also check.
const longestSkip = 32

// afterCheck schedules the next check, by extrapolating the residual geometrically to the tolerance. Convergence tends
// to accelerate, so if many epochs are predicted it skips only about a quarter of them.
func (p convergenceProgress) afterCheck(epoch int, residual, tolerance float64) convergenceProgress {
	next := convergenceProgress{epoch, residual, epoch + longestSkip}
	if p.epoch > 0 && residual < p.residual && residual > 0 {
		slope := linalg.Log(p.residual/residual) / float64(epoch-p.epoch)
		left := linalg.Log(residual/tolerance) / slope
		next.next = epoch + int(min(max(1, math.Ceil(min(left, 2+float64(left*0.25)))), longestSkip))
	}
	return next
}

// decide returns worker 0's contribution in phase 2: a decision, H', S' and the panel's columns of T = VᵀAᵀAV. For
// restart and finish, the eigenvectors of T and their eigenvalues follow. h and g are H' and G' (see Lanczos).
func (l *Lanczos) decide(m, epoch int, h, g []float64, state workerState) (answer record.Fields, residual float64, err error) {
	b := l.Block
	// Undo the scaling of phase 1, so that columns which are only rounding errors can be recognized.
	columns, half, whole := make([]float64, m*b), make([]float64, b*b), make([]float64, b*b)
	linalg.AddMul(columns, h, b, b, state.r, b)
	linalg.AddMul(half, g, b, b, state.r, b)
	linalg.AddMulTransposed(whole, state.r, b, b, half, b)
	r, s, rank := l.factor(columns, whole, state.largest)
	second := make([]float64, b*b)
	linalg.AddMul(second, state.r, b, b, s, b)
	linalg.AddScaled(columns, state.h, 1)
	if m > 0 {
		symmetrize(columns[(m-b)*b:], b)
	}
	d := decision{extend, state.progress}
	var ritz []float64
	switch {
	case m == 0 && rank == 0:
		err = l.tooManyTopics(0)
	case m == 0:
		d.progress.residual = 1
	case l.checkIsDue(m, epoch, d.progress.next):
		l.grow(state.t, m, m, columns)
		d.action, ritz, residual, err = l.checkConvergence(state.t, r, m, l.last(epoch) || rank == 0)
		d.progress = d.progress.afterCheck(epoch, residual, l.Tolerance)
	case rank == 0: // the Krylov space is exhausted
		d.progress.next = epoch + 1
	}
	return record.Fields{d.fields(), h, second, columns, ritz}, d.progress.residual, err
}

// checkConvergence computes the eigendecomposition of the m×m matrix T, and chooses the next action, which is always
// finish if end is set. ritz has the eigenvectors that the action needs, followed by their eigenvalues.
func (l *Lanczos) checkConvergence(t, r []float64, m int, end bool) (next action, ritz []float64, residual float64, err error) {
	full := m+l.Block > l.Basis
	rows := l.Block // residuals need only the last rows of the eigenvectors
	if full || end {
		rows = m
	}
	spectrum := linalg.NewSpectrum(t, m)
	values, vectors := spectrum.Eigen(rows)
	residual = l.residual(values, vectors[(rows-l.Block)*m:], r, m)
	end = end || residual <= l.Tolerance && m >= l.Topics
	next, n := restart, l.restartSize()
	switch {
	case end && (m < l.Topics || !(values[l.Topics-1] > float64(values[0]*zeroEigenvalue))):
		return finish, nil, 0, l.tooManyTopics(positive(values))
	case end:
		next, n = finish, l.Topics
	case !full:
		return extend, nil, residual, nil
	}
	if rows < m {
		_, vectors = spectrum.Eigen(m)
	}
	for i := range m {
		ritz = append(ritz, vectors[i*m:][:n]...)
	}
	return next, append(ritz, values[:n]...), residual, nil
}

// grow sets the last block of columns of the m×m matrix T, and mirrors it to the last rows. width is the row stride.
func (l *Lanczos) grow(t []float64, width, m int, columns []float64) {
	b := l.Block
	for i := range m {
		for j := range b {
			t[i*width+m-b+j], t[(m-b+j)*width+i] = columns[i*b+j], columns[i*b+j]
		}
	}
}

// symmetrize removes the asymmetry that rounding has caused.
func symmetrize(a []float64, n int) {
	for i := range n {
		for j := range i {
			mean := float64((a[i*n+j] + a[j*n+i]) * 0.5)
			a[i*n+j], a[j*n+i] = mean, mean
		}
	}
}

// zeroEigenvalue is the ratio to the largest eigenvalue of AᵀA below which an eigenvalue counts as 0.
const zeroEigenvalue = 1e-12

func positive(values []float64) (n int) {
	for n < len(values) && values[n] > float64(values[0]*zeroEigenvalue) {
		n++
	}
	return n
}

func (l *Lanczos) tooManyTopics(rank int) error {
	return param.Errorf(param.Invalid, "model.topics %d: the data has only %d nonzero singular values: set it to %d or less", l.Topics, rank, max(rank, 1))
}

// restartSize returns the number of Ritz vectors that a restart keeps. More of them speed up convergence, but
// make restarts more frequent.
func (l *Lanczos) restartSize() int {
	return min(l.Basis-l.Block, l.Topics+(l.Basis-l.Topics)/4) / l.Block * l.Block
}

// residual returns the largest ‖Aᵀu - σv‖/σ₁ among the wanted triplets. By the Lanczos relation it equals ‖R·y‖/(σ·σ₁),
// where y is the last block of the triplet's eigenvector of T, so it needs no pass over the data.
func (l *Lanczos) residual(values, ends, r []float64, m int) (largest float64) {
	if m < l.Topics {
		return 1
	}
	b := l.Block
	product := make([]float64, b*m)
	linalg.AddMul(product, r, b, b, ends, m)
	for i := range l.Topics {
		square := 0.0
		for j := range b {
			square += float64(product[j*m+i] * product[j*m+i])
		}
		scale := float64(max(values[i], 0) * values[0])
		if !(scale > 0) {
			return 1
		}
		largest = max(largest, math.Sqrt(square/scale))
	}
	return largest
}

// rayleighRitz returns the matrix Z for which the columns of X·Z are orthonormal and those of A·X·Z are orthogonal, in
// descending order of length. totals has XᵀW followed by XᵀX.
func (l *Lanczos) rayleighRitz(totals []float64) ([]float64, error) {
	k := l.Topics
	a, g := totals[:k*k], totals[k*k:]
	_, s, rank := linalg.Cholesky(g, k, 0)
	if rank < k {
		return nil, l.tooManyTopics(rank)
	}
	half, c, z := make([]float64, k*k), make([]float64, k*k), make([]float64, k*k)
	linalg.AddMul(half, a, k, k, s, k)
	linalg.AddMulTransposed(c, s, k, k, half, k)
	symmetrize(c, k)
	_, vectors := linalg.NewSpectrum(c, k).Eigen(k)
	linalg.AddMul(z, s, k, k, vectors, k)
	return z, nil
}

// improves reports whether to refine X after measuring it. That requires that X misses the tolerance, that the previous
// refinement, if any, has halved the residual, and that enough passes are left.
func (l *Lanczos) improves(epoch int, before, now []singularValue) bool {
	worst := func(x []singularValue) (r float64) {
		for _, t := range x {
			r = max(r, t.Residual)
		}
		return r
	}
	last, r := worst(before), worst(now)
	return r > l.Tolerance && (last == 0 || r < float64(last*0.5)) && epoch+l.measuring() < l.Passes
}

// singularValue is a singular value with the residual ‖Aᵀu - σv‖/σ₁ of its vectors.
type singularValue struct{ Value, Residual float64 }

// measured computes the singular values and residuals from the sums of x², x·w, w² and x³ over each column x of X and w
// of W. signs has -1 for each vector whose sum of cubes is negative, and otherwise 1. Multiplying by it makes the
// heaviest terms positive.
func (l *Lanczos) measured(totals []float64) (triplets []singularValue, signs []float32) {
	k := l.Topics
	signs = slices.Repeat([]float32{1}, k)
	xx, xw, ww, cubes := totals[:k], totals[k:2*k], totals[2*k:3*k], totals[3*k:]
	theta := func(i int) float64 { return max(xw[i]/xx[i], 0) }
	first := math.Sqrt(theta(0))
	for i := range k {
		value := math.Sqrt(theta(i))
		// For a unit vector x with the Rayleigh quotient θ, the squared residual ‖w - θx‖² equals ‖w‖² - θ².
		square := max(ww[i]/xx[i]-float64(theta(i)*theta(i)), 0)
		triplets = append(triplets, singularValue{value, math.Sqrt(square) / float64(value*first)})
		if cubes[i] < 0 {
			signs[i] = -1
		}
	}
	return triplets, signs
}
