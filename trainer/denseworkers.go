package trainer

import (
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// DenseWorkers is the common part of the worker halves whose messages list no keys, such as those of a
// ps.DenseState. A FullBatch embeds it, and adds Read and Contribute.
type DenseWorkers struct {
	Plan  *plan.Plan
	Round param.Round // in progress
}

// Prepare implements FullBatch for a method that caches nothing.
func (*DenseWorkers) Prepare(Assignment) error { return nil }

// Keys implements FullBatch.
func (w *DenseWorkers) Keys(round param.Round) *ColumnPartition {
	w.Round = round
	return emptyPartition(len(w.Plan.Ranges))
}

// EachShard is a pass over a worker's rows. It calls add with each shard, and with the filter for its training rows.
func (w *DenseWorkers) EachShard(a Assignment, add func(rows *batch.CSR, trains func(i int) bool)) error {
	var spare batch.RowBuffer
	for _, id := range w.Plan.Pass(a.Worker()) {
		rows, err := a.Load(id, &spare)
		if err != nil {
			return err
		}
		a.Compute(func() { add(rows, w.Plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)) })
	}
	return nil
}
