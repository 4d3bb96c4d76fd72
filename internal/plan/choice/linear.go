package choice

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

const (
	// A warm start with fewer than freeBiasRows rows regularizes the bias too, since their mean label is noisy.
	freeBiasRows = 500
	// maxExactKeys bounds the parameters of a model that newton solves with the exact Hessian. In every pass each
	// worker sends a matrix whose size is quadratic in that number.
	maxExactKeys = 2048
	// maxFullBatchKeys bounds the parameters in use of a wide model: a trainer needs about 100 bytes for each.
	// Without hashing all may be in one range, whose part of a gradient has to fit into a message.
	maxFullBatchKeys, maxFullBatchRange = 1 << 25, 1 << 22
	// thoroughKeys is the number of parameters up to which conjugate gradients solve each Newton step to full
	// precision.
	thoroughKeys = 256
	// The default tolerances of newton. With the exact Hessian it is tighter, since more precision costs few passes.
	exactTolerance, iterativeTolerance = 1e-3, 1e-2
	// strictTolerance is the default of newton and quasi_newton on ill-conditioned rows, where a step may gain only a
	// tiny share of what is left.
	strictTolerance = 1e-6
	// Up to smallPassWork operations in a pass, hundreds of passes take about a second.
	smallPassWork = 3e6
	// The default limit on newton's passes is totalWork operations divided by those of one pass, clamped to [minPasses,
	// maxPasses].
	totalWork, minPasses, maxPasses = 2e11, 200, 10_000
)

// Problem has the sizes and statistics of a plan from which defaults are chosen.
type Problem struct {
	*scaling.Statistics
	loss      objective.Loss
	shares    []float64 // of the classes
	TrainRows float64
	Text      *job.Text // see plan.Manifest.Text
	keys      float64   // of the columns that the data has, and the biases
	width     float64
	folds     *plan.Folds // of data.split, or nil
	scaling   *scaling.Scaling
}

// NewProblem describes a plan.
func NewProblem(p *plan.Plan) *Problem {
	x := &Problem{Statistics: p.Train.Statistics, loss: p.Job.Model.RowLoss(), TrainRows: float64(p.TrainRows),
		width: float64(p.Width), folds: p.Train.Folds, scaling: p.Scaling, Text: p.Train.Text(p.Job)}
	if x.Statistics == nil { // no row has a weight, which fails the job later
		x.Statistics = &scaling.Statistics{Effective: 1, Rate: 1, Dispersion: 1, LabelMean: 1, Used: p.Train.Columns, Classes: make([]float64, len(p.Train.Labels))}
	}
	x.keys = float64(x.Used+1) * x.width
	if x.loss.Labels.AreClasses() {
		x.shares = x.Shares(p.Train.LabelRows())
	}
	return x
}

// Sparse reports whether a row has few of the columns.
func (x *Problem) Sparse() bool { return x.Nonzeros < 0.1*float64(x.Used) }

// documents reports whether the rows are documents of norm 1.
func (x *Problem) documents() bool { return x.Documents || normalizes(x.Text) }

func normalizes(t *job.Text) bool {
	return t != nil && (t.Normalize == nil && t.Weight == "tfidf" || t.Normalize != nil && *t.Normalize)
}

// PassWork is about the number of operations of a pass for a gradient or a Hessian product.
func (x *Problem) PassWork() float64 {
	const row, round = 20, 2e5
	return float64(x.TrainRows*(float64(2*x.Nonzeros*x.width)+row)) + float64(50*x.keys) + round
}

// exactWork estimates the operations of a pass that computes the exact Hessian of a model with keys parameters,
// including its factorization.
func (x *Problem) exactWork(keys float64) float64 {
	return float64(x.TrainRows*x.Squares*x.width*x.width/2) + float64(keys*keys*(keys/16+20))
}

// informative returns the effective number of rows that carry information: those outside the majority class for
// classes, those with a positive label for counts, and otherwise all.
func (x *Problem) informative() float64 {
	rows := x.TrainRows * x.Effective
	switch {
	case x.shares != nil:
		return rows * (1 - slices.Max(x.shares))
	case x.loss.Labels == objective.Counts && x.Rows > 0:
		return rows * float64(x.Events) / float64(x.Rows)
	}
	return rows
}

