package trainer

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"

	"parley/internal/batch"
	"parley/internal/metric"
	"parley/internal/panics"
	"parley/internal/param"
	"parley/internal/plan"
)

// Evaluate evaluates units and reports each. It returns when all are done or one
// has failed.
func (h *Host) Evaluate(ctx context.Context, units []plan.Unit) error {
	model, err := h.readModel(ctx, h.readsPerShard())
	if err != nil {
		return err
	}
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, u := range units {
		group.Go(func() error {
			sum, err := h.evaluate(ctx, u, model)
			if err == nil {
				h.config.Report(Outcome{Unit: &u, Summary: sum})
			}
			return err
		})
	}
	return group.Wait()
}

// maxWholeModelKeys is the largest model that a trainer reads whole if it has the choice.
const maxWholeModelKeys = 1 << 24

// readsPerShard reports whether evaluations read only the parameters that each shard needs.
func (h *Host) readsPerShard() bool {
	p := h.config.Plan
	_, finishes := h.config.Model.(Finisher)
	return p.Keys > maxWholeModelKeys && !finishes && !p.Whole && (!p.Job.Method().FullBatch() || p.MaySaveSparse())
}

// Small shards are collected up to readBatchNonzeros before their parameters are read, to save round trips.
const readBatchNonzeros = 1 << 16

// evaluate computes the metrics of one unit, shard by shard in order.
func (h *Host) evaluate(ctx context.Context, u plan.Unit, model evaluationModel) (*metric.Summary, error) {
	manifest, shards, correction := h.config.Plan.Train, h.raw, float32(0)
	switch u.Set {
	case plan.SetTest:
		manifest, shards, correction = h.config.Held, h.config.Test, plan.Correction(h.config.Plan.Job)
	case plan.SetHoldout:
		shards = h.held
	}
	if manifest == nil || u.Number < 0 {
		return nil, param.Errorf(param.Invalid, "invalid evaluation unit %d of the %s data", u.Number, u.Set)
	}
	sum := metric.NewSummary(manifest.Rows)
	var scores []metric.Histogram // of each data shard
	var spare batch.RowBuffer
	own, measured := new(batch.CSR), h.config.Plan.Measured(u, manifest)
	for i, s := range measured {
		rows, err := shards.Load(ctx, s.ID, &spare)
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", s.ID, err)
		}
		keep := h.measuredRows(u.Set, rows)
		rows = model.centers.Apply(rows)
		of := model.weights
		if u.Set == plan.SetTest && of != nil {
			of = model.corrected()
		}
		if of == nil {
			own.Add(rows, keep)
			if len(own.Columns) < readBatchNonzeros && i+1 < len(measured) {
				continue
			}
			if of, err = h.readUsedWeights(ctx, own, model.conversion); err != nil {
				return nil, err
			}
			plan.Correct(of, h.config.Plan.Layout, correction)
			rows, keep, own = own, h.measuredRows(u.Set, own), new(batch.CSR)
		}
		h.measure(u.Set, rows, keep, of, sum)
		scores, sum.Scores = append(scores, sum.Scores), metric.Histogram{}
	}
	sum.Scores = metric.Union(scores)
	return sum, nil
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
func (h *Host) measure(set plan.Set, rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	model, p := cmp.Or(h.config.Evaluator, h.config.Model), h.config.Plan
	// The weights of training rows include those of their classes.
	into.ByCount = p.Train.Counted && (set == plan.SetTest || set == plan.SetHoldout || p.Job.Model.ClassWeight == "")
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
	if !h.config.Plan.Job.Model.ExpectedLabel { // whose errors are measured against the real labels
		asFirst.Labels = slices.Repeat(classes[:1], rows.Rows())
	}
	model.Evaluate(&asFirst, func(i int) bool { return keep(i) && !known(i) }, weights, unseen)
	into.AddUnseen(unseen, len(classes))
}
