package trainer

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file computes the sums over rows that a full-batch optimizer on the servers asks for, as in Newton's method and
// the Gibbs sampler. Package method makes an optimizerWorkers for each trainer of such a job.
//
// A key is one parameter. The pulled state consists of Config.Pulled vectors, called slots, one after another. Each has
// a float for each of d keys, which in a pass are only those of the worker's own columns. The sums are laid out alike,
// in task.Pushed(d) vectors. The tasks are:
//   - Gradient, ValidationLoss: the gradient and the loss at slot 0, of the training rows or of a held-out fold.
//   - Diagonal, Hessian: the gradient at slot 0, and then the diagonal of the Hessian, or all its d×d elements.
//   - Product: the Hessian at slot 1 times the direction in slot 0. The rows' second derivatives, called curvatures,
//     are cached for it.
//   - A task with KeysPerWeight() = each > 0: Hessian for only the d/each linear weights of a factorization machine.
//   - A task with Block() > 0, which is the number of keys of a column: the gradient and each column's own block of the
//     Hessian, for the group of columns (the selection) that the Gibbs sampler updates in this pass.
//   - Over: nothing, since the optimizer has ended.

// optimizerWorkers is the worker half of an optim.FullBatchOptimizer. Its rounds come in pairs: the first is
// a pass over the rows at the current trial point, and the second carries the sum of all ranges' terms back
// to each range.
//
// The optimizer runs on the servers. With each response it attaches the task of the next pass (param.FullBatchTask),
// such as a gradient or a Hessian-vector product. Its terms are sums over all parameters, such as dot products, of
// which each range can compute only its own part. Worker 0 relays their totals.
//
// The fullBatchDriver calls Keys and Read, which set the fields. The concurrent calls of Contribute only read them.
type optimizerWorkers struct {
	// SparseWorkers has the workers' rows and columns.
	*SparseWorkers
	// host is the host of the workers.
	host *Host
	// terms is the number of sums that the ranges attach to a response.
	terms int
	// isPass says that the current round is the first of its pair.
	isPass bool
	// groups divides the columns for a BlockAccumulator. Other models do not use it.
	groups lazyColumnGroups
	// passNumber is the index of the current pair of rounds.
	passNumber int
	// state has the pulled values of the host's keys, slot-major.
	state []float32
	// task is what the optimizer asks the pass to sum.
	task param.FullBatchTask
	// fold is the fold that the task holds out or validates on, counted from 1, or 0 for none.
	fold int
	// damping is the factor of the curvature that a damped Newton's method adds to each row, or 0 for none. Without it,
	// rows far from the decision boundary have almost none, and a step could throw them far across. It changes the
	// steps, but not the optimum.
	damping float64
	// loss is the loss of all rows at the last trial point, as the ranges report it.
	loss float64
	// totals has the terms, summed over all ranges.
	totals []float64
}

// NewOptimizerWorkers returns the worker half of an optim.FullBatchOptimizer with the given number of terms.
func NewOptimizerWorkers(h *Host, terms int) FullBatch {
	return &optimizerWorkers{SparseWorkers: NewSparseWorkers(h, false), host: h, terms: terms}
}

// Keys implements FullBatch.
func (p *optimizerWorkers) Keys(round param.Round) *ColumnPartition {
	p.isPass = round%2 == 0
	p.passNumber = int(round / 2)
	// A pass pulls the keys that the host's rows use. The second round pulls none, and so gets only the attachments.
	return p.Partition(p.isPass)
}

// Read implements FullBatch. It decodes the task, and adds up the ranges' partial sums. These are in the attachment,
// which follows the pulled values in a response. It has float64s: the task, into which the fold, the stage of smoothing
// and the damping are packed, then the loss, and then the range's parts of a linalg.TreeSum. That adds in a fixed
// order, so the totals do not depend on how the parameters are divided among ranges.
func (p *optimizerWorkers) Read(front *Worker) (over bool, err error) {
	p.state = front.State()
	sum := linalg.NewTreeSum(p.terms)
	for id := range p.host.ranges.ranges {
		attachment := linalg.FromWords(nil, front.Attachment(param.RangeID(id)))
		if len(attachment) < 2 {
			return false, param.Errorf(param.Invalid, "range %d: the response lacks its partial sums", id)
		}
		p.loss = attachment[1]
		p.task, p.fold = param.TaskIn(int(attachment[0]))
		if err := sum.Merge(attachment[2:]); err != nil {
			return false, param.Errorf(param.Invalid, "range %d: %w", id, err)
		}
	}
	// TaskIn has left the fold, the stage and the damping packed in one number, which these calls take apart.
	var stage int
	p.fold, stage = param.SplitStage(p.fold)
	stage, p.damping = param.SplitDamping(stage)
	p.smooth(stage)
	p.totals = sum.Total()
	p.addOffsets()
	return p.task == param.Over, nil
}

