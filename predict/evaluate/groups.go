package evaluate

import (
	"context"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/predict/offline"
)

// The NDCG of a model that ranks needs whole groups, whose rows may be anywhere in the data. So the groups are divided
// into further parts by their keys. Each of these scores all rows, but keeps only about groupPartRows.
const groupPartRows = 1 << 23

// groupFolds has a model's sums for each fold of the jackknife. The top bits of a group's key are its fold.
type groupFolds [1 << groupFoldBits]metric.GroupSums

const groupFoldBits = 6

// without returns the sums over all folds but one, or over all with -1.
func (f *groupFolds) without(fold int) *metric.GroupSums {
	sum := new(metric.GroupSums)
	for i := range f {
		if i != fold {
			sum.Merge(&f[i])
		}
	}
	return sum
}

// groupParts returns into how many parts the groups are divided, which is 0 if no NDCG is computed.
func (e *Evaluator) groupParts() int {
	if !lossOf(e.models[0].Scorer).Ranks || e.options.Unlabeled {
		return 0
	}
	return 1 + int(e.models[0].data.Rows/groupPartRows)
}

// accumulateGroups evaluates one of so many parts of the groups, on all cores.
func (e *Evaluator) accumulateGroups(ctx context.Context, part, parts int) (*Accumulator, error) {
	e.grouping.Lock()
	defer e.grouping.Unlock()
	a := &Accumulator{Groups: make([]groupFolds, len(e.models))}
	var all [2][]metric.GradedRow
	data := e.models[0].data
	_, err := offline.Scan(ctx, data, data.Units(offline.BatchRows), func(rows *[2][]metric.GradedRow, b *offline.Batch) error {
		r := unitReader{Evaluator: e, sum: new(Accumulator)}
		err := r.scoreBatch(ctx, b)
		for i, group := range b.Features.Groups {
			if err != nil || r.skip[i] || r.outcomes[0][i].Weight == 0 || group%uint64(parts) != uint64(part) {
				continue
			}
			for m := range e.models {
				rows[m] = append(rows[m], r.outcomes[m][i].InGroup(group))
			}
		}
		return err
	}, func(rows *[2][]metric.GradedRow) error {
		all[0], all[1] = append(all[0], rows[0]...), append(all[1], rows[1]...)
		return nil
	})
	for m := range e.models {
		for key, g := range metric.GroupsOf(all[m]) {
			var one metric.Summary
			one.AddGroup(g)
			a.Groups[m][key>>(64-groupFoldBits)].Merge(&one.Groups)
		}
	}
	return a, err
}

// mergeGroups adds the groups of another part.
func (a *Accumulator) mergeGroups(next *Accumulator) {
	for m := range next.Groups {
		if m == len(a.Groups) {
			a.Groups = append(a.Groups, groupFolds{})
		}
		for fold := range next.Groups[m] {
			a.Groups[m][fold].Merge(&next.Groups[m][fold])
		}
	}
}

// addGroups sets the metrics of a model that ranks, and compares them as Evaluator.compare does, but by whole groups.
func (r *Result) addGroups(models []groupFolds) error {
	all := models[0].without(-1)
	if r.Groups, r.Metrics = all.Groups, all.Metrics(); r.Groups == 0 {
		return param.Errorf(param.Invalid, "no group has a row with a grade above 0, so NDCG is undefined: check the labels")
	}
	if r.Against == nil {
		return nil
	}
	var replicates [2][]map[string]float64
	for fold := range models[0] {
		for m := 0; m < len(models) && models[0][fold].Groups > 0; m++ {
			replicates[m] = append(replicates[m], models[m].without(fold).Metrics())
		}
	}
	r.Against.Metrics = models[1].without(-1).Metrics()
	for name, x := range r.Metrics {
		r.Against.Differences[name] = interval(name, x-r.Against.Metrics[name], replicates)
	}
	return nil
}
