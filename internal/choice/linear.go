package choice

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/scaling"
)

const (
	// With so many rows, of which so many are in the smaller of two classes, one pass of adagrad
	// learns what there is to learn, unless the exact Hessian is affordable.
	onePassRows, onePassMinority = 5_000_000, 100_000
	// A warm start with fewer than freeBiasRows has a prior on the bias too: their mean label is noisy.
	freeBiasRows = 500
	// maxExactKeys bounds the exact Hessian: each worker sends its square in every pass.
	maxExactKeys = 2048
	// maxFullBatchKeys bounds the parameters in use of a wide model: a trainer needs about 100 bytes for each.
	// Without hashing all may be in one range, whose part of a gradient has to fit into a message.
	maxFullBatchKeys, maxFullBatchRange = 1 << 25, 1 << 22
	// thoroughKeys is up to where conjugate gradients solve each step to the last digits.
	thoroughKeys = 256
	// The tolerances of newton with the exact Hessian, where digits are cheap, and without it.
	exactTolerance, iterativeTolerance = 1e-3, 1e-2
	// totalWork bounds the operations of all passes of newton, within these numbers of passes.
	totalWork, minPasses, maxPasses = 2e11, 200, 10_000
)

// linearProblem is what the choices for a linear kind follow from.
type linearProblem struct {
	*scaling.Statistics
	loss    kind.Loss
	shares  []float64 // of the classes
	rows    float64   // trained on
	keys    float64   // of the columns that the data has, and the biases
	width   float64
	folds   *plan.Folds // of data.split, or nil
	scaling *scaling.Scaling
}

func newProblem(p *plan.Plan) *linearProblem {
	x := &linearProblem{Statistics: p.Train.Statistics, loss: p.Job.Model.RowLoss(), rows: float64(p.TrainRows), width: float64(p.Width), folds: p.Train.Folds, scaling: p.Scaling}
	if x.Statistics == nil { // no row has a weight, which fails the job later
		x.Statistics = &scaling.Statistics{Effective: 1, Rate: 1, Dispersion: 1, LabelMean: 1, Used: p.Train.Columns, Classes: make([]float64, len(p.Train.Labels))}
	}
	if x.keys = float64(x.Used+1) * x.width; x.loss.Labels == kind.TwoClasses || x.loss.Labels == kind.Classes {
		x.shares = x.Shares(p.Train.LabelRows())
	}
	return x
}

// sparse reports whether a row has few of the columns.
func (x *linearProblem) sparse() bool { return x.Nonzeros < 0.1*float64(x.Used) }

// documents reports whether the rows are documents of norm 1.
func (x *linearProblem) documents(j *job.Job) bool { return x.Documents || normalizes(j.Data.Text) }

func normalizes(t *job.Text) bool {
	return t != nil && (t.Normalize == nil && t.Weight == "tfidf" || t.Normalize != nil && *t.Normalize)
}

// passWork is about the number of operations of a pass for a gradient or a Hessian product.
func (x *linearProblem) passWork() float64 {
	const row, round = 20, 2e5
	return float64(x.rows*(float64(2*x.Nonzeros*x.width)+row)) + float64(50*x.keys) + round
}

// exactWork is the same for a pass that sends the Hessian of so many keys, and for its factorization.
func (x *linearProblem) exactWork(keys float64) float64 {
	return float64(x.rows*x.Squares*x.width*x.width/2) + float64(keys*keys*(keys/16+20))
}

// informative returns how many rows tell something: for rare labels, those that have one.
func (x *linearProblem) informative() float64 {
	rows := x.rows * x.Effective
	switch {
	case x.shares != nil:
		return rows * (1 - slices.Max(x.shares))
	case x.loss.Labels == kind.Counts && x.Rows > 0:
		return rows * float64(x.Events) / float64(x.Rows)
	}
	return rows
}