// smooth sets the width over which the corner of a loss such as the pinball loss is rounded. Scaling.Smoothing is the
// initial width, or 0 for a loss that needs none, and the width at a stage is that divided by 4^stage. The optimizer
// chooses the stage.
func (p *optimizerWorkers) smooth(stage int) {
	plan := p.Plan
	if model, ok := p.Model.(Smoother); ok && plan.Scaling != nil && plan.Scaling.Smoothing > 0 {
		model.Smooth(param.SmoothingAt(plan.Scaling.Smoothing, stage))
	}
}

// addOffsets adds the null model, which predicts a constant, to the point at which the task is evaluated. The servers
// hold the output biases relative to it. The point is slot 0, or slot 1 for a Hessian-vector product, whose slot 0 is
// the direction.
func (p *optimizerWorkers) addOffsets() {
	d := len(p.state) / p.host.config.Pulled
	point := p.state[:d]
	if p.task == param.Product {
		point = p.state[d:]
	}
	p.Plan.Scaling.AddOffsets(point)
}

// Prepare implements FullBatch.
func (p *optimizerWorkers) Prepare(a Assignment) error {
	// Only the Gibbs sampler's model is a BlockAccumulator. find divides the columns into the groups that its passes
	// update in turn, once for all of the host's workers.
	if _, ok := p.Model.(BlockAccumulator); ok {
		if err := p.groups.find(a.Context(), p.host); err != nil {
			return err
		}
	}
	return p.rows.read(a)
}

// selection returns those of a worker's columns that the round updates, or nil for all.
func (p *optimizerWorkers) selection(own *workerRowCache) *columnSelection {
	if p.task.Block() == 0 {
		return nil
	}
	// A worker works out its part of every group once, and selectionIndex tells whose turn it is in this pass.
	if own.selections == nil {
		own.selections = p.groups.found.selections(own.columns.decode(), uint32(p.Plan.Train.Columns), p.rows.setOf)
	}
	return &own.selections[p.groups.found.selectionIndex(p.passNumber)]
}

// Contribute implements FullBatch.
func (p *optimizerWorkers) Contribute(a Assignment) (*Contribution, error) {
	switch solver := p.Plan.Job.Run.Solver; {
	// A Damped solver always asks for the exact Hessian, with damping, and for that of all folds in one pass.
	case p.isPass && solver != nil && solver.Damped:
		return p.hessianPass(a)
	case p.isPass:
		return p.taskPass(a)
	}
	// In the second round of a pair, only worker 0 is asked, and pushes the totals to every range.
	return p.Relay(p.totals), nil
}

// taskPass is a pass over a worker's rows for the current task.
func (p *optimizerWorkers) taskPass(a Assignment) (*Contribution, error) {
	// pass.State is the pulled state, narrowed to the worker's own columns. pass.set has the columns that the worker
	// pushes, and each of them has Plan.Width keys.
	pass := p.Begin(a, p.state)
	d := len(pass.State) / p.host.config.Pulled
	selection := p.selection(pass.rows)
	if selection != nil {
		pass.set = selection.set
	}
	sums := p.Sums(pass.set.count() * p.Plan.Width * p.task.Pushed(d))
	var rows int64
	var loss, weight float64
	// Only Hessian-vector products stay at the point of the pass before them.
	if p.task != param.Product {
		pass.rows.invalidateCurvatures()
	}
	err := pass.eachShard(func(i int, data *batch.CSR) {
		keep := p.rowFilter(data)
		n, l := p.accumulate(pass, data, keep, i, sums)
		loss += l
		weight += weightOf(data.Weights, n, keep)
		if p.fold > 0 { // report held-out rows too, so that every epoch counts all rows
			n = countKept(data.Rows(), p.host.data.rowFilter(plan.SetTrain, data))
		}
		rows += n
	})
	if err != nil {
		return nil, err
	}
	return p.finish(pass, rows, sums, loss, weight)
}

