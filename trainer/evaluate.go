package trainer

import (
	"context"
	"fmt"
	"slices"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// Evaluate evaluates units and reports each. It returns when all are done or one
// has failed.
func (h *Host) Evaluate(ctx context.Context, units []plan.Unit) error {
	if len(units) == 0 {
		return nil
	}
	if h.config.User != nil {
		return h.evaluateBatches(ctx, h.config.User, units)
	}
	if model, ok := h.config.Model.(WorkerModel); ok {
		return h.evaluateWorkers(ctx, model, units)
	}
	h.states.Clear() // the evaluation and the saved model need the memory of the batches
	units, err := h.evaluateRecordedFit(ctx, units)
	if err != nil || len(units) == 0 {
		return err
	}
	model, err := h.readModel(ctx, h.readsPerShard(), units[0].Number)
	if err != nil {
		return err
	}
	if h.config.Plan.Job.Model.RowLoss().Ranks {
		return h.evaluateGroups(ctx, model, units)
	}
	return h.evaluateEach(ctx, units, model, nil)
}

// evaluateEach evaluates units on several cores, and reports each. amend, unless it is nil, may change a unit's summary
// before that.
func (h *Host) evaluateEach(ctx context.Context, units []plan.Unit, model evaluationModel, amend func(plan.Unit, *metric.Summary) error) error {
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(h.evaluationsAtOnce(model))
	for _, u := range units {
		group.Go(func() error {
			sum, err := h.evaluate(ctx, u, model)
			if err == nil && amend != nil {
				err = amend(u, sum)
			}
			if err == nil {
				h.config.Report(Outcome{Unit: &u, Summary: sum})
			}
			return err
		})
	}
	return group.Wait()
}

// maxWholeModelKeys is the largest model without topics that a trainer reads whole if it has the choice.
const maxWholeModelKeys = 1 << 24

// readsPerShard reports whether evaluations read only the parameters that each shard needs.
func (h *Host) readsPerShard() bool {
	p := h.config.Plan
	if h.inParts() {
		return !h.holdsTopics()
	}
	return p.Keys > maxWholeModelKeys && h.config.Assemble == nil && !p.Whole && (!p.Job.Method().FullBatch() || p.MaySaveSparse())
}

// Small shards are collected up to readBatchNonzeros before their parameters are read, to save round trips.
const readBatchNonzeros = 1 << 16

// partKeys bounds the parameters that an evaluation reads at a time, except those of topics. It does not follow the
// memory, since some metrics are summed part by part.
const partKeys = 1 << 22

// partColumns returns how many distinct columns an evaluation reads at a time.
func (h *Host) partColumns() int {
	if h.inParts() {
		return h.topicBatchColumns()
	}
	return max(1, partKeys/h.config.Plan.Width)
}

// readColumns returns how many nonzeros an evaluation collects, which is fewer if a column has many parameters.
func (h *Host) readColumns() int {
	const mostKeys = 1 << 25
	return max(1, min(readBatchNonzeros, mostKeys/h.config.Plan.Width))
}

// evaluate computes the metrics of one unit, shard by shard in order.
func (h *Host) evaluate(ctx context.Context, u plan.Unit, model evaluationModel) (*metric.Summary, error) {
	manifest, shards := h.dataOf(u.Set)
	share := h.residualShare(u.Set)
	if share == 0 && h.evaluatesBlocks(u, model) {
		return h.evaluateBlocks(ctx, u, model)
	}
	u.Set = h.config.Plan.RowsOf(u.Set)
	if manifest == nil || u.Number < 0 {
		return nil, param.Errorf(param.Invalid, "invalid evaluation unit %d of the %s data", u.Number, u.Set)
	}
	sum := h.NewSummary(u.Set)
	var scores []metric.Histogram // of each data shard
	var spare batch.RowBuffer
	var own, sample batch.CSR
	measured := h.config.Plan.Measured(u, manifest)
	runs := slices.ContainsFunc(measured, func(s plan.Shard) bool { return s.Rows < manifest.Shards[s.ID].Rows })
	// Trees take as long for a few rows as for hundreds, so small shards are joined.
	const smallShard = 2048
	joined := h.config.Assemble != nil && len(measured) > 1 && measured[0].Rows < smallShard
	for i, s := range measured {
		rows, err := loadMeasured(ctx, shards, s, runs, &spare)
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", s.ID, err)
		}
		keep := h.measuredRows(u.Set, rows)
		rows = model.centers.Apply(rows)
		if share > 0 {
			collectRows(&sample, rows, s, func(i int) bool { return keep(i) && isSampled(rows.FirstRow+int64(i), share) })
		}
		if model.weights == nil || runs || joined {
			collectRows(&own, rows, s, keep)
			if own.Rows() == 0 || len(own.Columns) < h.readColumns() && i+1 < len(measured) {
				continue
			}
			rows, keep = &own, func(int) bool { return true }
		}
		err = h.withWeights(ctx, model, u.Set, rows, func(rows *batch.CSR, weights []float32) {
			h.measure(model, u.Set, rows, keep, weights, sum)
		})
		if err != nil {
			return nil, err
		}
		scores, sum.Scores = append(scores, sum.Scores), metric.Histogram{}
		own.Reset()
	}
	sum.Scores = metric.Union(scores)
	return sum, h.addResiduals(ctx, sum, model, u.Set, &sample)
}

