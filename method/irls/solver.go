package irls

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// solver is the part of the method that runs on the parameter server. It implements ps.Solver.
type solver struct {
	*Method
	order
	iterations int     // the number of accepted points
	objective  float64 // the objective at the accepted point
	decrement  float64 // the squared Newton decrement gᵀH⁻¹g at the accepted point
	stepLength float64 // the fraction of the Newton step that is tried
	firstLoss  float64 // the loss at the starting point, which sets the scale of tolerances
	totals     totals  // the totals of the last complete pass
	accepted   []float64
	sizes      []float64 // the root mean square of the nonzeros of each column
	estimated  []bool    // false for the parameters that are fixed at 0
	matrices   [scores + 1]triangle
	sums       sums // the sums of the current round
}

func (m *Method) newSolver() *solver {
	s := &solver{Method: m, order: m.newOrder(), accepted: m.vector(), sizes: m.vector(),
		estimated: make([]bool, m.n), sums: m.newSums(nil)}
	for _, matrix := range m.matrixTasks() {
		s.matrices[matrix] = make(triangle, packed(m.n))
	}
	return s
}

// NewState implements ps.FullBatch.
func (m *Method) NewState(ps.Spec) ps.State { return &ps.DenseState{Solver: m.newSolver()} }

func (s *solver) Weights() []float32      { return linalg.Singles(s.accepted) }
func (s *solver) Attachment() [][]float32 { return [][]float32{s.order.fields().Append(nil)} }

func (s *solver) Memory() record.Fields {
	fields := record.Fields{s.order.fields(), &s.iterations, &s.objective, &s.decrement, &s.stepLength, &s.firstLoss,
		s.totals.fields(), s.accepted, s.sizes, s.estimated}
	for _, matrix := range s.matrixTasks() {
		fields = append(fields, []float64(s.matrices[matrix]))
	}
	return fields
}

// Sums describes the round's sums, and has the band decoded directly into its matrix. Once the method has ended there
// is no band.
func (s *solver) Sums(param.Round) (int, record.Fields) {
	s.sums.band = nil
	if s.task <= scores {
		from, to := s.bandBounds(s.band)
		s.sums.band = s.matrices[s.task][from:to]
	}
	return 0, s.sums.fields()
}

// Result implements ps.ResultState. Method.Fit reads it.
func (s *solver) Result() []float32 { return s.Memory().Append(nil) }

// Progress implements ps.ProgressReporter.
func (s *solver) Progress(int64) optim.Progress {
	return optim.Progress{Objective: s.objective, Measure: s.decrement, Threshold: tolerance * s.totals.loss / s.totals.rows}
}

const (
	// A column is collinear if the earlier columns explain all but this fraction of its sum of squares. Below that,
	// rounding its values to float32 would visibly affect the estimates.
	collinearShare = 1e-10
	// singularShare is the same threshold for later passes. It is lower, because the rows' weights in those may differ
	// by many orders of magnitude.
	singularShare = 1e-14
	// The method has converged when the squared Newton decrement is at most this fraction of the mean loss. The
	// decrement measures the step in standard errors, so the step is then about 1/10,000 of one.
	tolerance = 1e-8
	// The data is separated if margins still run away when the decrement is below this fraction of the initial mean
	// loss.
	separationTolerance = 1e-7
)

// Step takes the sums of a round, and sets the order for the next one.
func (s *solver) Step(param.Round, []float32) {
	if s.task > scores {
		return
	}
	x := s.sums
	rejected := s.task == hessian && !s.improves(x)
	s.band++
	if s.band < len(s.bands)-1 && !rejected {
		return
	}
	s.band = 0
	s.totals = x.totals
	switch {
	case rejected:
		s.backtrack(x)
		return
	case s.task != hessian:
		s.task++
		return
	case s.iterations == 0:
		s.begin(x)
	}
	if s.task != collinear {
		s.advance(x)
	}
}

// penalty returns the L2 strength on the scale of the summed losses.
func (s *solver) penalty(totals totals) float64 { return float64(s.l2 * totals.weight) }

func (s *solver) value(x sums) float64 {
	return x.totals.loss + float64(s.penalty(x.totals)/2*linalg.Dot(s.point[:s.n-1], s.point[:s.n-1]))
}

// improves reports whether the trial point is accepted. Near the optimum any finite loss is, since differences of
// losses are then lost in rounding.
func (s *solver) improves(x sums) bool {
	return s.iterations == 0 || s.value(x) <= s.objective || x.totals.loss < trainer.OverflowLoss && s.decrement <= float64(1e-10*s.firstLoss)
}

// backtrack shortens the step, by quadratic interpolation.
func (s *solver) backtrack(x sums) {
	promised := float64(s.stepLength * s.decrement)
	shorter := max(0.1, min(0.5, promised/float64(2*(s.value(x)-s.objective+promised))))
	s.stepLength *= shorter
	for i := range s.step {
		s.step[i] = float64(s.step[i] * shorter)
		s.point[i] = s.accepted[i] + s.step[i]
	}
}

