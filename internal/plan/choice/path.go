package choice

import (
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// lbfgs completes a job whose optimizer is lbfgs. The quasi-Newton method trains it with the job's own penalty until
// run.tolerance is reached. If lbfgs was only implied by model.l1 and the data is large, it uses the looser stopping
// rule of quasi_newton, as a job without L1 would.
func (x *Problem) lbfgs(j *job.Job, p *plan.Plan) (decisions []Decision) {
	if open := p.Job.Auto; open != nil && open.SelectedBy != "" && x.PassWork() > smallPassWork {
		j.Optimizer.Kind, j.Run.Tolerance = "quasi_newton", 0
		decisions = []Decision{{"optimizer.kind", j.Optimizer.Kind, "until the loss has converged; set run.tolerance for more digits"}}
	}
	j.Run.Solver = x.solver(math.Inf(1), false)
	x.followPath(j, p)
	return decisions
}

// followPath sets up the quasi-Newton method, which trains along a regularization path from strong to weak penalties.
// j.Run.Solver and j.Run.Parts must be set already.
func (x *Problem) followPath(j *job.Job, p *plan.Plan) {
	const blocks, minBlockColumns, maxBlockKeys = 1024, 256, 1 << 22
	s := &param.PathSettings{Columns: p.Train.Columns, Outputs: p.Width, History: 8, AllKeys: !p.Train.Sparse && !p.Hashed() && !p.Wide()}
	if x.IllConditioned != nil && j.Run.Tolerance == 0 {
		j.Run.Tolerance = strictTolerance
	}
	s.Tolerance, s.Dense = j.Run.Tolerance, x.Dense
	s.BlockColumns = max(1, min(max(minBlockColumns, int(s.Columns/blocks)), maxBlockKeys/s.Outputs))
	if x.keys > 1<<17 { // with so many parameters, a long L-BFGS history would cost more than a pass over the rows
		s.History = 4
	}
	if j.Run.Parts == 1 && x.informative() < 3000 && x.PassWork() <= 2*smallPassWork { // one fold would be noisy
		j.Run.Parts = x.folds.Validating()
	}
	solver := j.Run.Solver
	switch {
	case j.Model.PenalizeBias || solver.Mean == 0:
	case x.loss.Labels == objective.Classes:
		s.Means = x.shares
	default:
		s.Means = []float64{solver.Mean}
	}
	if !x.loss.Labels.AreClasses() {
		s.MaxExcess = 50 * x.typicalLoss(solver)
	}
	if x.loss.Labels == objective.Counts && x.Deviance > 0 { // Pearson's estimate explodes on rows with a tiny mean
		solver.Dispersion = min(solver.Dispersion, s.MaxExcess)
	}
	x.setStrengths(s, j)
	s.LogLink = x.loss.Labels == objective.Counts
	s.BoundSteps = !x.documents() && !x.loss.IsLeastSquares()
	if x.loss.Link == objective.Logit && x.loss.Formula == nil {
		s.MostCurvature = 0.25 // p·(1-p) at p = 1/2
	}
	// Documents get no head (see setHead), since terms are hardly correlated. Nor do several classes with L1, since
	// each would need a matrix for its own nonzero weights.
	if !x.documents() && (j.Model.L1 == 0 || s.Outputs == 1) {
		x.setHead(s)
	}
	solver.Path = s
}

// typicalLoss returns the mean loss of a row of a regression under the null model. For counts it is the total loss
// divided by the number of rows with a positive label.
func (x *Problem) typicalLoss(s *param.NewtonSettings) float64 {
	if x.loss.Labels == objective.Counts {
		return x.Deviance * float64(x.Rows) / float64(max(1, x.Events))
	}
	return s.NullLoss
}

// setStrengths sets the L2 strengths of the regularization path. They fall by a factor of 10, and by √10 in the range
// where the best strength usually is.
func (x *Problem) setStrengths(s *param.PathSettings, j *job.Job) {
	solver := j.Run.Solver
	unit := penaltyUnit(solver)
	first, usual := x.penaltyRange(j)
	s.Damping = 1e-7 * usual
	strength, last := 100*usual, min(1e-6*unit, 1e-8*solver.NullLoss)/2
	switch {
	case j.Run.Parts > 0:
		for strength < min(first, 1e5*unit)/2 {
			strength *= 10
		}
		s.Strengths = []float64{100 * strength} // so strong that the fit stays at the prior
		// End the path early: the classes are separated by then, and weaker penalties only make the model
		// overconfident.
		if x.documents() && x.loss.Labels.AreClasses() {
			last = 1e-3 * unit / 2
		}
	case j.Model.Init != "":
		return
	default: // the path only leads to the job's own penalty
		if x.loss.Labels != objective.Counts { // the dispersion of counts may fall far below that of the null model
			s.Damping = 1e-3 * usual
		}
		last = 2 * max(j.Model.L2, s.Damping)
	}
	for strength > last && len(s.Strengths) < 2*param.MaxLevels {
		if strength > 2*usual {
			s.Usual = len(s.Strengths) + 1
		}
		if strength > 20*usual {
			s.Strong = len(s.Strengths) + 1
		}
		s.Strengths = append(s.Strengths, strength)
		if strength > 20*usual || strength < usual/500 || j.Run.Parts == 0 && !x.documents() {
			strength /= 10
		} else {
			strength /= math.Sqrt(10)
		}
	}
}

// setHead chooses the head: the most frequent columns, whose Hessian is estimated from a sample of the rows as a
// preconditioner. Their number and the sample rate are limited so that this costs a fraction of the passes.
func (x *Problem) setHead(s *param.PathSettings) {
	maxEntries := 1 << 15
	if s.Dense { // a pass multiplies each row with as many weights
		maxEntries = 1 << 20
	}
	n := float64(min(len(x.Frequent), maxEntries/s.Outputs))
	for n > thoroughKeys && n*n*n > 4*x.PassWork() {
		n--
	}
	// If a part of the dense columns is decorrelated, the rest still has the same strong directions, and the fit takes
	// more passes than without a head. So it begins without one, and with a longer history that learns a few such
	// directions. Embeddings can have too many, and take thousands of passes that way. The whole head is therefore used
	// after all, once the passes have cost about as much as it does.
	if s.Dense && n < 0.9*x.Nonzeros {
		const leastWait, mostWait = 30, 80
		s.History *= 3
		if n = min(float64(len(x.Frequent)), math.Floor(x.Nonzeros)+64); n < 0.9*x.Nonzeros || x.TrainRows < 3*n {
			return // with few rows, the penalty has to be so strong that it hides the correlations
		}
		s.HeadAfter = int(min(leastWait+n*n*n/x.PassWork(), mostWait))
	}
	s.Head = slices.Sorted(slices.Values(x.Frequent[:int(n)]))
	rowWork := max(1, min(x.Squares/2, n*n/32))
	s.SampleRate = max(16*n, min(64*n, x.PassWork()/rowWork)) / max(1, x.TrainRows)
}
