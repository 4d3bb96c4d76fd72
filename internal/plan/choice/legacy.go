package choice

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file has the choices for legacy jobs (job.Legacy), which must resume as they began.

const (
	// From manyRows on, one pass of adagrad suffices for binary classification.
	manyRows = 1_000_000
	// fewRows is up to where each part of the rows is held out in turn. Above, the loss of one
	// part says enough.
	fewRows = 500
	// enoughRows is the number of rows for each parameter from where on hardly any penalty is
	// needed, if enoughOthers of them have another label than most: rare labels say little.
	enoughRows, enoughOthers = 100, 20
	// strong times 1/rows is where the search for a penalty begins: models with a strong one need
	// few passes. weak times 1/rows is for many rows: columns of small numbers keep their say.
	// forTerms is strong for documents of length 1, whose values are small.
	strong, forTerms, weak = 1000, 0.1, 0.1
	// near is the tolerance: models that are nearer to the optimum predict no better.
	near = 0.01
	// mostPasses bounds those of newton, with the search for a penalty, and mostWork the products
	// of a value and a parameter in them.
	leastPasses, mostPasses, mostWork = 40, 2000, 10_000_000_000
)

// legacy completes a job of a linear kind.
func legacy(j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	if j.Model.RowLoss().Margins && (p.Train.Sparse || j.Data.Text != nil) {
		return j, []Decision{{"optimizer.kind", j.Optimizer.Kind, "on sparse rows, hinge generalizes better with early stopping than at the optimum"}}
	}
	if p.TrainRows >= manyRows && j.Model.RowLoss().Labels == objective.TwoClasses {
		return onePass(j, p.TrainRows)
	}
	return converged(j, p)
}

// bytesOfValue is what a number of a row takes in its file, about.
const bytesOfValue = 8

// nonzeros returns the number of nonzero values in the rows, or an estimate.
func nonzeros(m *plan.Manifest) (n int64) {
	if m.Nonzeros > 0 {
		return m.Nonzeros
	}
	for _, f := range m.Files {
		n += f.Bytes / bytesOfValue
	}
	return min(n, m.Rows*m.Columns)
}

// minorityRows returns how many rows are outside the majority class, as far as that is known.
func minorityRows(m *plan.Manifest) int64 {
	n, most := int64(0), int64(0)
	for _, l := range m.Labels {
		n, most = n+l.Rows, max(most, l.Rows)
	}
	if n == 0 {
		return m.Rows
	}
	return n - most
}

func onePass(j *job.Job, rows int64) (*job.Job, []Decision) {
	j.Run.Epochs = 1
	return j, []Decision{
		{"optimizer.kind", j.Optimizer.Kind, fmt.Sprintf("one pass over %d rows comes close to the optimum", rows)},
		{"run.epochs", 1, "further passes over so many rows gain little"},
	}
}

// converged trains to the optimum, of a penalty that is looked for if rows are few.
func converged(j *job.Job, p *plan.Plan) (*job.Job, []Decision) {
	j.Optimizer = job.Optimizer{Kind: "newton", Rate: 1}
	work := nonzeros(p.Train) * int64(p.Width)
	j.Run.Epochs, j.Run.Tolerance = int(min(mostPasses, max(leastPasses, mostWork/max(1, work)))), near
	why := fmt.Sprintf("%d rows are few enough to train to convergence", p.TrainRows)
	all := []Decision{{"optimizer.kind", j.Optimizer.Kind, why}}
	switch {
	case !p.Job.Open.L2:
		return j, all
	case p.TrainRows >= enoughRows*int64(p.Keys) && minorityRows(p.Train) >= enoughOthers*int64(p.Keys):
		j.Model.L2 = weak / float64(p.TrainRows)
		return j, append(all, Decision{"model.l2", j.Model.L2, fmt.Sprintf("%d rows for %d parameters need hardly any regularization", p.TrainRows, p.Keys)})
	}
	j.Model.L2 = strong / float64(p.TrainRows)
	if normalizes(j.Data.Text) {
		j.Model.L2 = forTerms / float64(p.TrainRows)
	}
	j.Run.Parts = 1
	if p.TrainRows <= fewRows {
		j.Run.Parts = param.Parts
	}
	return j, all
}
