package pilot

import (
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/rows/batch"
)

const (
	// A stage makes usualPasses over a subsample of usualWork, and up to maxPasses over a smaller one.
	usualPasses, maxPasses = 50, 300
	// It ends sooner when the last memory passes have lowered the objective by less than tolerance times its value, and
	// times the gain over the null model. The objective may rise, but not above all of those passes.
	memory, tolerance = 8, 2e-3
)

// penalized returns the fit that a full-batch optimizer would reach with the penalties of a model. It starts at f, a good
// fit of the same linear kind. So if it ends early, it errs in favor of the penalties.
func (f *fit) penalized(m *job.Model) *fit {
	x := f.problem
	units := *x.plan.Scaling
	units.RawPenalty = true
	penalty := units.Penalty(x.plan.Keys)
	factors := x.penaltyFactors(penalty)
	s := &solver{problem: x, l1: make([]float64, x.keys), l2: make([]float64, x.keys)}
	for key := range x.penalizedKeys() {
		factor := 1.0
		if factors != nil {
			factor = float64(factors[key])
		}
		s.l1[key], s.l2[key] = penalty.L1(m.L1)*factor, m.L2*factor*factor
	}
	var weights [][]float32
	for k, part := range x.parts {
		weights = append(weights, s.solve(part.whole(), f.weights[k], m.L1 != 0))
	}
	return x.validate(weights)
}

// solver minimizes a penalized loss by proximal gradient steps of Barzilai-Borwein length (Wright, Nowak, Figueiredo,
// "Sparse reconstruction by separable approximation", 2009). The step of each key is divided by the mean square of its
// column, so that rare features converge as fast as frequent ones.
type solver struct {
	*problem
	l1, l2 []float64 // the strengths of each key, in standardized units
	boost  float64   // multiplies l1 in the current stage
}

// point is a model with its objective, and the gradient of its mean loss.
type point struct {
	weights, gradient []float32
	objective         float64
}

// solve returns the best weights that it finds for the rows of a block. A weak L1 penalty would take thousands of passes
// to zero the weights of a dense start, so it is approached in stages from a stronger one.
func (s *solver) solve(b *batch.Block, start []float32, hasL1 bool) []float32 {
	boosts, weights := []float64{1}, start
	if hasL1 {
		boosts = []float64{25, 5, 1}
	}
	for _, s.boost = range boosts {
		weights = s.minimize(b, start, weights)
	}
	return weights
}

// minimize is one stage of solve. It begins at the best of some starting points and the null model.
func (s *solver) minimize(b *batch.Block, starts ...[]float32) []float32 {
	scales := s.meanSquares(b)
	null := s.at(b, make([]float32, s.keys))
	current := null
	for _, start := range starts {
		if p := s.at(b, start); p.objective < current.objective {
			current = p
		}
	}
	best, recent := current, []float64{current.objective}
	length := float64(b.Rows()) / float64(len(b.Values)) // all columns of a row may move its margin the same way
	work := s.folds * (len(b.Values)*s.plan.Width + s.keys)
	for range max(usualPasses, min(maxPasses, usualPasses*usualWork/work)) {
		next := s.at(b, s.step(current, scales, length))
		if !(next.objective <= slices.Max(recent)) {
			length /= 4
			continue
		}
		length = stepLength(current, next, scales, length)
		current = next
		if current.objective < best.objective {
			best = current
		}
		recent = append(recent[max(0, len(recent)+1-memory):], current.objective)
		negligible := tolerance * min(null.objective-best.objective, math.Abs(best.objective))
		if len(recent) == memory && slices.Max(recent)-best.objective <= negligible {
			break
		}
	}
	return best.weights
}

// meanSquares returns that of each key's column. A column that the block lacks counts as if one row had it.
func (s *solver) meanSquares(b *batch.Block) []float64 {
	sums := make([]float64, len(s.columns)+1)
	for at, i := range b.Index {
		sums[b.Columns[i]] += float64(b.Values[at] * b.Values[at])
	}
	scales := make([]float64, s.keys)
	for key := range scales {
		if scales[key] = sums[key/s.plan.Width] / float64(b.Rows()); scales[key] == 0 {
			scales[key] = 1 / float64(b.Rows())
		}
	}
	return scales
}

// at evaluates some weights in one pass.
func (s *solver) at(b *batch.Block, weights []float32) *point {
	sums, loss := s.gradient.Learn(b, s.pull(b, weights, 1))
	p := &point{weights: weights, gradient: make([]float32, s.keys), objective: loss / float64(b.Rows())}
	s.push(p.gradient, b, sums)
	linalg.Scale(p.gradient, 1/float32(b.Rows()))
	for key, weight := range weights {
		w := float64(weight)
		p.objective += float64(s.boost*s.l1[key]*math.Abs(w)) + float64(s.l2[key]/2*w*w)
	}
	return p
}

// step returns the weights after a step along the gradient, and an implicit one on the penalties.
func (s *solver) step(from *point, scales []float64, length float64) []float32 {
	weights := make([]float32, s.keys)
	for key := range weights {
		rate := length / scales[key]
		w := float64(from.weights[key]) - float64(rate*float64(from.gradient[key]))
		size := max(0, math.Abs(w)-float64(rate*s.boost*s.l1[key]))
		weights[key] = float32(math.Copysign(size, w) / (1 + float64(rate*s.l2[key])))
	}
	return weights
}

// stepLength returns the inverse of the curvature between two points. Where there is none, it doubles the last length.
func stepLength(from, to *point, scales []float64, last float64) float64 {
	var distance, curvature float64
	for key, scale := range scales {
		moved := float64(to.weights[key] - from.weights[key])
		distance += float64(scale * moved * moved)
		curvature += float64(moved * float64(to.gradient[key]-from.gradient[key]))
	}
	if !(curvature > 0) {
		return 2 * last
	}
	return distance / curvature
}
