package boost

import (
	"cmp"

	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/plan"
)

// Offer implements warmstart.Offerer. A job takes only the number of the trees: the earlier trees themselves would pile
// up from day to day, and keep what rows have taught that are long gone.
func (Hooks) Offer(earlier *warmstart.EarlierJob, j *job.Job) (o warmstart.Offer) {
	trees := earlier.Report.Trees
	if trees != nil && earlier.Report.ConfinedTrees == 0 && isAuto(earlier.Job, "model.trees") {
		o.Searched.Epochs = cmp.Or(earlier.ChosenEpochs(), *trees)
	}
	// A default follows from the rows of the search, so it can differ only if one of the jobs gives the key.
	same := func(key string, was, is any) {
		if wasAuto, auto := isAuto(earlier.Job, key), isAuto(j, key); wasAuto || auto {
			was, is = wasAuto, auto
		}
		o.Same(key, was, is)
	}
	was, is := &earlier.Model, &j.Model
	leaves := is.Leaves
	if is.Depth > 0 { // as in newSetup
		leaves = min(leaves, 1<<min(is.Depth, 30))
	}
	same("model.leaves", was.Leaves, leaves)
	same("model.depth", was.Depth, is.Depth)
	same("model.min_rows", was.MinRows, is.MinRows)
	same("model.bins", was.Bins, is.Bins)
	same("model.row_fraction", was.RowFraction, is.RowFraction)
	same("model.column_fraction", was.ColumnFraction, is.ColumnFraction)
	same("model.random_splits", was.RandomSplits, is.RandomSplits)
	same("model.monotone", was.Monotone, is.Monotone)
	same("model.l2", was.L2, is.L2)
	same("optimizer.rate", earlier.Optimizer.Rate, j.Optimizer.Rate)
	return o
}

// reusedTrees returns the earlier search from which a job takes its number of trees, or nil.
func reusedTrees(p *plan.Plan) *job.Searched {
	searched := p.Reuse().Searched()
	if searched == nil || searched.Epochs == 0 || !isAuto(p.Job, "model.trees") {
		return nil
	}
	return searched
}
