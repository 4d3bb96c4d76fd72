package irls

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
)

// The progress of a solver.
const (
	points    = iota // that were accepted
	objective        // at the accepted point
	decrement        // the squared Newton decrement there
	share            // of the Newton step that is tried
	firstLoss        // at the first point
	progressSize
)

// solver is the server half. All its slices are views of memory, which begins with the order.
type solver struct {
	*Method
	order
	memory, progress []float64
	totals           []float64 // of the last pass
	accepted         []float64
	sizes            []float64 // the root mean square of the nonzeros of each column
	estimated        []float64 // 1 for the parameters that are not left out
	matrices         [scores + 1]triangle
}

func (m *Method) memorySize() int {
	matrices := 3
	if m.canonical() {
		matrices = 2
	}
	return m.orderSize() + progressSize + totalCount + 3*m.n + matrices*packed(m.n)
}

func (m *Method) solverOf(memory []float64) *solver {
	s, rest := &solver{Method: m, order: m.orderOf(memory), memory: memory}, memory[m.orderSize():]
	next := func(n int) (part []float64) {
		part, rest = rest[:n:n], rest[n:]
		return part
	}
	s.progress, s.totals, s.accepted, s.sizes, s.estimated = next(progressSize), next(totalCount), next(m.n), next(m.n), next(m.n)
	s.matrices[hessian], s.matrices[scores] = next(packed(m.n)), next(packed(m.n))
	if s.matrices[information] = s.matrices[hessian]; !m.canonical() {
		s.matrices[information] = next(packed(m.n))
	}
	return s
}

const (
	// A column is collinear if less than this share of its sum of squares is independent of those before it.
	// Below that, the rounding of its values to float32 would show in the estimates.
	collinearShare = 1e-10
	// singularShare is the same for later passes, whose weights may differ by many orders of magnitude.
	singularShare = 1e-14
	// The method has converged at a squared Newton decrement of this share of the deviance of a row. The step
	// is then about a ten-thousandth of a standard error.
	tolerance = 1e-8
	// If margins still run away at this share of the null deviance of a row, the data is separated.
	separationTolerance = 1e-7
)

// take takes the sums of all workers, and sets the next order.
func (s *solver) take(x sums) {
	doing := int(s.head[task])
	if doing > scores {
		return
	}
	from, _ := s.bandOf(s.order)
	copy(s.matrices[doing][from:], x.band)
	rejected := doing == hessian && !s.improves(x)
	if s.head[band]++; int(s.head[band]) < len(s.bands)-1 && !rejected {
		return
	}
	s.head[band] = 0
	copy(s.totals, x.totals)
	switch {
	case rejected:
		s.backtrack(x)
	case doing != hessian:
		s.head[task]++
	case s.progress[points] > 0 || s.begin(x):
		s.advance(x)
	}
}

// penalty returns the L2 strength against the sum of the losses.
func (s *solver) penalty(totals []float64) float64 { return float64(s.l2 * totals[weight]) }

func (s *solver) value(x sums) float64 {
	return x.totals[loss] + float64(s.penalty(x.totals)/2*linalg.Dot(s.point[:s.n-1], s.point[:s.n-1]))
}

// improves reports whether the point is accepted. Near the optimum, differences of losses are lost in rounding.
func (s *solver) improves(x sums) bool {
	p := s.progress
	return p[points] == 0 || s.value(x) <= p[objective] || x.totals[loss] < overflow && p[decrement] <= float64(1e-10*p[firstLoss])
}

// backtrack shortens the step, by quadratic interpolation.
func (s *solver) backtrack(x sums) {
	p := s.progress
	promised := float64(p[share] * p[decrement])
	shorter := max(0.1, min(0.5, promised/float64(2*(s.value(x)-p[objective]+promised))))
	p[share] *= shorter
	for i := range s.step {
		s.step[i] *= shorter
		s.point[i] = s.accepted[i] + s.step[i]
	}
}

