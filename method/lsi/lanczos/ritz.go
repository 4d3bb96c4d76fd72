package lanczos

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
)

// This file has the Rayleigh-Ritz step of the iteration. If T = VᵀAᵀAV has the eigenvalue θ with the eigenvector y,
// then θ and V·y approximate an eigenvalue of AᵀA and its eigenvector, and are called a Ritz pair. Worker 0 computes
// these pairs at each convergence check (Lanczos.check), and goal says which of them must converge.
//
// A is the data matrix, and the method wants its Topics largest singular values, which are the roots of these
// eigenvalues. V is the orthonormal Lanczos basis, with p.m columns in blocks of Block. A cycle is one iteration from
// random directions. What it cannot resolve is left to a later cycle, whose V begins with p.locked locked columns: the
// eigenvectors that have converged so far. A column is empty, and has 0 on the diagonal of T, if the iteration found no
// independent direction for it. When V is full, a restart keeps restartSize Ritz vectors.

// ritzPairs are the approximate eigenvalues and eigenvectors of AᵀA that the basis contains. The locked columns are
// such vectors already. The others come from the part of T that belongs to the active columns: those that are neither
// locked nor empty.
type ritzPairs struct {
	// m is the number of columns of the basis.
	m int
	// locked has the eigenvalues of the locked columns.
	locked []float64
	// active has the indices of the active columns.
	active []int
	// spectrum decomposes the active part of T. It is nil if there is no active column, and so are the fields below.
	spectrum *linalg.Spectrum
	// values has the eigenvalues of the active part, in descending order.
	values []float64
	// vectors has its eigenvectors as columns: either all rows, or only the last ones, which suffice for the residuals.
	vectors []float64
	// residuals has ‖AᵀA·x - θ·x‖ for each of the values θ and its Ritz vector x.
	residuals []float64
}

// newRitzPairs decomposes the m×m matrix T, which it overwrites. r is the b×b matrix R of the Lanczos relation: the
// part of AᵀA times V's last block that lies outside V is Q·R, where Q is the next, orthonormal block. whole says that
// the vectors will surely be needed.
func newRitzPairs(p position, t, r []float64, b int, whole bool) *ritzPairs {
	s := &ritzPairs{m: p.m}
	for i := range p.m {
		if i < p.locked {
			s.locked = append(s.locked, t[i*p.m+i])
		} else if t[i*p.m+i] > 0 {
			s.active = append(s.active, i)
		}
	}
	n := len(s.active)
	if n == 0 {
		return s
	}
	part := t[:0]
	for _, i := range s.active {
		for _, j := range s.active {
			part = append(part, t[i*p.m+j])
		}
	}
	rows := min(b, n)
	if whole {
		rows = n
	}
	s.spectrum = linalg.NewSpectrum(part, n)
	s.values, s.vectors = s.spectrum.Eigen(rows)
	// By the Lanczos relation a residual is ‖R·y‖, where y has the eigenvector's elements for the last block.
	ends := make([]float64, b*n)
	for row, i := range s.active[n-rows:] {
		if i >= p.m-b {
			copy(ends[(i-p.m+b)*n:], s.vectors[row*n:][:n])
		}
	}
	s.residuals = make([]float64, n)
	// ends has these y as its n columns, with 0 for inactive columns of the block. product is the b×n matrix R·ends.
	for i, x := range product(r, ends, n) {
		s.residuals[i%n] += float64(x * x)
	}
	for i := range n {
		// Rounding may make an eigenvalue 0 or negative. tiny stands for 0 where a number must be positive.
		s.values[i] = max(s.values[i], tiny)
		s.residuals[i] = math.Sqrt(s.residuals[i])
	}
	return s
}

// ritzPair identifies one of the ritzPairs.
type ritzPair struct {
	// index is its position among the locked pairs followed by the active ones.
	index int
	// value is its eigenvalue.
	value float64
}

// all returns the locked pairs followed by the active ones.
func (s *ritzPairs) all() (pairs []ritzPair) {
	for i, value := range slices.Concat(s.locked, s.values) {
		pairs = append(pairs, ritzPair{i, value})
	}
	return pairs
}

// descending returns all pairs, with the largest value first.
func (s *ritzPairs) descending() []ritzPair {
	pairs := s.all()
	slices.SortStableFunc(pairs, func(a, b ritzPair) int { return cmp.Compare(b.value, a.value) })
	return pairs
}

