package trainer

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/gram"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file has the pass of optimizerWorkers for Newton's method with a damped exact Hessian. The optimizer runs on the
// servers, and Contribute calls hessianPass to sum the gradient and the Hessian over one worker's rows. A row's margin
// is its raw score. The corner of a loss is the range of margins where it bends, and away from which it is almost
// straight. Damping gives some curvature to rows that have almost none, so that a step does not throw them far across
// the corner. It changes the steps, but not the optimum. The optimizer sends its amount, p.damping, with each request.
//
// The optimizer's request, p.task, is either param.Hessian, for one model, or param.FoldHessians, for the models of
// p.task.Folds() cross-validation folds at once. p.state has the pulled values, as vectors of d floats that are called
// slots, where d is the number of parameters (Plan.Keys). Slot 0 is the point at which the sums are taken. The slots
// from param.FoldSlot on have each fold's difference from it.

// DampedHessian is a linear model that supports the damped Newton's method (param.NewtonSettings.Damped).
type DampedHessian interface {
	GradientAccumulator
	// DampedHessian adds the gradient and the Hessian at a point of the rows that keep selects, and returns their
	// number and the sum of their losses. Each row's second derivative is increased by damping times two factors. The
	// first (objective.Barrier) falls only as a power of the row's distance from the corner of the loss. The second
	// (gram.MeanSquare) is the mean square of its values, since a step moves the margins of rows with large values
	// most.
	//
	// The first factor is 1/(1 + |margin|) for the logistic loss and for custom classifiers. For the smoothed hinge loss
	// it is 1/((y·margin - 1)² + 0.1²), where the label y is ±1. A loss without a Barrier is not damped. The second is
	// (1 + Σ value²) / (1 + nonzeros), which counts the bias as a value of 1, and is at most 2²⁰. The increase is also
	// multiplied by the row's sample weight.
	DampedHessian(rows *batch.CSR, keep func(i int) bool, point []float32, damping float64, gradient []float64,
		hessian *gram.Sum) (n int64, loss float64)
}

// ConstantHessian is a DampedHessian whose result may not depend on the point and the damping, as under the squared
// loss. Workers then sum it only in their first pass.
type ConstantHessian interface {
	HasConstantHessian() bool
}

// maxKeptHessians bounds the elements of the constant Hessians that all workers of a job keep, which take 64 MiB.
const maxKeptHessians = 8 << 20

// hessianSums are a worker's sums for one model with d parameters. With cross-validation, the model's training rows are
// those outside its fold, and its held-out rows are those of its fold.
type hessianSums struct {
	// loss is the sum of the weighted losses of the training rows.
	loss float64
	// weight is the sum of their sample weights.
	weight float64
	// heldOutLoss is like loss, for the held-out rows.
	heldOutLoss float64
	// heldOutWeight is like weight, for the held-out rows.
	heldOutWeight float64
	// point has the d parameters at which the sums are taken.
	point []float32
	// gradient has the d elements of the training rows' gradient. Like hessian and heldOut, it is a part of the sums
	// that the pass pushes.
	gradient []float64
	// hessian is the row-major d×d Hessian of the training rows.
	hessian []float64
	// heldOut is the gradient of the held-out rows. It is nil without cross-validation.
	heldOut []float64
	// gram accumulates hessian, which is complete only after gram.Finish. It is nil if hessian is known already.
	gram *gram.Sum
}

// maxHeldOutSquaredNorm bounds the squared norm of a fold's held-out gradient, so the norm is below about 2·10¹⁶. Only
// a model whose validation loss is hopeless exceeds that. The bound must be far below the square of maxGradientNorm,
// which SparsePass.Finish applies to the sums of all folds together: otherwise held-out gradients that each pass here
// could have the whole pass rejected.
const maxHeldOutSquaredNorm = maxGradientNorm

