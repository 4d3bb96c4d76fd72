package trainer

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// optimizerWorkers is the worker half of an optim.FullBatchOptimizer. Its rounds come in pairs: the first is
// a pass over the rows at the current trial point, and the second carries the sum of all ranges' terms back
// to each range.
type optimizerWorkers struct {
	*SparseWorkers
	host       *Host
	terms      int              // see NewOptimizerWorkers
	partition  *ColumnPartition // of the round
	gathers    bool
	groups     lazyColumnGroups
	selections []columnSelection // of the columns that workers have, for tasks of param.Blocks
	number     int               // of the pair of rounds
	state      []float32         // of the keys, slot-major
	task       param.FullBatchTask
	part       int       // the fold that the task holds out or validates on
	damping    float64   // of the Hessian
	loss       float64   // of all rows at the last trial point
	totals     []float64 // over all keys
}

// NewOptimizerWorkers returns the worker half of an optim.FullBatchOptimizer with the given number of terms.
func NewOptimizerWorkers(h *Host, terms int) FullBatch {
	return &optimizerWorkers{SparseWorkers: NewSparseWorkers(h, false), host: h, terms: terms}
}

func (p *optimizerWorkers) Keys(round param.Round) *ColumnPartition {
	p.gathers = round%2 == 0
	p.number = int(round / 2)
	before := p.all
	p.partition = p.Partition(p.gathers)
	if p.all != before {
		p.selections = nil
	}
	return p.partition
}

// Read decodes the task, and adds up the ranges' partial sums.
func (p *optimizerWorkers) Read(front *Worker) (over bool, err error) {
	p.state = front.State()
	sum := linalg.NewTreeSum(p.terms)
	for id := range p.host.ranges.list {
		attachment := linalg.FromWords(nil, front.Attachment(param.RangeID(id)))
		if len(attachment) < 2 {
			return false, param.Errorf(param.Invalid, "range %d: the response lacks its partial sums", id)
		}
		p.loss = attachment[1]
		p.task, p.part = param.TaskIn(int(attachment[0]))
		if err := sum.Merge(attachment[2:]); err != nil {
			return false, param.Errorf(param.Invalid, "range %d: %w", id, err)
		}
	}
	var stage int
	p.part, stage = param.SplitStage(p.part)
	stage, p.damping = param.SplitDamping(stage)
	p.smooth(stage)
	p.totals = sum.Total()
	p.addOffsets()
	if plan := p.Plan; p.gathers && p.task.Block() > 0 && p.selections == nil {
		p.selections = p.groups.found.selections(p.host.ranges, p.rows.columns, uint32(plan.Train.Columns), plan.Width)
	}
	return p.task == param.Over, nil
}

// fixedStage is the smoothing of optimizers that have no stages. It costs about 0.01% of the loss.
const fixedStage = 3

// smooth rounds the corner of the pinball loss as a stage asks for.
func (p *optimizerWorkers) smooth(stage int) {
	plan := p.Plan
	if model, ok := p.Model.(Smoother); ok && plan.Scaling != nil && plan.Scaling.Smoothing > 0 {
		if plan.Job.Run.Solver == nil {
			stage = fixedStage
		}
		model.Smooth(param.SmoothingAt(plan.Scaling.Smoothing, stage))
	}
}

// addOffsets adds the null model to the point at which the task is evaluated.
func (p *optimizerWorkers) addOffsets() {
	d := len(p.state) / p.host.config.Pulled
	point := p.state[:d]
	if p.task == param.Product {
		point = p.state[d:]
	}
	p.Plan.Scaling.AddOffsets(point)
}

func (p *optimizerWorkers) Prepare(a Assignment) error {
	if _, ok := p.Model.(BlockAccumulator); ok {
		if err := p.groups.find(a.Context(), p.host); err != nil {
			return err
		}
	}
	return p.rows.read(a)
}

// selection returns the columns that the round updates, or nil for all.
func (p *optimizerWorkers) selection() *columnSelection {
	if p.task.Block() == 0 {
		return nil
	}
	return &p.selections[p.groups.found.selectionIndex(p.number)]
}

func (p *optimizerWorkers) Contribute(a Assignment) (*Contribution, error) {
	switch solver := p.Plan.Job.Run.Solver; {
	case p.gathers && solver != nil && solver.Damped:
		return p.hessianPass(a)
	case p.gathers:
		return p.learn(a)
	}
	return p.Relay(a, p.totals), nil
}