// asymptotic reports whether there are enough rows for an information criterion to hold. It assumes
// independent rows, which data.split says that they are not.
func (x *linearProblem) asymptotic() bool {
	if x.folds != nil {
		return false
	}
	if x.loss.Labels == kind.Numbers {
		return x.rows*x.Effective >= 5*x.keys+20
	}
	return !x.loss.Margins && x.rows*x.Effective >= 50*x.keys && x.informative() >= 5*x.keys
}

// linear completes a job of a linear kind.
func linear(j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	if found := p.Train.Additive; found != nil {
		return additive(j, p, found)
	}
	return plainLinear(j, p)
}

// additive completes the job of an additive model with what its search has found.
func additive(j *job.Job, p *plan.Plan, found *plan.AdditiveSearch) (*job.Job, []Decision) {
	j.Model.Basis = found.Basis
	decisions := []Decision{{"model.gam", j.Model.GAM, found.Summary}}
	if !j.Model.GAM {
		decisions[0].Key, decisions[0].Value = "data.features", "spline"
	}
	if found.Basis.HasTerms() {
		return j, decisions
	}
	j, more := plainLinear(j, p)
	return j, append(decisions, more...)
}

// plainLinear completes a job without curves.
func plainLinear(j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	open, x := p.Job.Open, newProblem(p)
	if open.Given && j.Optimizer.Kind == "adagrad" {
		return j, adagrad(j, open, x, p)
	}
	solver := x.solver(float64(p.Keys), open.L2)
	if why := tooWideForFullBatch(p); why != "" && !open.Given {
		if j.Additive() { // whose defaults were those of lbfgs
			j.Optimizer, j.Run.Tolerance, j.Run.Epochs = job.Optimizer{Kind: "adagrad"}, 0, 5
		}
		return j, append([]Decision{{"optimizer.kind", "adagrad", why}}, adagrad(j, &job.AutoSettings{Batch: true, Rate: true, L2: open.L2}, x, p)...)
	}
	if !open.Given && !solver.Exact && j.Model.Init == "" && !j.Additive() {
		if why := x.prefersAdaGrad(j, p.Train, solver); why != "" {
			return j, append([]Decision{{"optimizer.kind", "adagrad", why}}, adagrad(j, &job.AutoSettings{Batch: true}, x, p)...)
		}
	}
	if j.Run.Solver = solver; open.SelectedBy != "" {
		return j, []Decision{{"model.l2", 0.0, open.SelectedBy + " turns off the automatic L2 regularization; set model.l2, or remove " + open.SelectedBy}}
	} else if open.Given {
		return j, nil
	}
	j.Optimizer = job.Optimizer{Kind: "newton", Rate: 1}
	x.converge(j)
	why := "with conjugate gradients"
	if solver.Exact {
		why = "with the exact Hessian"
	}
	if open.L2 && x.shares != nil && len(p.Train.AbsentClasses()) == len(x.shares)-1 {
		// Rows of one class would have any search, and a free bias, predict that class alone.
		j.Model.L2, j.Model.PenalizeBias, solver.Prior = 1, true, true
		solver.Mean = 0
	} else if open.L2 {
		if x.searchPenalty(j); solver.Prior && solver.Rows < freeBiasRows {
			j.Model.PenalizeBias = true
		}
	}
	return j, []Decision{{"optimizer.kind", "newton", why + ", until the model has converged"}}
}

// tooWideForFullBatch says why a model is not trained by a method whose trainers hold all parameters in use, or returns "".
func tooWideForFullBatch(p *plan.Plan) string {
	if _, used := p.UsedKeys(); p.Wide() && (used > maxFullBatchKeys || !p.Hashed() && used > maxFullBatchRange) {
		return fmt.Sprintf("the rows may use %d parameters, and a full-batch method has all of them on every trainer", used)
	}
	return ""
}

// converge sets the passes and the tolerance of a job that has a solver.
func (x *linearProblem) converge(j *job.Job) {
	j.Run.Epochs, j.Run.Tolerance = int(max(minPasses, min(maxPasses, totalWork/x.passWork()))), iterativeTolerance
	if j.Run.Solver.Exact {
		j.Run.Tolerance = exactTolerance
	}
}

