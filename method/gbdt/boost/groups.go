package boost

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// In a job with data.group, a worker owns whole groups instead of shards (docs/adr/0058-ranking.md). Its blocks have the
// rows in the order in which they arrived, which differs from run to run. Nothing depends on that order: histograms
// are exact, floats are summed by group, and rows are sampled by their ids.

// groupIndex lists the rows of some blocks by group. A group may span several blocks.
type groupIndex struct {
	blocks  []*block
	members trainer.CacheList[member]
}

// member is a row of a group.
type member struct {
	group, id uint64 // id is a hash of the row's position, and is unique
	gain      float32
	block     uint32
	row       uint16
}

// all yields the members of each group, in descending order of their gains.
func (x *groupIndex) all(yield func([]member) bool) {
	for rest := x.members.Items; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].group == rest[0].group {
			n++
		}
		if !yield(rest[:n]) {
			return
		}
		rest = rest[n:]
	}
}

// loadGroups loads the rows of several workers in one pass over the data. tallies is as for newBlock.
func (l *loader) loadGroups(ctx context.Context, into map[param.Worker]*workerRows, tallies bool) error {
	j, sets := l.host.Plan().Job, []plan.Set{plan.SetTrain}
	if measuresHeldRows(j) || j.Data.Test != nil { // a fault in the test data should not wait for the end of training
		sets = append(sets, plan.StopSet(j))
	}
	workers, counted := slices.Collect(maps.Keys(into)), make([]int64, j.Run.Workers)
	training, validation := make([]*groupIndex, j.Run.Workers), make([]*groupIndex, j.Run.Workers)
	for _, w := range workers {
		training[w], validation[w] = new(groupIndex), new(groupIndex)
	}
	err := l.host.ReadGroups(ctx, sets, workers, func(rows *trainer.GroupRows) error {
		switch {
		case rows.Set == plan.SetTrain:
			counted[rows.Worker] += int64(rows.Rows())
			return l.addMembers(training[rows.Worker], rows, tallies)
		case measuresHeldRows(j):
			return l.addMembers(validation[rows.Worker], rows, false)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return parallel.Try(ctx, len(workers), func(_ context.Context, i int) error {
		w := workers[i]
		*into[w] = workerRows{training: training[w].finish(), validation: validation[w].finish(), counted: counted[w]}
		into[w].foldWeight = l.setup.foldWeight(into[w].training)
		return nil
	})
}

// addMembers appends the rows that have a weight to the blocks of an index, and adds blocks as they fill up.
func (l *loader) addMembers(x *groupIndex, rows *trainer.GroupRows, tallies bool) error {
	kept := slices.DeleteFunc(buffer.Sequence[int](rows.Rows()), func(i int) bool { return batch.Weight(rows.Weights, i) == 0 })
	if err := x.members.Grow(l.host.Config(), len(kept), "the groups"); err != nil {
		return err
	}
	s, capacity := scratches.Get().(*scratch), l.blockRows(rows.Set)
	defer scratches.Put(s)
	for len(kept) > 0 {
		if len(x.members.Items) == len(x.blocks)*capacity {
			k, err := l.newBlock(rows.Set, capacity, tallies)
			if err != nil {
				return err
			}
			x.blocks = append(x.blocks, k)
		}
		k := x.blocks[len(x.blocks)-1]
		some := kept[:min(len(kept), capacity-k.rows)]
		for i, row := range some {
			m := member{l.groupOf(rows, row), linalg.Mix(uint64(rows.Positions[row])), metric.Gain(rows.Labels[row]), uint32(len(x.blocks) - 1), uint16(k.rows + i)}
			x.members.Items, k.ids[m.row] = append(x.members.Items, m), uint32(m.id)
		}
		s.cells = l.encoder.encode(k, sourceRows{CSR: &rows.CSR}, some, s.cells)
		l.addRows(k, &rows.CSR, some)
		kept = kept[len(some):]
	}
	return nil
}

// groupOf returns the key of a row's group. If data.split puts the rows of a group into several folds, each part is a
// group of its own, so that no fit learns from the labels that validate it.
func (l *loader) groupOf(rows *trainer.GroupRows, i int) uint64 {
	if rows.Set != plan.SetTrain || len(l.host.Plan().Train.Folds.Cuts) == 0 {
		return rows.Groups[i]
	}
	return rows.Groups[i] + uint64(rows.Folds[i])
}

// blockRows returns the capacity of a block. A worker's rows are not known in advance, so its usual share and an eighth
// more are divided evenly among the fewest blocks.
func (l *loader) blockRows(set plan.Set) int {
	p := l.host.Plan()
	rows := p.TrainRows
	switch set {
	case plan.SetHoldout:
		rows = p.HeldOut
	case plan.SetTest:
		rows = l.host.Config().Held.Rows
	}
	share := 64 + rows/int64(p.Job.Run.Workers)*9/8
	return int(share / (1 + share/maxBlockRows))
}

// finish sorts the index once all rows are added, attaches it to the first block, and returns the blocks.
func (x *groupIndex) finish() []*block {
	if len(x.blocks) == 0 {
		return nil
	}
	slices.SortFunc(x.members.Items, func(a, b member) int {
		if a.group != b.group {
			return cmp.Compare(a.group, b.group)
		}
		return cmp.Or(cmp.Compare(b.gain, a.gain), cmp.Compare(a.id, b.id))
	})
	first := x.blocks[0]
	if first.groups = x; first.pending != nil && len(first.pending.terms) > 0 {
		x.centerTerms()
	}
	return x.blocks
}

// centerTerms subtracts the mean residual of each group from those of its rows (see rowTerms). The statistic of a
// category then says how its rows compare with the others of their groups, which is all that matters for a ranking.
func (x *groupIndex) centerTerms() {
	termsOf := func(m member) []int32 { return x.blocks[m.block].pending.terms[2*int(m.row):] }
	for group := range x.all {
		var count, residual float64
		for _, m := range group {
			count, residual = count+float64(termsOf(m)[0]), residual+float64(termsOf(m)[1])
		}
		for _, m := range group {
			t := termsOf(m)
			t[1] = int32(max(-maxTerm, min(float64(t[1])-float64(t[0])*residual/positive(count), maxTerm)))
		}
	}
}
