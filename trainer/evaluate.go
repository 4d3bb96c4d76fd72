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

// This file computes the metrics of a model. node/agent calls Host.Evaluate when the coordinator assigns evaluation
// units to the trainer. The general path is here, and the other files of evaluator have those for special models and
// data.
//
// A unit is a fixed group of shards of one set: the training rows, the holdout or the test data. A shard may have rows
// of several sets, so a filter, called keep, selects those that count. A summary (metric.Summary) has the sums from
// which the metrics follow. Here "weights" are the model's parameters. An evaluationModel has all of them if the model
// was read whole. Otherwise its weights are nil, and modelReader.withWeights fetches those that some rows use.

// Evaluate evaluates units with the parameters that the servers have, and gives the summary of each to Config.Report.
// It returns when all are done or one has failed.
func (h *Host) Evaluate(ctx context.Context, units []plan.Unit) error {
	if len(units) == 0 {
		return nil
	}
	// A user's own model runs in other processes, and a WorkerModel, such as als, evaluates itself.
	if h.config.User != nil {
		h.buffers.Clear()
		return h.evaluator.evaluateBatches(ctx, h.config.User, units)
	}
	if model, ok := h.config.Model.(WorkerModel); ok {
		return h.evaluateWorkers(ctx, model, units)
	}
	h.buffers.Clear() // the evaluation and the saved model need the memory of the batches
	if model, ok := h.config.Model.(ActivationSizer); ok {
		model.DropActivations()
	}
	return h.evaluator.evaluateUnits(ctx, units)
}

// evaluator computes the metrics of a host's evaluation units, and gives each result to Config.Report. A unit
// (plan.Unit) is a part of the training rows, the holdout or the test data, and the coordinator adds up the summaries
// of all units. An evaluator is safe for concurrent use.
type evaluator struct {
	// config is the host's configuration.
	config *Config
	// data has the rows to be evaluated.
	data *datasets
	// reader gets the parameters from the servers.
	reader *modelReader
	// memory limits how many units are evaluated at a time.
	memory *memoryBudget
	// compute runs a computation so that Host.Computing reports it.
	compute func(func())
}

// evaluateUnits is Host.Evaluate for a Model whose parameters are all on the servers.
func (e *evaluator) evaluateUnits(ctx context.Context, units []plan.Unit) error {
	// A FitRecorder, such as lsi with its singular values, has a few parameters that say how well it fits the training
	// rows. Its training units are then evaluated without reading the rest, which leaves the units of the other sets.
	units, err := e.evaluateRecordedFit(ctx, units)
	if err != nil || len(units) == 0 {
		return err
	}
	// With readsPerShard the model is too large to read whole, and its weights stay nil. The unit's number differs
	// between trainers, and so makes them begin to read at different servers.
	model, err := e.reader.readModel(ctx, e.reader.readsPerShard(), units[0].Number)
	if err != nil {
		return err
	}
	// The metrics of a ranking loss need all rows of a group, such as a query, together.
	if e.config.Plan.Job.Model.RowLoss().Ranks {
		return e.evaluateGroups(ctx, model, units)
	}
	return e.evaluateEach(ctx, units, model, nil)
}

// evaluateEach evaluates units on several cores, and reports each. amend, unless it is nil, may change a unit's summary
// before that.
func (e *evaluator) evaluateEach(ctx context.Context, units []plan.Unit, model evaluationModel,
	amend func(plan.Unit, *metric.Summary) error) error {
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(e.evaluationsAtOnce(model))
	for _, u := range units {
		group.Go(func() error {
			sum, err := e.evaluate(ctx, u, model)
			if err == nil && amend != nil {
				err = amend(u, sum)
			}
			if err == nil {
				e.config.Report(Outcome{Unit: &u, Summary: sum})
			}
			return err
		})
	}
	return group.Wait()
}