// begin decides from the first Hessian which parameters are estimated, and drops collinear columns. It ends the method
// if a param.Required column is collinear and there is no penalty.
func (s *solver) begin(x sums) {
	s.firstLoss = x.totals.loss
	candidates := []int{s.n - 1}
	for i, n := range x.counts {
		s.sizes[i] = math.Sqrt(x.squares[i] / max(1, n))
		if n > 0 && i < s.n-1 && s.roles[i] != param.Reference {
			candidates = append(candidates, i)
		}
	}
	slices.SortStableFunc(candidates[1:], func(a, b int) int { return cmp.Compare(s.roles[a], s.roles[b]) })
	for _, i := range candidates {
		s.estimated[i] = true
	}
	factor := s.matrices[hessian].pick(candidates)
	for _, at := range factor.Factor(collinearShare) {
		switch i := candidates[at]; {
		case at == 0:
		case s.roles[i] != param.Required:
			s.estimated[i] = false
		case s.l2 == 0:
			s.fail(collinear, candidates, factor.Dependence(at))
			return
		}
	}
}

// fail ends the method with an error. It puts the direction that causes it into the order, scaled by the columns'
// sizes, so that workers can name the columns involved.
func (s *solver) fail(why task, parameters []int, direction []float64) {
	s.task = why
	clear(s.step)
	for at, x := range direction {
		s.step[parameters[at]] = float64(x * s.sizes[parameters[at]])
	}
}

// parameters returns the indices of the estimated parameters, the bias first.
func (s *solver) parameters() []int {
	all := []int{s.n - 1}
	for i, is := range s.estimated[:s.n-1] {
		if is {
			all = append(all, i)
		}
	}
	return all
}

// factorize returns the Cholesky factor of a matrix plus the L2 penalty, restricted to the given parameters, and the
// rows that are linearly dependent.
func (s *solver) factorize(matrix task, parameters []int) (linalg.Triangle, []int) {
	t := s.matrices[matrix].pick(parameters)
	for i := 1; i < len(parameters); i++ {
		t[i][i] += s.penalty(s.totals)
	}
	return t, t.Factor(singularShare)
}

// advance accepts the point, and takes a Newton step from it.
func (s *solver) advance(x sums) {
	parameters := s.parameters()
	s.iterations++
	s.objective = s.value(x)
	s.stepLength = 1
	copy(s.accepted, s.point)
	factor, dependent := s.factorize(hessian, parameters)
	step := make([]float64, len(parameters))
	for at, i := range parameters {
		step[at] = -x.gradient[i]
		if at > 0 {
			step[at] -= float64(s.penalty(x.totals) * s.point[i])
		}
	}
	factor.Forward(step)
	before := s.decrement
	s.decrement = linalg.Dot(step, step)
	factor.Backward(step)
	running := s.separable && s.l2 == 0 && x.totals.runaways > 0
	// Near a maximum the decrement falls quadratically, and under separation only by a constant factor.
	endless := before <= separationTolerance*s.firstLoss/x.totals.rows && s.decrement >= before/100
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
	small := s.decrement <= max(tolerance*x.totals.loss/x.totals.rows, 1e-22*s.firstLoss)
	nullConverged := s.advanceNull(x.totals)
	if nullConverged && small && !running {
		copy(s.accepted, s.point)
		s.dispersion = s.estimateDispersion(len(parameters))
		s.task = scores
		if !s.canonical {
			s.task = information
		}
	}
}

// advanceNull takes a Newton step for the null model's bias, and reports whether it has converged. Over a distance of 1
// the curvature changes by at most a factor of e, so a step that is limited to that length always descends.
func (s *solver) advanceNull(totals totals) bool {
	step := -totals.nullGradient / max(totals.nullHessian, math.SmallestNonzeroFloat64)
	if !s.normal {
		step = max(-1, min(1, step))
	}
	s.nullBias += step
	return s.normal || math.Abs(step) < 1e-4
}

// estimateDispersion returns 1, or Pearson's estimate for a model with the given number of parameters.
func (s *solver) estimateDispersion(parameters int) float64 {
	if s.fixedDispersion {
		return 1
	}
	return max(s.totals.pearson/max(1, s.totals.rows-float64(parameters)), 1e-300)
}

// triangle is the lower triangle of a matrix, row by row.
type triangle []float64

// packed returns the number of elements in a triangle of n rows, which is also the index at which row n starts.
func packed(n int) int { return n * (n + 1) / 2 }

// at returns an element of a symmetric matrix.
func (t triangle) at(i, j int) float64 { return t[packed(max(i, j))+min(i, j)] }

// pick returns a copy of some rows and columns of a symmetric matrix, in the given order.
func (t triangle) pick(order []int) linalg.Triangle {
	out := make(linalg.Triangle, len(order))
	for a, i := range order {
		out[a] = make([]float64, a+1)
		for b, j := range order[:a+1] {
			out[a][b] = t.at(i, j)
		}
	}
	return out
}