// finish rounds the sums of a pass into a contribution, and appends the loss and the total weight of the rows as
// float64s. more has further pairs of a loss and a weight. If the sums overflow, it reports OverflowLoss, on which the
// optimizer backtracks. That is the largest float64 divided by 2²⁰, so its sum over all workers stays finite.
func (p *optimizerWorkers) finish(pass *SparsePass, rows int64, sums []float64, loss, weight float64,
	more ...float64) (*Contribution, error) {
	d := len(pass.State) / p.host.config.Pulled
	selection := p.selection(pass.rows)
	// Models fill only the upper triangle of a Hessian.
	if p.task == param.Hessian {
		mirror(sums[d:], d)
	} else if each := p.task.KeysPerWeight(); each > 0 {
		mirror(sums[d/each:], d/each)
	}
	if selection != nil {
		weight = float64(rows)
	}
	if p.task == param.Product {
		// A product computes no loss, so the worker reports its rows' share of the known loss at the accepted point.
		loss = p.loss * float64(rows) / float64(max(1, p.Plan.TrainRows))
	}
	scalars := append([]float64{loss, weight}, more...)
	c, finite := pass.Finish(rows, loss, sums, nil)
	if !finite && selection != nil { // the Gibbs sampler cannot backtrack
		return nil, p.host.diverged(pass.assignment.Worker(), param.Round(2*p.passNumber), "")
	}
	for i := 0; i < len(scalars); i += 2 {
		if !finite || !(math.Abs(scalars[i]) < OverflowLoss) {
			scalars[i] = OverflowLoss
		}
	}
	c.Append(linalg.AppendWords(nil, scalars))
	return c, nil
}

// rowFilter returns which rows of a shard the task is for: the training rows of the fold for a validation loss, and
// otherwise those outside it.
func (p *optimizerWorkers) rowFilter(rows *batch.CSR) func(i int) bool {
	all := p.host.data.rowFilter(plan.SetTrain, rows)
	if p.fold == 0 {
		return all
	}
	validates := p.task == param.ValidationLoss
	return func(i int) bool {
		// Part returns the row's fold.
		return all(i) && (p.Plan.Part(rows, i) == p.fold) == validates
	}
}

// countKept returns how many of so many rows keep selects.
func countKept(rows int, keep func(i int) bool) (n int64) {
	for i := range rows {
		if keep(i) {
			n++
		}
	}
	return n
}

// mirror copies the upper triangle of an n×n matrix to the lower one.
func mirror(matrix []float64, n int) {
	for i := range n {
		for j := range i {
			matrix[i*n+j] = matrix[j*n+i]
		}
	}
}

// accumulate computes the task for one shard, and adds it to the sums.
func (p *optimizerWorkers) accumulate(pass *SparsePass, data *batch.CSR, keep func(i int) bool, shard int,
	sums []float64) (rows int64, loss float64) {
	model := p.Model
	own := pass.rows
	state := pass.State
	d := len(state) / p.host.config.Pulled
	if selection := p.selection(own); selection != nil {
		rows, loss = model.(BlockAccumulator).AccumulateBlocks(data, keep, state[:d], selection.places, sums)
		// In its first pass, the sampler also collects the count and the sum of squares of each column's values.
		if p.passNumber == 0 {
			addSquares(data, keep, sums, p.task.Block(), len(sums)/p.task.Pushed(d))
		}
		return rows, loss
	}
	if each := p.task.KeysPerWeight(); each > 0 {
		return model.(ExactHessian).Hessian(data, keep, state[:d], sums[:d/each], sums[d/each:])
	}
	switch p.task {
	case param.Product:
		model := model.(HessianMultiplier)
		return model.Product(data, keep, own.curvaturesAt(model, shard, data, state[d:]), state[:d], sums), 0
	case param.Hessian:
		return model.(ExactHessian).Hessian(data, keep, state[:d], sums[:d], sums[d:])
	case param.Diagonal:
		// The curvatures at this trial point are kept, since the products that follow need them if the point is
		// accepted.
		var curvatures []float64
		if model, ok := model.(HessianMultiplier); ok {
			curvatures = own.trialCurvatures(model, shard, data)
		}
		return model.(GradientAccumulator).Accumulate(data, keep, state[:d], sums[:d], sums[d:], curvatures)
	}
	return model.(GradientAccumulator).Accumulate(data, keep, state[:d], sums, nil, nil)
}

// weightOf returns the total sample weight of the n rows that keep selects.
func weightOf(weights []float32, n int64, keep func(i int) bool) (sum float64) {
	if weights == nil {
		return float64(n)
	}
	for i, w := range weights {
		if keep(i) {
			sum += float64(w)
		}
	}
	return sum
}