// hessianPass returns a worker's contribution to a pass if the job's solver is Damped. A single model has d·(d+1) sums:
// its gradient and its Hessian. Each fold's model has d·(d+2), since its held-out gradient follows. Pushed returns the
// number of all these sums, divided by d.
func (p *optimizerWorkers) hessianPass(a Assignment) (*Contribution, error) {
	pass := p.Begin(a, p.state) // an exact Hessian has all columns
	d := int(p.Plan.Keys)
	sums := p.Sums(d * p.task.Pushed(d))
	models := make([]hessianSums, max(1, p.task.Folds()))
	isKnown := pass.rows.hessians != nil && pass.rows.hessianTask == p.task
	for k := range models {
		m := &models[k]
		own := sums[k*d*(d+2):]
		m.point = slices.Clone(p.state[:d])
		m.gradient = own[:d]
		m.hessian = own[d:][:d*d]
		if isKnown {
			copy(m.hessian, pass.rows.hessians[k])
		} else {
			// Plan.Width is the number of the model's outputs, and so of parameters for each column.
			m.gram = gram.New(m.hessian, d, p.Plan.Width)
		}
		if p.task.Folds() > 0 {
			// A fold's model is pulled as its difference from slot 0.
			linalg.AddTo(m.point, p.state[(param.FoldSlot+k)*d:][:d])
			m.heldOut = own[d+d*d:][:d]
		}
	}
	var rows int64
	if err := pass.EachShard(func(data *batch.CSR) { rows += p.addHessians(models, data) }); err != nil {
		return nil, err
	}
	if !isKnown {
		p.finishHessians(pass.rows, models)
	}
	var losses []float64
	for _, m := range models {
		if m.heldOut != nil {
			// gram fills only the upper triangle. Without folds, p.finish completes the matrix.
			mirror(m.hessian, d)
			// If only the held-out gradient overflows, report a huge validation loss but keep the training sums. The
			// negated comparison also catches NaN.
			if !(linalg.Dot(m.heldOut, m.heldOut) < maxHeldOutSquaredNorm) {
				clear(m.heldOut)
				m.heldOutLoss = OverflowLoss
			}
			losses = append(losses, m.loss, m.weight, m.heldOutLoss, m.heldOutWeight)
		}
	}
	// finish rounds the sums to float32, and appends the losses and weights as float64s.
	return p.finish(pass, rows, sums, models[0].loss, models[0].weight, losses...)
}

// finishHessians completes the Hessians of a pass. The worker keeps them if they are constant, and not too large.
func (p *optimizerWorkers) finishHessians(worker *workerRowCache, models []hessianSums) {
	constant, ok := p.Model.(ConstantHessian)
	elements := int64(len(models)) * int64(len(models[0].hessian)) * int64(p.Plan.Job.Run.Workers)
	keeps := ok && constant.HasConstantHessian() && elements <= maxKeptHessians
	worker.hessians = nil
	worker.hessianTask = p.task
	for _, m := range models {
		m.gram.Finish()
		if keeps {
			worker.hessians = append(worker.hessians, slices.Clone(m.hessian))
		}
	}
}

// addHessians adds a shard to the sums of all models, and returns the number of its training rows.
func (p *optimizerWorkers) addHessians(models []hessianSums, data *batch.CSR) (rows int64) {
	model := p.Model.(DampedHessian)
	trains := p.host.data.rowFilter(plan.SetTrain, data)
	// folds has the fold of each row, counted from 1. It is 0 without cross-validation, and -1 outside the training
	// set.
	folds := make([]int8, data.Rows())
	for i := range folds {
		if !trains(i) {
			folds[i] = -1
			continue
		}
		rows++
		if p.task.Folds() > 0 {
			// Part returns the row's fold.
			folds[i] = int8(p.Plan.Part(data, i))
		}
	}
	for k := range models {
		m := &models[k]
		fold := int8(k + 1)
		keep := func(i int) bool { return folds[i] >= 0 && folds[i] != fold }
		var n int64
		var loss float64
		if m.gram == nil {
			n, loss = model.Accumulate(data, keep, m.point, m.gradient, nil, nil)
		} else {
			n, loss = model.DampedHessian(data, keep, m.point, p.damping, m.gradient, m.gram)
		}
		m.loss += loss
		m.weight += weightOf(data.Weights, n, keep)
		if m.heldOut != nil {
			keep = func(i int) bool { return folds[i] == fold }
			// The held-out rows need only their loss and gradient, and no second derivatives.
			n, loss = model.Accumulate(data, keep, m.point, m.heldOut, nil, nil)
			m.heldOutLoss += loss
			m.heldOutWeight += weightOf(data.Weights, n, keep)
		}
	}
	return rows
}