// prefersAdaGrad says why adagrad suits the data better than newton, or returns "".
func (x *linearProblem) prefersAdaGrad(j *job.Job, train *plan.Manifest, solver *param.NewtonSettings) string {
	switch {
	case solver.Thorough:
	case train.Expansion != nil && len(train.Expansion.Groups) > 1: // the copies are nearly as sorted as the table
	case x.loss.Labels == kind.TwoClasses && x.rows >= onePassRows && x.informative() >= onePassMinority:
		j.Run.Epochs = 1
		return fmt.Sprintf("one pass over %.0f rows comes close to the optimum; set run.tolerance for the exact optimum", x.rows)
	case x.loss.Margins && (train.Sparse || j.Data.Text != nil) && x.sparse():
		return "on sparse rows, hinge generalizes better with early stopping than at the optimum"
	}
	return ""
}

// solver returns how newton works on a model with so many keys. searches says that the penalty is open.
func (x *linearProblem) solver(keys float64, searches bool) *param.NewtonSettings {
	passes := 30.0 // of conjugate gradients that one Hessian is worth
	if !searches || x.asymptotic() || keys <= thoroughKeys {
		passes = 100
	}
	s := &param.NewtonSettings{Rows: max(1, x.rows*x.Effective), Dispersion: 1, NullLoss: 0.5, Mean: 1}
	s.Exact = keys <= maxExactKeys && x.exactWork(keys) <= passes*x.passWork()
	s.Thorough = s.Exact || x.keys <= thoroughKeys
	switch {
	case x.Spread > 0: // the dispersion of the pinball loss is about twice its mean
		s.NullLoss, s.Mean, s.Smoothing = max(x.Deviance, 1e-6)*x.Spread/x.scaling.LabelScale, 0, x.scaling.Smoothing
		s.Dispersion, s.Deviance = 2*s.NullLoss, s.NullLoss
	case x.loss.Labels == kind.Numbers:
		s.Dispersion = 0
	case x.Curvature > 0:
		s.Dispersion, s.NullLoss, s.Mean, s.Deviance = x.Dispersion, max(x.Deviance, 1e-9*x.Curvature), x.Curvature, x.Deviance
	case x.loss.Labels == kind.Counts:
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
	return s
}

// searchPenalty has newton choose model.l2, and sets the one that it begins with. The natural unit
// of the penalty is dispersion/rows: that of a standard normal prior on standardized weights.
func (x *linearProblem) searchPenalty(j *job.Job) {
	s := j.Run.Solver
	unit := 1 / s.Rows
	if s.Dispersion > 0 {
		unit = s.Dispersion / s.Rows
	}
	if s.Prior = j.Model.Init != ""; s.Exact && x.asymptotic() {
		s.Criterion, j.Model.L2 = true, unit
		return
	}
	// The search begins where the model is nearly the null model, or the earlier one.
	first, usual := max(1000*unit, 10*s.NullLoss), 10*unit
	switch {
	case s.Prior:
	case x.documents(j):
		first, usual = 10*unit, 0.1*unit // their values are small
	case x.Nonzeros < 0.01*float64(x.Used):
		first = 1000 * unit
	}
	j.Model.L2, s.Levels, s.MinLevels = first, min(param.MaxLevels, levels(first, min(1e-4*unit, 1e-8*s.NullLoss))), levels(first, usual)
	if j.Run.Parts = 1; x.passWork() <= 3e6 || x.informative() < 1000 && x.passWork() <= 5e7 {
		j.Run.Parts = x.folds.Validating()
	}
}

// levels counts the powers of ten from one penalty down to another.
func levels(from, to float64) int { return 1 + int(math.Round(linalg.Log(from/to)/math.Ln10)) }

// Penalty tells the l2 that newton has found for a job.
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
	if j.Run.Solver.Prior {
		return Decision{"model.l2", l2, why + " (towards the initial weights, in standardized units)"}
	}
	return Decision{"model.l2", l2, why + " (in standardized units)"}
}