// asymptotic reports whether there are enough rows to choose the penalty by an information criterion instead of by
// cross-validation. The criterion assumes independent rows, so it is never used with data.split.
func (x *Problem) asymptotic() bool {
	if x.folds != nil {
		return false
	}
	if x.loss.Labels == objective.Numbers {
		return x.TrainRows*x.Effective >= float64(5*x.keys)+20
	}
	return !x.loss.Margins && x.TrainRows*x.Effective >= 50*x.keys && x.informative() >= 5*x.keys
}

// Linear chooses the optimizer and the penalty of a linear model. It changes j, which is a copy of the plan's job.
func Linear(j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	open := p.Job.Auto
	if updatesWithPenalty(j, p) {
		return j, NewProblem(p).penalizedUpdate(j, p)
	}
	if open != nil && open.Given && open.L2 && j.Method().FullBatch() {
		return j, NewProblem(p).namedSolver(j, p)
	}
	if j.NeedsPath() && (open == nil || open.Given) {
		return j, NewProblem(p).lbfgs(j, p)
	}
	if open == nil {
		return j, nil
	}
	x := NewProblem(p)
	if open.Given && j.Optimizer.Kind == "adagrad" {
		return j, adagrad(j, open, x, p)
	}
	if open.Given && !j.Method().FullBatch() {
		return j, x.miniBatch(j, p)
	}
	fullBatch := j.Method().FullBatch() // other keys of the job have selected such an optimizer, with its defaults
	solver, named := x.solver(float64(p.Keys), open.L2), j.Optimizer.NamesPath()
	if named {
		solver = x.solver(math.Inf(1), open.L2)
	}
	if solver.Exact {
		x.damp(solver, float64(p.Keys), open.L2)
	}
	if why := x.tooManyClasses(p); why != "" && !open.Given && !named {
		return j, x.classAdaGrad(j, p, why)
	}
	if why := TooWideForFullBatch(p); why != "" && !open.Given && !named {
		if fullBatch {
			j.Optimizer, j.Run.Tolerance, j.Run.Epochs = job.Optimizer{Kind: "adagrad"}, 0, 5
		}
		return j, append([]Decision{{"optimizer.kind", "adagrad", why}}, adagrad(j, &job.AutoSettings{Batch: true, Rate: true, L2: open.L2}, x, p)...)
	}
	if !open.Given && !solver.Exact && j.Model.Init == "" && !fullBatch {
		if why := x.prefersAdaGrad(j, p.Train, solver); why != "" {
			return j, append([]Decision{{"optimizer.kind", "adagrad", why}}, adagrad(j, &job.AutoSettings{Batch: true}, x, p)...)
		}
	}
	j.Run.Solver = solver
	if open.SelectedBy != "" {
		return j, []Decision{{"model.l2", 0.0, open.SelectedBy + " turns off the automatic L2 regularization; set model.l2, or remove " + open.SelectedBy}}
	} else if open.Given {
		return j, nil
	}
	j.Optimizer = job.Optimizer{Kind: "newton", Rate: 1}
	x.converge(j)
	if open.KeepEpochs {
		j.Run.Epochs = p.Job.Run.Epochs
	}
	keepTolerance := named || p.Job.SetsAdditiveTolerance()
	if keepTolerance {
		j.Run.Tolerance = p.Job.Run.Tolerance
	}
	if open.L2 && x.shares != nil && len(p.Train.AbsentClasses()) == len(x.shares)-1 {
		// All rows of this warm start have one class. A penalty search, or an unpenalized bias, would make the model
		// predict only that class, so all parameters get a fixed strong penalty.
		j.Model.L2, j.Model.PenalizeBias, solver.Prior = 1, true, true
		solver.Mean = 0
	} else if open.L2 {
		x.searchPenalty(j)
		if solver.Prior && solver.Rows < freeBiasRows {
			j.Model.PenalizeBias = true
		}
	}
	if solver.Exact {
		decision := Decision{"optimizer.kind", "newton", "with the exact Hessian, until the model has converged"}
		return j, append([]Decision{decision}, x.reusePenalty(j, p)...)
	}
	j.Optimizer.Kind = "quasi_newton"
	if !keepTolerance {
		j.Run.Tolerance = 0
	}
	x.followPath(j, p)
	reused := x.reusePenalty(j, p)
	if named {
		return j, reused
	}
	decision := Decision{"optimizer.kind", j.Optimizer.Kind, "a preconditioned L-BFGS, until the model has converged"}
	return j, append([]Decision{decision}, reused...)
}

