package choice

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// This file completes the jobs whose optimizer is fixed, by its name or by another key. The settings that such a job
// leaves unset are still chosen, so that they suit that optimizer and the data. Those of adagrad are in adagrad.go.

const (
	// Without a penalty, each parameter costs a converged model about half a unit of log-likelihood on new rows. With
	// unpenalizedRows informative rows for each parameter, or manyRows of any label, that is a small part of the gain.
	unpenalizedRows, manyRows = 50, 200
	// Where a round is a single gradient step, the default batch size aims for wantedSteps rounds. A worker then has at
	// least stepWorkerRows of a round: with fewer, its messages would take longer than its gradient.
	wantedSteps, stepWorkerRows = 300, 512
)

// namedSolver completes a job that names newton or lbfgs, and sets no penalty, tolerance or epochs. With few rows for
// each parameter, the L2 strength is selected as in the default job. Otherwise the model needs none.
func (x *Problem) namedSolver(j *job.Job, p *plan.Plan) []Decision {
	searches := x.informative() < unpenalizedRows*x.keys && x.TrainRows < manyRows*x.keys
	if j.NeedsPath() && !searches {
		return x.lbfgs(j, p)
	}
	keys := float64(p.Keys)
	if j.NeedsPath() {
		keys = math.Inf(1)
	}
	j.Run.Solver = x.solver(keys, searches)
	if j.Run.Solver.Exact {
		x.damp(j.Run.Solver, keys, searches)
	}
	if !searches {
		return nil
	}
	x.converge(j)
	x.searchPenalty(j)
	if j.NeedsPath() {
		x.followPath(j, p)
	}
	return x.reusePenalty(j, p)
}

// miniBatch completes the job of a linear model that is trained by sgd, momentum, adam or ftrl.
func (x *Problem) miniBatch(j *job.Job, p *plan.Plan) (all []Decision) {
	if j.Model.Init != "" { // a penalty or more steps would erase what the initial model has learned
		return nil
	}
	if j.TakesLocalSteps() {
		all = x.chooseRounds(j, p.Job.Auto, p)
	}
	// With early stopping, the run may end long before its last rounds.
	j.Optimizer.Cooled = j.Optimizer.Kind == "sgd" && p.Job.Auto.Rate && j.Run.Stop == nil
	if o := &j.Optimizer; p.Job.Auto.Rate && o.Kind == "momentum" && o.ClipNorm == 0 && !x.loss.Labels.AreClasses() {
		o.ClipNorm = x.gradientBound()
		all = append(all, Decision{"optimizer.clip_norm", o.ClipNorm, "so that an extreme row cannot ruin the model"})
	}
	return slices.Concat(all, x.Steps(j, p.Job.Auto), x.choosePenalty(j, p.Job.Auto, p))
}

// gradientBound returns about the norm of the gradient of a typical row under the null model, for numbers and counts.
// The mean gradient of a batch exceeds it only through extreme rows.
func (x *Problem) gradientBound() float64 {
	variance := 1.0 // of a standardized label
	if x.loss.Labels == objective.Counts {
		variance = max(1, x.Dispersion*cmp.Or(x.Curvature, x.LabelMean))
	}
	return math.Ceil(math.Sqrt(variance * (x.Nonzeros + 1)))
}

// Steps chooses the unset learning rate of a mini-batch optimizer, with its schedule and beta. Where a round is a single
// gradient step, it chooses the size of the rounds too.
func (x *Problem) Steps(j *job.Job, open *job.AutoSettings) (all []Decision) {
	if open.Batch && !j.TakesLocalSteps() {
		all = x.shrinkSteps(j, open)
	}
	if open.Rate && j.TakesGradients() && j.Optimizer.Schedule == "" {
		j.Optimizer.Schedule = "cooldown"
		all = append(all, Decision{"optimizer.schedule", j.Optimizer.Schedule, "it removes the noise of the last steps"})
	}
	all = append(all, chooseBeta(j, open, min(x.TrainRows, float64(j.Run.Batch*j.Run.Workers)))...)
	return x.applyPilot(j, open, all)
}

// shrinkSteps lowers the batch size, and the workers if they are unset, so that small data gives enough gradient steps.
func (x *Problem) shrinkSteps(j *job.Job, open *job.AutoSettings) (all []Decision) {
	r := &j.Run
	total, steps := x.TrainRows*float64(r.Epochs), float64(wantedSteps)
	if j.Optimizer.Kind == "momentum" { // its steps are not scaled for each feature, so rare features need more of them
		steps = max(steps, 2*math.Sqrt(total))
	}
	rows := max(smallestBatch, total/steps)
	if 2*rows > float64(r.Batch*r.Workers) {
		return nil
	}
	if n := max(1, int(rows/stepWorkerRows)); open.Workers && r.Consistency == "bsp" && n < r.Workers {
		r.Workers = n
		all = []Decision{{"run.workers", n, fmt.Sprintf("a round has only %.0f rows", rows)}}
	}
	// The batches are equal, since the mean gradient of a small last one would be a noisy last step.
	r.Batch = int(math.Ceil(x.TrainRows / math.Ceil(x.TrainRows/rows) / float64(r.Workers)))
	return append(all, Decision{"run.batch", r.Batch, fmt.Sprintf("so that %.0f rows give enough updates", x.TrainRows)})
}

// chooseBeta chooses the unset beta of ftrl for rounds of so many rows. Its paper recommends 1 for the gradients of single
// rows. Here the gradient is a mean over the round, which makes that of a rare feature smaller by the number of rows.
func chooseBeta(j *job.Job, open *job.AutoSettings, rows float64) []Decision {
	if !open.Beta {
		return nil
	}
	j.Optimizer.Beta = 1 / max(1, rows)
	return []Decision{{"optimizer.beta", j.Optimizer.Beta, "it is 1 over the rows of a round"}}
}

// applyPilot changes an unset learning rate by the factor that pilot fits have found, and returns the decisions so far
// with that one in place of any earlier one about the rate.
func (x *Problem) applyPilot(j *job.Job, open *job.AutoSettings, all []Decision) []Decision {
	if !open.Rate || x.RateFactor == 0 {
		return all
	}
	// Three digits are enough, and keep the rate readable in messages and reports.
	j.Optimizer.Rate = panics.Must(strconv.ParseFloat(fmt.Sprintf("%.3g", j.Optimizer.Rate*x.RateFactor), 64))
	all = slices.DeleteFunc(all, func(d Decision) bool { return d.Key == "optimizer.rate" })
	return append(all, Decision{"optimizer.rate", j.Optimizer.Rate, "it is best in pilot fits to a sample of the rows"})
}