// runLoader is a ShardLoader that can load just a run of consecutive rows of a shard.
type runLoader interface {
	LoadRun(ctx context.Context, run plan.Shard, spare *batch.RowBuffer) (*batch.CSR, error)
}

// loadMeasured returns at least the rows of s, which is a shard or a run of its rows.
func loadMeasured(ctx context.Context, shards ShardLoader, s plan.Shard, run bool, spare *batch.RowBuffer) (*batch.CSR, error) {
	if l, ok := shards.(runLoader); ok && run {
		return l.LoadRun(ctx, s, spare)
	}
	return shards.Load(ctx, s.ID, spare)
}

// collectRows appends to dst the rows within s for which keep is true. The filter must be applied now, since it depends
// on the rows' positions in their shard, which copying loses.
func collectRows(dst, rows *batch.CSR, s plan.Shard, keep func(i int) bool) {
	dst.Reserve(0, 0)
	first := int(s.FirstRow - rows.FirstRow)
	for i := first; i < first+int(s.Rows); i++ {
		if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; keep(i) {
			dst.AddRow(rows, i, rows.Columns[lo:hi], rows.Values[lo:hi])
		}
	}
}

// withWeights calls use with rows of a set, and the parameters with which to evaluate them. If the model was not read
// whole, it takes the rows in parts, fetches only the parameters that each uses, and renumbers its columns to match.
func (h *Host) withWeights(ctx context.Context, model evaluationModel, set plan.Set, rows *batch.CSR, use func(*batch.CSR, []float32)) error {
	p := h.config.Plan
	if model.weights != nil {
		use(rows, model.weightsFor(set))
		return nil
	}
	return rows.OwnParts(p.Train.Columns, h.partColumns(), func(part *batch.CSR) error {
		weights, err := h.readUsedWeights(ctx, part, model)
		if err != nil {
			return err
		}
		if set == plan.SetTest {
			plan.Correct(weights, p.Layout, plan.Correction(p.Job))
		}
		use(part, weights)
		return nil
	})
}

// weightsFor returns the parameters of a model that was read whole, for rows of a set.
func (e *evaluationModel) weightsFor(set plan.Set) []float32 {
	if set == plan.SetTest {
		return e.corrected()
	}
	return e.weights
}

