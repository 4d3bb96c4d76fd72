package trainer

import (
	"context"
	"fmt"

	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// This file evaluates a unit directly on coded blocks (see codedrows.go), which spares expanding them to sparse rows.
// evaluator.evaluate takes this path where evaluatesBlocks allows it.
//
// A unit is a fixed group of shards of one set (the training rows, the holdout or the test data), and its metrics are
// summed in a metric.Summary. A coded block stores the rows of several consecutive shards by feature. The host keeps
// those of the training data in e.data.coded, which is nil if the job uses none. Plan.Measured returns the shards of a
// unit that are evaluated, which may be a sample. model.weights are the model's parameters, whereas a block's Weights
// are those of its rows.

// evaluatesBlocks reports whether evaluateBlocks can take a unit. That needs a BlockEvaluator whose parameters were
// read whole (weights), and that subtracts no centers from the rows. Test rows of classes that the model lacks need the
// general path, and so does an invalid unit with a negative number, which that path rejects.
func (e *evaluator) evaluatesBlocks(u plan.Unit, model evaluationModel) bool {
	// centers is set if the saved model does not fold the centers of the columns into its biases.
	_, takesBlocks := model.Model.(BlockEvaluator)
	if !takesBlocks || e.data.coded == nil || u.Number < 0 || model.weights == nil || model.centers != nil {
		return false
	}
	if u.Set == plan.SetTest { // with run.stop it is evaluated in every epoch, so its shards are worth caching
		_, hasBlocks := e.config.Test.(BlockLoader)
		return hasBlocks && !e.data.hasUnseenClasses && e.config.Plan.Job.Run.Stop == nil
	}
	// A unit of small data crosses the workers' blocks, and a sample of the shards has no whole ones.
	p := e.config.Plan
	return (u.Set == plan.SetTrain || u.Set == plan.SetHoldout) && e.data.coded.areWholeBlocks(p.Measured(u, p.Train))
}

// evaluateBlocks is evaluate for a model that takes coded blocks.
func (e *evaluator) evaluateBlocks(ctx context.Context, u plan.Unit, model evaluationModel) (*metric.Summary, error) {
	// For test rows, the bias is corrected for any downsampling of the training rows.
	weights := model.weightsFor(u.Set)
	sum := e.data.newSummary(u.Set)
	var scores []metric.Histogram // of each block
	manifest, _ := e.data.dataOf(u.Set)
	for shards := e.config.Plan.Measured(u, manifest); len(shards) > 0; {
		taken, err := e.withFirstBlock(ctx, u.Set, shards, func(b *coded.Block) {
			// A shard of the training data has both training and held-out rows. Bad rows belong to neither set.
			belongs := e.data.rowFilter(u.Set, &b.CSR)
			given := b.Weights
			if u.Set == plan.SetTrain {
				// The job's class weights apply only to the training rows.
				b = e.data.weighClasses(b)
			}
			// Rows that the data gives the weight 0 are left out. Their features were not read, so they would count in
			// auc and accuracy with a false prediction.
			keep := func(i int) bool { return belongs(i) && batch.Weight(given, i) != 0 }
			model.Model.(BlockEvaluator).EvaluateBlock(b, keep, weights, sum)
		})
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", shards[0].ID, err)
		}
		// The histograms of the predicted scores are set aside, since merging them once at the end is much faster than
		// merging them one by one.
		scores = append(scores, sum.Scores)
		sum.Scores = metric.Histogram{}
		shards = shards[taken:]
	}
	sum.Scores = metric.Union(scores)
	return sum, nil
}

// withFirstBlock calls use with the block that begins the remaining shards of a unit, and returns its number of shards.
// Blocks of the training data come from the host's store. Those of the test data are built for this call only.
func (e *evaluator) withFirstBlock(ctx context.Context, set plan.Set, shards []plan.Shard,
	use func(*coded.Block)) (int, error) {
	if set != plan.SetTest {
		n := e.data.coded.blockOf(shards[0].ID)
		return len(e.data.coded.shards[n]), e.data.coded.withBlock(ctx, n, func(r *blockReader) { use(r.block) })
	}
	loader := e.config.Test.(BlockLoader)
	taken := min(len(shards), int(loader.BlockRows()/shards[0].Rows))
	b, err := loader.LoadBlock(ctx, shards[:taken])
	if err == nil {
		use(b)
	}
	return taken, err
}