// evaluate computes the metrics of one unit, shard by shard in order, so that the sums are the same on any trainer. For
// a regression model it also samples the residuals that calibrate prediction intervals.
func (e *evaluator) evaluate(ctx context.Context, u plan.Unit, model evaluationModel) (*metric.Summary, error) {
	manifest, shards := e.data.dataOf(u.Set)
	// share is the fraction of the rows whose residuals are sampled, or 0 for none.
	share := e.residualShare(u.Set)
	// If the trainer keeps the unit's rows in compact form, as coded blocks, some models can evaluate them as they are.
	if share == 0 && e.evaluatesBlocks(u, model) {
		return e.evaluateBlocks(ctx, u, model)
	}
	// A set with class weights has the rows of the holdout or the test data. shards applies the weights, and from here
	// on only the choice of rows matters.
	u.Set = e.config.Plan.RowsOf(u.Set)
	if manifest == nil || u.Number < 0 {
		return nil, param.Errorf(param.Invalid, "invalid evaluation unit %d of the %s data", u.Number, u.Set)
	}
	sum := e.data.newSummary(u.Set)
	var scores []metric.Histogram // of each data shard
	var spare batch.RowBuffer
	var collected batch.CSR // the rows that wait to be evaluated together
	var sample batch.CSR    // the rows for addResiduals
	// These are all shards of the unit, or a sample of them if the training data is large.
	measured := e.config.Plan.Measured(u, manifest)
	// The plan may measure only a run of rows from each shard.
	runs := slices.ContainsFunc(measured, func(s plan.Shard) bool { return s.Rows < manifest.Shards[s.ID].Rows })
	// Trees, which are the models with Config.Assemble, take as long for a few rows as for hundreds. So shards of fewer
	// rows than this are joined.
	const smallShard = 2048
	joined := e.config.Assemble != nil && len(measured) > 1 && measured[0].Rows < smallShard
	for i, s := range measured {
		rows, err := loadMeasured(ctx, shards, s, runs, &spare)
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", s.ID, err)
		}
		// This selects the rows of the set, except those of weight 0 whose features were not read.
		keep := e.data.measuredRows(u.Set, rows)
		// The saved model subtracts a center from columns that lie far from 0, so the evaluation does too.
		rows = model.centers.Apply(rows)
		if share > 0 {
			sampled := func(i int) bool { return keep(i) && isSampled(rows.FirstRow+int64(i), share) }
			collectRows(&sample, rows, s, sampled)
		}
		// Rows are also collected if their parameters must be fetched, which saves round trips.
		if model.weights == nil || runs || joined {
			collectRows(&collected, rows, s, keep)
			// The rows wait until they have collectedNonzeros nonzeros, or the unit ends. That limit keeps the weights
			// that they use within 128 MiB.
			if collected.Rows() == 0 || len(collected.Columns) < e.reader.collectedNonzeros() && i+1 < len(measured) {
				continue
			}
			rows = &collected
			keep = func(int) bool { return true }
		}
		err = e.reader.withWeights(ctx, model, u.Set, rows, func(rows *batch.CSR, weights []float32) {
			e.measure(model, u.Set, rows, keep, weights, sum)
		})
		if err != nil {
			return nil, err
		}
		// The histograms of scores are set aside, and merged once at the end.
		scores = append(scores, sum.Scores)
		sum.Scores = metric.Histogram{}
		collected.Reset()
	}
	sum.Scores = metric.Union(scores)
	return sum, e.addResiduals(ctx, sum, model, u.Set, &sample)
}

// runLoader is a ShardLoader that can load just a run of consecutive rows of a shard.
type runLoader interface {
	LoadRun(ctx context.Context, run plan.Shard, spare *batch.RowBuffer) (*batch.CSR, error)
}

// loadMeasured returns at least the rows of s, which is a shard or a run of its rows. If run is set, it loads only
// these rows where the loader can.
func loadMeasured(ctx context.Context, shards ShardLoader, s plan.Shard, run bool,
	spare *batch.RowBuffer) (*batch.CSR, error) {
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

// measure adds the rows of a set for which keep holds to a summary. Test rows of a class that the model does not have
// count as errors. The model cannot evaluate their labels, so they are evaluated as rows of its first class, in a
// summary of their own that metric.Summary.AddUnseen then adds.
func (e *evaluator) measure(model Model, set plan.Set, rows *batch.CSR, keep func(i int) bool, weights []float32,
	into *metric.Summary) {
	if set != plan.SetTest || !e.data.hasUnseenClasses {
		model.Evaluate(rows, keep, weights, into)
		return
	}
	classes := e.config.Plan.Train.LabelValues()
	known := func(i int) bool {
		_, ok := slices.BinarySearch(classes, rows.Labels[i])
		return ok
	}
	model.Evaluate(rows, func(i int) bool { return keep(i) && known(i) }, weights, into)
	asFirst := *rows
	unseen := metric.NewSummary(0)
	// With ByCount a row's weight is a number of identical rows, and both summaries must count alike.
	unseen.ByCount = into.ByCount
	// With ExpectedLabel, numeric labels are learned as classes, and the prediction is their expected value. That can
	// be compared with any real label, so the labels stay.
	if !e.config.Plan.Job.Model.ExpectedLabel {
		asFirst.Labels = slices.Repeat(classes[:1], rows.Rows())
	}
	model.Evaluate(&asFirst, func(i int) bool { return keep(i) && !known(i) }, weights, unseen)
	into.AddUnseen(unseen, len(classes))
}

// evaluationsAtOnce returns how many units are evaluated at a time. If the model was read whole, they need little
// memory of their own, and each core gets one. Otherwise each needs memory for the parameters that it fetches, which is
// estimated separately for topic models (inParts). atOnce returns how many tasks of so many bytes fit, up to one for
// each core.
func (e *evaluator) evaluationsAtOnce(model evaluationModel) int {
	switch {
	case model.weights != nil:
		return e.memory.atOnce(0)
	case e.reader.inParts():
		return e.memory.atOnce(e.reader.topicBatchBytes())
	}
	return e.memory.atOnce(e.reader.evaluationBytes())
}
