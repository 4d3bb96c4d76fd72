package evaluate

// This file evaluates the loss of a user's own model, which its code computes for a whole batch. It may depend on which
// rows share a batch, as with in-batch negatives. So the batches are random ones of run.batch rows, as in training.
//
// Shuffling all rows would need them all in memory. Instead, the rows are cut into runs of offline.BatchRows, and these
// are dealt out to windows like cards, so that each window has rows from all over the data. A window is shuffled in
// memory. Windows and batches depend only on the data and on the models' inputs and run.batch.

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"parley/internal/diagnostics/drift"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/offline"
)

const (
	// windowWords bounds the memory of a window, whose words take 8 bytes each, and windowRows bounds its rows, so that
	// the nodes of a cluster can share large data.
	windowWords, windowRows = 1 << 23, 1 << 18
	// windowBatches is the least size of a window in batches, since its last batch is short.
	windowBatches = 16
	// maxBatchUnits bounds the units of a batchTask, whose results all go through the coordinator.
	maxBatchUnits = 1024
)

// batchTask evaluates models that compute their own loss. Each of its units has some of the windows.
type batchTask struct {
	options   Options
	models    []*predict.Scorer
	data      []*offline.Dataset // as each model reads it
	batchRows int
	windows   int
	rankers   [2]*predict.Ranker // by models; nil unless retrieval is measured
	drift     *drift.Counter
	matcher   *rowMatcher // for the other model; may be nil
	warnings  []param.Warning
}

// batchSums is the result of some windows.
type batchSums struct {
	Batches int64
	Loss    [2]metric.Summary // of the model and of the other one
	// Difference has the differences between the two losses, batch by batch.
	Difference metric.Summary
	Ranks      rankDifferences
	Notes      [2]offline.Notes
	Drift      drift.Counts
	RowHashes  []uint32 `json:",omitempty"` // as in Accumulator
}

func newBatchTask(ctx context.Context, model *predict.Scorer, data []*offline.Dataset,
	o Options) (_ *batchTask, err error) {
	if err := o.check(model); err != nil {
		return nil, err
	}
	t := &batchTask{options: o, models: o.Models(model), data: data, batchRows: max(2, model.Job.Run.Batch)}
	words := 1
	for i, m := range t.models {
		if err := m.CheckExec(); err != nil {
			return nil, fmt.Errorf("%s%w", prefixOf[i], err)
		}
		if data[i].Rows != data[0].Rows {
			return nil, param.Errorf(param.Invalid, "%sthe data has %d rows for one model and %d for the other: "+
				"give --format and --columns", prefixOf[i], data[0].Rows, data[i].Rows)
		}
		data[i].MaxBadRows = o.MaxBadRows
		words = max(words, m.Job.Model.Module.Encoding.Words())
	}
	rows := int64(max(min(windowRows, windowWords/words), windowBatches*t.batchRows, offline.BatchRows))
	t.windows = int(max(1, (data[0].ReadRows()+rows-1)/rows))
	if len(data) > 1 {
		t.matcher = newRowMatcher(data[1])
	}
	if t.rankers, err = o.newRankers(ctx, model); err != nil {
		return nil, err
	}
	t.drift, t.warnings, err = newDriftCounter(model)
	return t, err
}

func (t *batchTask) units() int { return min(t.windows, maxBatchUnits) }

// Next is like Evaluator.Next.
func (t *batchTask) Next(_ context.Context, state []byte, results [][]byte) (pass plan.Pass, err error) {
	if state == nil {
		return plan.Pass{Units: t.units(), Doing: "evaluates the rows", State: []byte("{}")}, nil
	}
	all := new(batchSums)
	for _, text := range results {
		next := new(batchSums)
		if err := json.Unmarshal(text, next); err != nil {
			return pass, param.Errorf(param.Corrupt, "evaluation statistics: %w", err)
		}
		if err := t.merge(all, next); err != nil {
			return pass, err
		}
	}
	r, err := t.result(all)
	if err != nil {
		return pass, err
	}
	pass.State, err = json.Marshal(wholeResult{Result: r})
	pass.Done = true
	return pass, err
}