// dataOf returns the data that has the rows of a set, in their own units.
func (h *Host) dataOf(set plan.Set) (*plan.Manifest, ShardLoader) {
	switch p := h.config.Plan; set {
	case plan.SetWeighted:
		manifest, shards := h.dataOf(plan.StopSet(p.Job))
		return manifest, withClassWeights(shards, p.Train.LabelValues(), p.ClassWeights())
	case plan.SetTest:
		return h.config.Held, h.config.Test
	case plan.SetHoldout:
		return h.config.Plan.Train, h.held
	}
	return h.config.Plan.Train, h.raw
}

// NewSummary returns an empty summary for rows of a set.
func (h *Host) NewSummary(set plan.Set) *metric.Summary {
	manifest, _ := h.dataOf(set)
	sum, p := metric.NewSummary(manifest.Rows), h.config.Plan
	// With class weights, the weights of training rows are no longer counts.
	sum.ByCount = p.Train.Counted && (set == plan.SetTest || set == plan.SetHoldout || p.Job.Model.ClassWeight == "")
	return sum
}

// LoadSet returns an unstandardized shard of a data set, for a method that computes its own validation metrics. The
// returned filter selects the rows that belong to the set, except test rows of classes that the model lacks. The rows
// for run.stop get class weights if Plan.WeighsStop is true.
func (h *Host) LoadSet(a Assignment, set plan.Set, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, func(i int) bool, error) {
	_, shards := h.dataOf(set)
	if p := h.config.Plan; set == plan.StopSet(p.Job) && p.WeighsStop() {
		_, shards = h.dataOf(plan.SetWeighted)
	}
	rows, err := a.(*activeWorker).loadFrom(shards, id, spare)
	if err != nil {
		return nil, nil, err
	}
	belongs := h.rowFilter(set, rows)
	if set != plan.SetTest || !h.unseen {
		return rows, belongs, nil
	}
	classes := h.config.Plan.Train.LabelValues()
	return rows, func(i int) bool { return belongs(i) && slices.Contains(classes, rows.Labels[i]) }, nil
}

// rowFilter tells which rows of a data shard belong to a set.
func (h *Host) rowFilter(set plan.Set, rows *batch.CSR) func(i int) bool {
	first := rows.FirstRow
	if set != plan.SetTest {
		return h.config.Plan.Members(set, first, rows.Folds)
	}
	return func(i int) bool { return !h.config.Held.IsBad(first + int64(i)) }
}

// measuredRows is rowFilter for metrics. It leaves out a table's rows of weight 0: their features were not read, so they
// would count in auc and accuracy with a false prediction.
func (h *Host) measuredRows(set plan.Set, rows *batch.CSR) func(i int) bool {
	belongs := h.rowFilter(set, rows)
	if !slices.Contains(rows.Weights, 0) {
		return belongs
	}
	return func(i int) bool { return belongs(i) && (rows.Weights[i] != 0 || rows.Offsets[i] < rows.Offsets[i+1]) }
}

// measure adds the rows of a set for which keep holds to a summary. Test rows of a class that the
// model does not have count as errors.
func (h *Host) measure(model Model, set plan.Set, rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	if set != plan.SetTest || !h.unseen {
		model.Evaluate(rows, keep, weights, into)
		return
	}
	classes := h.config.Plan.Train.LabelValues()
	known := func(i int) bool {
		_, ok := slices.BinarySearch(classes, rows.Labels[i])
		return ok
	}
	model.Evaluate(rows, func(i int) bool { return keep(i) && known(i) }, weights, into)
	asFirst, unseen := *rows, metric.NewSummary(0)
	unseen.ByCount = into.ByCount
	if !h.config.Plan.Job.Model.ExpectedLabel { // expected labels must be compared with the real ones
		asFirst.Labels = slices.Repeat(classes[:1], rows.Rows())
	}
	model.Evaluate(&asFirst, func(i int) bool { return keep(i) && !known(i) }, weights, unseen)
	into.AddUnseen(unseen, len(classes))
}