// TooWideForFullBatch says why a model is not trained by a method whose trainers hold all parameters in use, or returns "".
func TooWideForFullBatch(p *plan.Plan) string {
	if _, used := p.UsedKeys(); p.Wide() && (used > maxFullBatchKeys || !p.Hashed() && used > maxFullBatchRange) {
		return fmt.Sprintf("the rows may use %d parameters, and a full-batch method has all of them on every trainer", used)
	}
	return ""
}

// converge sets the passes and the tolerance of a job that has a solver.
func (x *Problem) converge(j *job.Job) {
	j.Run.Epochs, j.Run.Tolerance = int(max(minPasses, min(maxPasses, totalWork/x.PassWork()))), iterativeTolerance
	if j.Run.Solver.Exact {
		j.Run.Tolerance = exactTolerance
	}
	if c := x.IllConditioned; c != nil {
		j.Run.Tolerance = strictTolerance
		if c.ExceedsPrecision(j.Run.Solver.Exact) { // the job will warn in any case, so it should not crawl for long
			j.Run.Epochs = int(max(minPasses, min(maxPasses, totalWork/100/x.PassWork())))
		}
	}
}

// prefersAdaGrad says why adagrad suits the data better than newton, or returns "".
func (x *Problem) prefersAdaGrad(j *job.Job, train *plan.Manifest, solver *param.NewtonSettings) string {
	switch {
	case solver.Thorough:
	// Expanded counts are shuffled only within groups, so they stay nearly as sorted as the table, which hurts adagrad.
	case train.Expansion != nil && len(train.Expansion.Groups) > 1:
	case x.loss.Margins && (train.Sparse || x.Text != nil) && x.Sparse():
		return "on sparse rows, hinge generalizes better with early stopping than at the optimum"
	}
	return ""
}

// damp sets up damped Newton steps for a linear kind with the exact Hessian. It switches to conjugate gradients instead
// if the Hessians of all cross-validation folds would not fit into a message.
func (x *Problem) damp(s *param.NewtonSettings, keys float64, searches bool) {
	if searches && !x.asymptotic() && float64(x.searchFolds(true))*keys*keys > 2*maxExactKeys*maxExactKeys {
		s.Exact, s.Thorough = false, x.keys <= thoroughKeys
		return
	}
	s.Damped = true
	if x.loss.Margins { // the null model has hardly any curvature of its own
		s.Barrier = s.NullLoss
	} else if x.shares != nil {
		s.Barrier = 0.05 * s.NullLoss
	}
}

// solver returns the settings of newton for a model with keys parameters. searches says that newton also has to choose
// the L2 strength.
func (x *Problem) solver(keys float64, searches bool) *param.NewtonSettings {
	passes := 30.0 // the exact Hessian is used if it costs at most this many passes of conjugate gradients
	if !searches || x.asymptotic() || keys <= thoroughKeys {
		passes = 100
	}
	s := &param.NewtonSettings{Rows: max(1, x.TrainRows*x.Effective), Dispersion: 1, NullLoss: 0.5, Mean: 1}
	s.Exact = keys <= maxExactKeys && x.exactWork(keys) <= passes*x.PassWork()
	s.Thorough = s.Exact || x.keys <= thoroughKeys
	switch {
	case x.Spread > 0: // the dispersion of the pinball loss is about twice its mean
		s.NullLoss, s.Mean, s.Smoothing = max(x.Deviance, 1e-6)*x.Spread/x.scaling.LabelScale, 0, x.scaling.Smoothing
		s.Dispersion, s.Deviance = 2*s.NullLoss, s.NullLoss
	case x.loss.Labels == objective.Numbers:
		s.Dispersion = 0
	case x.Curvature > 0:
		s.Dispersion, s.NullLoss, s.Mean, s.Deviance = x.Dispersion, max(x.Deviance, 1e-9*x.Curvature), x.Curvature, x.Deviance
	case x.loss.Labels == objective.Counts:
		s.Dispersion, s.NullLoss, s.Mean = x.Dispersion, min(x.Dispersion/2, 5*x.LabelMean), x.LabelMean
		s.Deviance = x.Deviance
	case x.loss.Margins:
		s.NullLoss, s.Mean = 2*slices.Min(x.shares), 0
	default:
		s.NullLoss, s.Mean = 0, slices.Min(x.shares)
		for _, p := range x.shares {
			s.NullLoss -= float64(p * linalg.Log(p))
		}
	}
	if x.Null != nil && x.Null.Flat { // it is minimized in stages, like the pinball loss
		s.NullLoss, s.Mean, s.Smoothing = max(x.Null.Excess/x.scaling.RawLoss(1), 1e-6), 0, x.scaling.Smoothing
		s.Dispersion, s.Deviance = cmp.Or(s.Dispersion, 1), s.NullLoss
	}
	return s
}