// begin decides which parameters are estimated, and reports whether all Required ones can be.
func (s *solver) begin(x sums) bool {
	s.progress[firstLoss] = x.totals[loss]
	candidates := []int{s.n - 1}
	for i, n := range x.counts {
		if s.sizes[i] = math.Sqrt(x.squares[i] / max(1, n)); n > 0 && i < s.n-1 && s.roles[i] != param.Reference {
			candidates = append(candidates, i)
		}
	}
	slices.SortStableFunc(candidates[1:], func(a, b int) int { return cmp.Compare(s.roles[a], s.roles[b]) })
	for _, i := range candidates {
		s.estimated[i] = 1
	}
	factor := s.matrices[hessian].pick(candidates)
	for _, at := range factor.factor(len(candidates), collinearShare) {
		switch i := candidates[at]; {
		case at == 0:
		case s.roles[i] != param.Required:
			s.estimated[i] = 0
		case s.l2 == 0:
			s.fail(collinear, candidates, factor.dependence(at))
			return false
		}
	}
	return true
}

// fail ends the method. Workers get a direction of some parameters, in units of the margin.
func (s *solver) fail(why float64, parameters []int, direction []float64) {
	s.head[task] = why
	clear(s.step)
	for at, x := range direction {
		s.step[parameters[at]] = float64(x * s.sizes[parameters[at]])
	}
}

// parameters returns those that are estimated, the bias first.
func (s *solver) parameters() []int {
	all := []int{s.n - 1}
	for i, is := range s.estimated[:s.n-1] {
		if is > 0 {
			all = append(all, i)
		}
	}
	return all
}

// factorize returns the Cholesky factor of a matrix with the penalty, and its dependent rows.
func (s *solver) factorize(matrix int, parameters []int) (triangle, []int) {
	t := s.matrices[matrix].pick(parameters)
	for i := 1; i < len(parameters); i++ {
		t.row(i)[i] += s.penalty(s.totals)
	}
	return t, t.factor(len(parameters), singularShare)
}

// advance accepts the point, and takes a Newton step from it.
func (s *solver) advance(x sums) {
	p, parameters := s.progress, s.parameters()
	p[points], p[objective], p[share] = p[points]+1, s.value(x), 1
	copy(s.accepted, s.point)
	factor, dependent := s.factorize(hessian, parameters)
	step := make([]float64, len(parameters))
	for at, i := range parameters {
		if step[at] = -x.gradient[i]; at > 0 {
			step[at] -= float64(s.penalty(x.totals) * s.point[i])
		}
	}
	factor.forward(step)
	before := p[decrement]
	p[decrement] = linalg.Dot(step, step)
	factor.backward(step)
	running := s.separable() && s.l2 == 0 && x.totals[runaways] > 0
	// Near a maximum the decrement falls quadratically, and under separation only by a constant factor.
	endless := before <= separationTolerance*p[firstLoss]/x.totals[rows] && p[decrement] >= before/100
	if running && (dependent != nil || endless) {
		for at, i := range parameters {
			step[at] = s.step[i]
		}
		s.fail(separated, parameters, step)
		return
	}
	for at, i := range parameters {
		s.step[i], s.point[i] = step[at], s.point[i]+step[at]
	}
	small := p[decrement] <= max(tolerance*x.totals[loss]/x.totals[rows], 1e-22*p[firstLoss])
	if s.advanceNull(x.totals) && small && !running {
		copy(s.accepted, s.point)
		if s.head[dispersion], s.head[task] = s.dispersion(len(parameters)), scores; !s.canonical() {
			s.head[task] = information
		}
	}
}

// advanceNull takes a Newton step of the null model, and reports whether that has converged. No curvature changes
// by more than the factor e within 1, so a step up to that length always descends.
func (s *solver) advanceNull(totals []float64) bool {
	step := -totals[nullSlope] / max(totals[nullCurvature], math.SmallestNonzeroFloat64)
	if !s.normal() {
		step = max(-1, min(1, step))
	}
	s.head[nullBias] += step
	return s.normal() || math.Abs(step) < 1e-4
}

// dispersion returns that of a model with so many parameters: 1, or Pearson's estimate.
func (s *solver) dispersion(parameters int) float64 {
	if s.fixedDispersion() {
		return 1
	}
	return max(s.totals[pearson]/max(1, s.totals[rows]-float64(parameters)), 1e-300)
}
