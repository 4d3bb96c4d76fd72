package trainer

import (
	"context"
	"fmt"
	"runtime"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// This file has the interface of a user's own model (docs/adr/0068-own-models.md), and evaluates such a model.
//
// A block (batch.Block) is one mini-batch, and is prepared once the model's Prepare has seen it. The model's parameters
// are in dense ranges, which every batch uses whole, and in tables such as embeddings, of which a batch uses only some
// columns. A key is one parameter. An evaluation unit is a fixed group of shards of the training rows, the holdout or
// the test data, and its losses are added up in a summary.

// UserModel is a model that runs in other processes, and computes one loss for a whole batch. The columns of its rows
// do not select its parameters, so it says itself which ones a block needs. It is safe for concurrent use.
type UserModel interface {
	BatchPreparer
	// Offsets returns, for each range, the columns that a prepared block pulls and pushes. Dense ranges have none
	// listed.
	Offsets(b *batch.Block) [][]uint32
	// Gradients fills change with the contribution of a prepared block, and returns the sum of its losses. state has
	// the pulled parameters, and is as long as change. It may wait for a process, and for servers.
	Gradients(ctx context.Context, servers ServerClient, b *batch.Block,
		state, change []float32) (loss float64, err error)
	// Evaluation reads the dense parameters that the servers have at the end of training, and returns a function that
	// measures the model with them. It may scan the training rows.
	Evaluation(ctx context.Context, servers ServerClient, training RowScanner) (BatchObserver, error)
}

// BatchObserver adds a prepared block of a set to a summary. It is safe for concurrent use with different summaries.
type BatchObserver func(ctx context.Context, set plan.Set, b *batch.Block, into *metric.Summary) error

// RowScanner calls each with the values of some rows, in the order of the data. They are valid during the call.
type RowScanner func(each func(values []float32)) error

// trainingRows returns a scanner of all rows that are learned from.
func (e *evaluator) trainingRows(ctx context.Context) RowScanner {
	return func(each func([]float32)) error {
		manifest, loader := e.data.dataOf(plan.SetTrain)
		var spare batch.RowBuffer
		for _, s := range manifest.Shards {
			rows, err := loader.Load(ctx, s.ID, &spare)
			if err != nil {
				return fmt.Errorf("load data shard %d: %w", s.ID, err)
			}
			keep := e.data.rowFilter(plan.SetTrain, rows)
			for i := range rows.Rows() {
				if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; lo < hi && keep(i) {
					each(rows.Values[lo:hi])
				}
			}
		}
		return nil
	}
}

// evaluateBatches is Host.Evaluate for a UserModel. Such a model gives only the mean loss of a batch, which may depend
// on the other rows in it. So the rows are evaluated in random batches, as they were trained on.
func (e *evaluator) evaluateBatches(ctx context.Context, model UserModel, units []plan.Unit) error {
	observe, err := model.Evaluation(ctx, e.config.Servers, e.trainingRows(ctx))
	if err != nil {
		return err
	}
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(2 * runtime.GOMAXPROCS(0)) // one unit reads its parameters while another one computes
	for _, u := range units {
		group.Go(func() error {
			sum := e.data.newSummary(u.Set)
			batches := 0
			err := e.eachRandomBatch(ctx, u, func(b *batch.Block) (err error) {
				// The model's random draws depend only on the unit and the batch, so they are the same on any trainer.
				b.Seed = plan.EvaluationSeed(u, batches)
				batches++
				model.Prepare(b)
				e.compute(func() { err = observe(ctx, u.Set, b, sum) })
				return err
			})
			if err == nil {
				e.config.Report(Outcome{Unit: &u, Summary: sum})
			}
			return err
		})
	}
	return group.Wait()
}

// evaluationWindowRows is how many rows of an evaluation unit are shuffled together at least, unless fewer are left.
// Such rows are called a window, as in training.
const evaluationWindowRows = 32 << 10

// eachRandomBatch calls use with the rows of an evaluation unit in random batches of run.batch rows. The last batch has
// the rest. A single row, which batch normalization would refuse, joins the batch before it instead.
func (e *evaluator) eachRandomBatch(ctx context.Context, u plan.Unit, use func(*batch.Block) error) error {
	p := e.config.Plan
	manifest, loader := e.data.dataOf(u.Set)
	if manifest == nil || u.Number < 0 {
		return param.Errorf(param.Invalid, "invalid evaluation unit %d of the %s data", u.Number, u.Set)
	}
	// These are all shards of the unit, or a sample. They and their rows are shuffled the same way on any trainer.
	shards := p.Measured(u, manifest)
	size := p.Job.Run.Batch
	plan.ShuffleForEvaluation(shards, u, 0)
	var window batch.CSR
	var spare batch.RowBuffer
	var block batch.Block
	for i, s := range shards {
		rows, err := loader.Load(ctx, s.ID, &spare)
		if err != nil {
			return fmt.Errorf("load data shard %d: %w", s.ID, err)
		}
		// The window gets the shard's rows that belong to the unit's set, such as only the held-out ones.
		collectRows(&window, rows, s, e.data.rowFilter(u.Set, rows))
		isLast := i+1 == len(shards)
		if !isLast && window.Rows() < max(evaluationWindowRows, 2*size) {
			continue
		}
		order := make([]batch.Row, window.Rows())
		for row := range order {
			order[row].Row = uint32(row)
		}
		plan.ShuffleForEvaluation(order, u, 1+i)
		// A full batch is taken only if at least two rows remain after it. The remaining rows begin the next window.
		for len(order) >= size+2 || isLast && len(order) > 0 {
			n := size
			if len(order) < size+2 {
				n = len(order)
			}
			block.Reset()
			// The last argument is the column of the bias, in which each row gets a 1.
			block.Append([]*batch.CSR{&window}, order[:n], uint32(p.Train.Columns))
			if err := use(&block); err != nil {
				return err
			}
			order = order[n:]
		}
		window = selectedRows(&window, order)
	}
	return nil
}

// selectedRows returns a copy of some rows.
func selectedRows(rows *batch.CSR, selected []batch.Row) (some batch.CSR) {
	some.Reserve(0, 0)
	for _, r := range selected {
		lo, hi := rows.Offsets[r.Row], rows.Offsets[r.Row+1]
		some.AddRow(rows, int(r.Row), rows.Columns[lo:hi], rows.Values[lo:hi])
	}
	return some
}