// combination returns the m×n matrix Y for which V·Y has the vectors of the first n pairs, followed by a row with their
// values. If there are fewer pairs, the last columns are 0.
func (s *ritzPairs) combination(pairs []ritzPair, n int) []float64 {
	size := len(s.active)
	// newRitzPairs has computed only the last rows of the eigenvectors.
	if len(s.vectors) < size*size {
		_, s.vectors = s.spectrum.Eigen(size)
	}
	y := make([]float64, (s.m+1)*n)
	for column, pair := range pairs[:min(n, len(pairs))] {
		y[s.m*n+column] = pair.value
		if pair.index < len(s.locked) {
			y[pair.index*n+column] = 1
			continue
		}
		for row, i := range s.active {
			y[i*n+column] = s.vectors[row*size+pair.index-len(s.locked)]
		}
	}
	return y
}

// countFrom returns how many of the values are at least least.
func countFrom(values []float64, least float64) (n int) {
	for _, value := range values {
		if value >= least {
			n++
		}
	}
	return n
}

// maxCycleRatio is the largest ratio of singular values that one cycle resolves. The rounding errors of a float32 basis
// are relative to its largest eigenvalue, so beside a smaller one they grow with the square of this ratio.
const maxCycleRatio = 500

// goal returns how many of the active pairs must converge in this cycle, and how many leading topics are then complete,
// so that no larger value can be missing. last is the eigenvalue of the last topic.
func (l *Lanczos) goal(p position, s *ritzPairs, last float64) (needed, complete int) {
	// The active pairs that are among the topics are those with at least the last topic's value.
	needed = min(countFrom(s.values, last), l.Topics)
	complete = l.Topics
	// If the last topic is a locked one, an active value below it might still rise above it, since Ritz values grow as
	// they converge. So one more pair must converge.
	if slices.Contains(s.locked, last) {
		needed = min(needed+1, len(s.values))
	}
	// endAt limits the goal to the first n active pairs, and leaves the rest to a later cycle. The complete topics are
	// then these n, and the locked ones that are at least as large.
	endAt := func(n int) {
		needed = n
		complete = min(complete, n+countFrom(s.locked, s.values[n-1]))
	}
	// If the topics span more than one cycle resolves, it aims only at those within the factor ownScale (32) of its
	// largest singular value.
	if needed > 0 && s.values[0] > maxCycleRatio*maxCycleRatio*last {
		endAt(countFrom(s.values, s.values[0]/(ownScale*ownScale)))
	}
	// No more pairs can converge than a restart keeps. restartSize includes the locked columns. It is the topics plus a
	// quarter of V's other columns, or half in a later cycle or an enlarged basis, rounded down to whole blocks.
	if kept := l.restartSize(p) - p.locked; needed > kept {
		endAt(kept)
	}
	// A Krylov space has at most Block copies of an eigenvalue, except by chance. So if it has about that many, others
	// may be missing. That matters only if they would displace clearly smaller values. "About that many" is seven
	// eighths of a block, and clearly is the last topic's value plus the relative Tolerance of convergence. The goal
	// ends after the first such run of equal values, so that the next cycle looks for further copies.
	copies := max(2, l.Block-l.Block/8)
	clearly := float64(last * (1 + max(5e-5, l.Tolerance)))
	for i, n := 0, needed; i < n && i+copies <= len(s.values) && s.values[i] > clearly; i++ {
		if s.equal(i, i+copies-1) {
			end := i + copies
			for end < n && s.equal(i, end) {
				end++
			}
			endAt(min(end, n))
		}
	}
	return needed, complete
}

// equal reports whether the active values i and j, with i < j, are too close to be told apart at their residuals and at
// the rounding errors of the cycle. Values that differ by more than 0.2% never count as equal, however large their
// residuals are.
func (s *ritzPairs) equal(i, j int) bool {
	// A Ritz value lies within its residual of some eigenvalue, and the test allows 50 times the largest residual from i
	// to j. unitRoundoff, 2⁻²⁴, is the relative error of rounding to float32, in which the basis is stored. That error
	// is relative to the cycle's largest value. A further millionth of value j is allowed in any case.
	uncertain := float64(50*slices.Max(s.residuals[i:j+1])) + float64(unitRoundoff*s.values[0])
	return s.values[i]-s.values[j] <= min(uncertain+float64(1e-6*s.values[j]), 2e-3*s.values[j])
}