// searchPenalty has newton choose model.l2, and sets the one that it begins with.
func (x *Problem) searchPenalty(j *job.Job) {
	s := j.Run.Solver
	unit := penaltyUnit(s)
	s.Prior = j.Model.Init != ""
	if s.Exact && x.asymptotic() {
		s.Criterion, j.Model.L2 = true, unit
		return
	}
	first, usual := x.penaltyRange(j)
	j.Model.L2, s.Levels, s.MinLevels = first, min(param.MaxLevels, levels(first, min(1e-4*unit, 1e-8*s.NullLoss))), levels(first, usual)
	j.Run.Parts = x.searchFolds(s.Damped)
}

// searchFolds returns how many folds validate a penalty: all where that is cheap, or where one would be too noisy.
func (x *Problem) searchFolds(damped bool) int {
	work := x.PassWork()
	if damped && x.informative() >= 10*x.keys {
		work = max(work, x.exactWork(x.keys)/16)
	}
	if work <= smallPassWork || x.informative() < 1000 && work <= 5e7 {
		return x.folds.Validating()
	}
	return 1
}

// penaltyUnit returns the L2 strength of a standard normal prior on standardized weights.
func penaltyUnit(s *param.NewtonSettings) float64 { return cmp.Or(s.Dispersion, 1) / s.Rows }

// penaltyRange returns two L2 strengths for the penalty search: first is so strong that the model stays near the null
// model (or the initial model of a warm start), and usual is a typical best value.
func (x *Problem) penaltyRange(j *job.Job) (first, usual float64) {
	s := j.Run.Solver
	unit := penaltyUnit(s)
	switch {
	case s.Prior:
	case x.documents():
		return 10 * unit, 0.1 * unit // normalized terms have small values, and need large weights
	case x.Nonzeros < 0.01*float64(x.Used):
		return 1000 * unit, 10 * unit
	}
	return max(1000*unit, 10*s.NullLoss), 10 * unit
}

// levels counts the powers of ten from one penalty down to another.
func levels(from, to float64) int { return 1 + int(math.Round(linalg.Log(from/to)/math.Ln10)) }

// Penalty returns the decision about the L2 strength that newton has found.
func Penalty(j *job.Job, l2 float64) Decision {
	why := "it has the lowest validation loss"
	switch s := j.Run.Solver; {
	case s == nil:
		return Decision{"model.l2", l2, why}
	case s.Criterion && s.Dispersion == 0:
		why = "it is best by generalized cross-validation"
	case s.Criterion:
		why = "it is best by AIC"
	case j.Run.Parts > 1:
		why = fmt.Sprintf("it has the lowest loss in %d-fold cross-validation", j.Run.Parts)
	}
	if s := j.Data.Split; s != nil {
		why += ", with rows split by " + s.Column()
	}
	if j.Run.Solver.KeepsPenalty {
		return Decision{"model.init", l2 - j.Model.L2,
			why + " (the L2 strength towards the initial weights, beside the job's own penalty)"}
	}
	if j.Run.Solver.Prior {
		return Decision{"model.l2", l2, why + " (towards the initial weights, in standardized units)"}
	}
	return Decision{"model.l2", l2, why + " (in standardized units)"}
}

// LinearKind returns the linear kind that has a loss of an fm or a network, or "" if there is none.
func LinearKind(loss job.Loss) string {
	return cmp.Or(kind.Names(func(k *kind.Kind) bool { return k.IsConvex() && k.Loss("").Name == objective.Of(string(loss)).Name })...)
}

// SetNewton gives a job the settings with which newton fits the linear model of a plan, and searches for its penalty.
func SetNewton(j *job.Job, linear *plan.Plan) {
	x := NewProblem(linear)
	j.Run.Solver = x.solver(float64(linear.Keys), true)
	x.converge(j)
	x.searchPenalty(j)
}