// Run returns the encoded batchSums of a unit.
func (t *batchTask) Run(ctx context.Context, _ []byte, unit int) ([]byte, error) {
	sums := new(batchSums)
	for window := unit; window < t.windows; window += t.units() {
		rows, err := t.readWindow(ctx, window, sums)
		if err == nil {
			err = t.addWindow(ctx, sums, window, rows)
		}
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(sums)
}

func (t *batchTask) merge(dst, next *batchSums) error {
	dst.Batches += next.Batches
	for i := range t.models {
		if err := t.mergeNotes(i, &dst.Notes[i], next.Notes[i]); err != nil {
			return err
		}
		if err := dst.Loss[i].Merge(&next.Loss[i]); err != nil {
			return err
		}
	}
	dst.RowHashes = mergeRowHashes(dst.RowHashes, next.RowHashes)
	if err := t.drift.Merge(&dst.Drift, &next.Drift); err != nil {
		return err
	}
	if err := dst.Ranks.merge(&next.Ranks); err != nil {
		return err
	}
	return dst.Difference.Merge(&next.Difference)
}

// mergeNotes is Dataset.Merge for rows that may precede those of dst.
func (t *batchTask) mergeNotes(model int, dst *offline.Notes, next offline.Notes) error {
	if next.Bad > 0 && next.FirstBad.Row < dst.FirstBad.Row {
		dst.FirstBad = next.FirstBad
	}
	if err := t.data[model].Merge(dst, next); err != nil {
		return fmt.Errorf("%s%w", prefixOf[model], err)
	}
	return nil
}

// window has the rows of a window that are good for all models, as each of them reads them.
type window [2]batch.CSR

func (t *batchTask) readWindow(ctx context.Context, number int, sums *batchSums) (*window, error) {
	w := new(window)
	var run [2]batch.CSR
	total := t.data[0].Rows
	for first := int64(number) * offline.BatchRows; first < total; first += int64(t.windows) * offline.BatchRows {
		unit := offline.Unit{First: first, Rows: min(offline.BatchRows, total-first)}
		var bad [offline.BatchRows]bool
		for i, d := range t.data {
			run[i].Reset() // and it stays empty if it is outside a subset
			next, err := d.Read(ctx, unit, func(b *offline.Batch) error {
				for _, row := range b.Bad {
					bad[row.Row-first] = true
				}
				if i == 0 {
					t.drift.Add(&sums.Drift, &b.Features, b.Inputs, bad[:b.Features.Rows()])
				} else {
					sums.RowHashes = mergeRowHashes(sums.RowHashes, t.matcher.appendHashes(nil, b))
				}
				run[i].Add(&b.Features, func(int) bool { return true })
				return nil
			})
			if err != nil {
				return nil, fmt.Errorf("%s%w", prefixOf[i], err)
			}
			if err := t.mergeNotes(i, &sums.Notes[i], next); err != nil {
				return nil, err
			}
		}
		for row := range run[0].Rows() {
			if bad[row] {
				continue
			}
			for i := range t.data {
				copyRow(&w[i], &run[i], row)
			}
		}
	}
	return w, nil
}

func copyRow(dst, rows *batch.CSR, i int) {
	dst.Reserve(0, 0)
	from, to := rows.Offsets[i], rows.Offsets[i+1]
	dst.AddRow(rows, i, rows.Columns[from:to], rows.Values[from:to])
}

// addWindow computes the losses of a window's batches on all cores.
func (t *batchTask) addWindow(ctx context.Context, sums *batchSums, number int, w *window) error {
	order := make([]int, w[0].Rows())
	for i := range order {
		order[i] = i
	}
	// The shuffle ignores run.seed, so that all models with the same run.batch are measured on the same batches.
	batches := cutBatches(linalg.Shuffle(order), t.batchRows)
	next := 0
	type measured struct {
		losses [2]predict.BatchLoss
		ranks  [2][]int
	}
	return offline.InOrder(ctx, len(batches), func(ctx context.Context, i int) (m measured, err error) {
		m.losses, err = t.losses(ctx, w, batches[i], linalg.Mix(uint64(number)<<32|uint64(i)))
		for k := 0; k < len(t.models) && err == nil; k++ {
			m.ranks[k], err = ranksOf(t.rankers[k], &w[k], batches[i])
		}
		return m, err
	}, func(m measured) error {
		losses, rows := m.losses, len(batches[next])
		next++
		if !math.IsNaN(losses[0].Mean) {
			sums.Batches++
		}
		for i := range t.models {
			sums.Loss[i].AddBatch(rows, losses[i].Mean)
			sums.Loss[i].AddReported(rows, losses[i].Reported)
			sums.Loss[i].AddRanks(m.ranks[i])
		}
		if len(t.models) > 1 {
			sums.Difference.AddBatch(rows, losses[0].Mean-losses[1].Mean)
		}
		if t.rankers[1] == nil {
			return nil
		}
		return sums.Ranks.add(m.ranks[0], m.ranks[1])
	})
}

// cutBatches cuts rows into batches of a size. A single row that is left over joins the last batch.
func cutBatches(rows []int, size int) [][]int {
	batches := slices.Collect(slices.Chunk(rows, size))
	if n := len(batches); n > 1 && len(batches[n-1]) == 1 {
		batches[n-2] = rows[len(rows)-size-1:]
		return batches[:n-1]
	}
	return batches
}

// losses returns each model's mean loss on some rows of a window.
func (t *batchTask) losses(ctx context.Context, w *window, rows []int,
	seed uint64) (losses [2]predict.BatchLoss, err error) {
	if len(rows) == 1 { // it is the only good row of its window, and layers such as BatchNorm may refuse that
		rows = []int{rows[0], rows[0]}
	}
	for i, m := range t.models {
		var b batch.CSR
		for _, row := range rows {
			copyRow(&b, &w[i], row)
		}
		losses[i], err = m.Loss(ctx, &b, seed)
		if param.KindOf(err) == param.Diverged { // nothing is trained here, so the rows do not suit the model
			return losses, param.Errorf(param.Invalid, "%s%v", prefixOf[i], err)
		} else if err != nil {
			return losses, fmt.Errorf("%s%w", prefixOf[i], err)
		}
	}
	return losses, nil
}