// learn is a pass over a worker's rows for the current task.
func (p *optimizerWorkers) learn(a Assignment) (*Contribution, error) {
	d, cut, selection := len(p.state)/p.host.config.Pulled, p.partition, p.selection()
	if selection != nil {
		cut = selection.partition
	}
	sums := p.sums.Get(cut.keys() * p.task.Pushed(d))
	c := &Contribution{partition: cut}
	var loss, weight float64
	own := p.rows.of(a.Worker())
	if p.task != param.Product {
		own.invalidateCurvatures()
	}
	for i := range own.shards {
		data, err := own.load(a, i)
		if err != nil {
			return nil, err
		}
		a.Compute(func() {
			keep := p.rowFilter(data)
			n, l := p.accumulate(data, keep, own, i, sums, d)
			loss += l
			weight += weightOf(data.Weights, n, keep)
			if p.part > 0 { // the tally counts the rows of all folds
				n = count(data.Rows(), p.host.rowFilter(plan.SetTrain, data))
			}
			c.Rows += n
		})
	}
	return p.finish(a.Worker(), c, sums, loss, weight)
}

// finish rounds the sums of a pass into a contribution. If they overflow, it reports OverflowLoss, on which the
// optimizer backtracks. more has further pairs of a loss and a weight.
func (p *optimizerWorkers) finish(w param.Worker, c *Contribution, sums []float64, loss, weight float64,
	more ...float64) (*Contribution, error) {
	d, selection := len(p.state)/p.host.config.Pulled, p.selection()
	if p.task == param.Hessian {
		mirror(sums[d:], d)
	} else if each := p.task.KeysPerWeight(); each > 0 {
		mirror(sums[d/each:], d/each)
	}
	if selection != nil {
		weight = float64(c.Rows)
	}
	if p.task == param.Product { // report the known loss of the accepted point
		loss = p.loss * float64(c.Rows) / float64(max(1, p.Plan.TrainRows))
	}
	scalars := append([]float64{loss, weight}, more...)
	overflows := !p.Round(c, sums, loss)
	if overflows && selection != nil { // the Gibbs sampler cannot backtrack
		return nil, p.host.diverged(w, param.Round(2*p.number), "")
	}
	for i := 0; i < len(scalars); i += 2 {
		if overflows || !(math.Abs(scalars[i]) < OverflowLoss) {
			scalars[i] = OverflowLoss
		}
	}
	c.Append(linalg.AppendWords(nil, scalars), nil)
	return c, nil
}

// rowFilter returns which rows of a data shard the task is for.
func (p *optimizerWorkers) rowFilter(rows *batch.CSR) func(i int) bool {
	all := p.host.rowFilter(plan.SetTrain, rows)
	if p.part == 0 {
		return all
	}
	its := p.task == param.ValidationLoss
	return func(i int) bool {
		return all(i) && (p.Plan.Part(rows, i) == p.part) == its
	}
}

func count(rows int, keep func(i int) bool) (n int64) {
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

// accumulate computes the task for one shard, and adds it to the sums. d is the number of pulled keys.
func (p *optimizerWorkers) accumulate(data *batch.CSR, keep func(i int) bool, own *workerRowCache, shard int,
	sums []float64, d int) (rows int64, loss float64) {
	model := p.Model
	if selection := p.selection(); selection != nil {
		rows, loss = model.(BlockAccumulator).AccumulateBlocks(data, keep, p.state[:d], selection.places, sums)
		if p.number == 0 {
			addSquares(data, keep, sums, p.task.Block(), selection.partition.keys())
		}
		return rows, loss
	}
	if each := p.task.KeysPerWeight(); each > 0 {
		return model.(ExactHessian).Hessian(data, keep, p.state[:d], sums[:d/each], sums[d/each:])
	}
	switch p.task {
	case param.Product:
		model := model.(HessianMultiplier)
		return model.Product(data, keep, own.curvaturesAt(model, shard, data, p.state[d:]), p.state[:d], sums), 0
	case param.Hessian:
		return model.(ExactHessian).Hessian(data, keep, p.state[:d], sums[:d], sums[d:])
	case param.Diagonal:
		var curvatures []float64
		if model, ok := model.(HessianMultiplier); ok {
			curvatures = own.trialCurvatures(model, shard, data)
		}
		return model.(GradientAccumulator).Accumulate(data, keep, p.state[:d], sums[:d], sums[d:], curvatures)
	}
	return model.(GradientAccumulator).Accumulate(data, keep, p.state[:d], sums, nil, nil)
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
