package trainer

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file chooses the columns that each pass of the Gibbs sampler of factorization machines updates. optimizerWorkers
// uses it for the tasks of param.Blocks, in which a pass over the rows sums the gradient and a block of the Hessian for
// each column of one group.
//
// A column is a feature of the model, such as one category, and has width parameters. The bias counts as one more
// column, after the last. Columns are joined into runs, and runs into groups, which are the same for the whole job. A
// selection is what one worker has of a group. The host pulls the columns that any of its workers' rows have, and a
// columnSet is a bitmap of positions in that list.

// columnGroups partitions the columns into the groups that the Gibbs sampler updates together (param.Blocks).
// Ideally no row has two columns of one group, so that they are conditionally independent. So each large
// categorical feature is a group. Numeric and small categorical features share groups, since each group costs
// a pass over the rows.
//
// The groups depend only on the data, so they are the same on all trainers.
type columnGroups struct {
	// starts has the first column of each run, in ascending order. A run is a set of adjacent columns that stay in one
	// group, such as those of a categorical feature.
	starts []uint32
	// groupOfRun has the group of each run.
	groupOfRun []int
	// count is the number of groups, at most param.MostGroups, which is 32.
	count int
	// withBias is the group in whose pass the bias is updated too: that of the first large run with at most one nonzero
	// per row, as a categorical feature has. It is -1 if the bias has a pass of its own.
	// Sharing saves a pass. It works for categories because their values are 1, like that of the bias, so a column's own
	// block of the Hessian also tells how a change of the bias shifts its gradient.
	withBias int
}

const (
	// sampledShards is the size of the sample that shows which columns occur together. Every trainer reads it, so a
	// larger one would find rarer pairs but delay the first pass.
	sampledShards = 16
	// largeField is the number of columns from which a run gets a group of its own. A lower value would give more
	// groups, and so more passes.
	largeField = 64
	// maxGroupNonzeros is how many nonzeros a row may have in a group of small runs, on average. A higher value would
	// save passes, but update more dependent columns at once.
	maxGroupNonzeros = 4
)

// lazyColumnGroups computes the columnGroups of a host's data once, on first use.
type lazyColumnGroups struct {
	// mu is held while the groups are computed, since workers prepare concurrently.
	mu sync.Mutex
	// found is nil until find has succeeded, and does not change afterwards.
	found *columnGroups
}

// find computes the groups, unless an earlier call has done so.
func (f *lazyColumnGroups) find(ctx context.Context, h *Host) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.found == nil {
		f.found, err = findGroups(ctx, h.config.Plan, h.config.Train)
	}
	return err
}

// findGroups derives the groups from a sample of the rows. The sample has evenly spaced shards. The runs are the
// features of a table. Data without features is divided into runs by the columns that occur together.
func findGroups(ctx context.Context, p *plan.Plan, data ShardLoader) (*columnGroups, error) {
	var together []adjacentColumns
	columns := map[uint32]int{} // how many rows have each
	rows := 0
	shards := len(p.Train.Shards)
	for i := range min(sampledShards, shards) {
		id := param.ShardID(i * shards / min(sampledShards, shards))
		some, err := data.Load(ctx, id, nil)
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", id, err)
		}
		for row := range some.Rows() {
			// Known returns the row's ascending columns, without those that the model lacks.
			known, _, _ := some.Known(row, int(p.Train.Columns))
			for j, c := range known {
				columns[c]++
				if j > 0 {
					together = append(together, adjacentColumns{known[j-1], c})
				}
			}
		}
		rows += some.Rows()
	}
	g := new(columnGroups)
	// Fields has the first column of each feature of a table, and is nil if the features are unknown.
	g.starts = buffer.Map(p.Train.Fields, func(f batch.Field) uint32 { return f.First })
	if g.starts == nil {
		g.starts = splitIntoRuns(together)
	}
	nonzeros := make([]float64, len(g.starts)) // per row
	for c, n := range columns {
		nonzeros[g.runOf(c)] += float64(n) // exact, so the order does not matter
	}
	for i := range nonzeros {
		nonzeros[i] /= float64(max(1, rows))
	}
	g.assignGroups(nonzeros, uint32(p.Train.Columns))
	return g, nil
}

// adjacentColumns are the columns of two consecutive nonzeros of a row, with left < right.
type adjacentColumns struct{ left, right uint32 }

// splitIntoRuns divides the columns into the fewest runs of adjacent columns such that the two columns of each pair are
// in different runs. It returns the first column of each run. It is the greedy algorithm for stabbing intervals: it
// takes the pairs by their right column, and begins a run there unless the pair is already separated.
func splitIntoRuns(pairs []adjacentColumns) []uint32 {
	slices.SortFunc(pairs, func(a, b adjacentColumns) int { return int(a.right) - int(b.right) })
	starts := []uint32{0}
	for _, p := range pairs {
		if starts[len(starts)-1] <= p.left {
			starts = append(starts, p.right)
		}
	}
	return starts
}

// runOf returns the index of the run that has a column.
func (g *columnGroups) runOf(column uint32) int {
	i, found := slices.BinarySearch(g.starts, column)
	if !found {
		i--
	}
	return i
}

// runEnd returns the first column after a run. columns is the number of all columns.
func (g *columnGroups) runEnd(run int, columns uint32) uint32 {
	if run+1 < len(g.starts) {
		return g.starts[run+1]
	}
	return columns
}

// selectionIndex returns which of the selections the pass with a number updates. Selection 0 is the bias alone, and
// selection 1+i is group i. Pass 0 takes the extra selection at the end. Later passes cycle through the groups,
// beginning with withBias. If the bias has a pass of its own, that ends each cycle.
func (g *columnGroups) selectionIndex(number int) int {
	switch {
	case number == 0:
		return 1 + g.count
	case g.withBias >= 0:
		return 1 + (g.withBias+number-1)%g.count
	}
	return number % (1 + g.count)
}

// assignGroups puts runs into groups, given their mean nonzeros per row. If that gives too many groups, it doubles both
// thresholds and tries again.
func (g *columnGroups) assignGroups(nonzeros []float64, columns uint32) {
	most := float64(maxGroupNonzeros)
	for limit := uint32(largeField); ; limit *= 2 {
		g.groupOfRun = g.groupOfRun[:0]
		g.count = 0
		g.withBias = -1
		shared := -1 // the group that small runs are put into
		in := 0.0    // its nonzeros per row
		for i, n := range nonzeros {
			if g.runEnd(i, columns)-g.starts[i] >= limit {
				if n <= 1 && g.withBias < 0 {
					g.withBias = g.count
				}
				g.groupOfRun = append(g.groupOfRun, g.count)
				g.count++
				continue
			}
			if shared < 0 || in+n > most {
				shared = g.count
				in = 0
				g.count++
			}
			g.groupOfRun = append(g.groupOfRun, shared)
			in += n
		}
		if g.count <= param.MostGroups {
			return
		}
		most *= 2
	}
}

// columnSelection is the columns that one round of the Gibbs sampler updates.
type columnSelection struct {
	// set has the selected columns, as positions among those that the host pulls.
	set columnSet
	// places maps each column of a worker's rows, and then the bias, to its position in the selection, or to
	// param.NoPlace if it is not selected.
	places []uint32
}

// selections returns the columns that each kind of pass updates: first the bias, and then each group. columns are those
// in a worker's rows, or nil for all n, and the bias has the number n. setOf turns a list of columns into a set. An
// extra selection at the end is for the job's first pass, which updates only the bias but lists all columns, so that
// the servers allocate them.
func (g *columnGroups) selections(columns []uint32, n uint32, setOf func([]uint32) columnSet) []columnSelection {
	lists := make([][]uint32, 2+g.count)
	all := make([]columnSelection, len(lists))
	first := 1 + g.count
	present := int(n)
	if columns != nil {
		present = len(columns)
	}
	for i := range all {
		all[i].places = slices.Repeat([]uint32{param.NoPlace}, present+1)
	}
	for i := range present {
		column := uint32(i)
		if columns != nil {
			column = columns[i]
		}
		group := 1 + g.groupOfRun[g.runOf(column)]
		all[group].places[i] = uint32(len(lists[group]))
		lists[group] = append(lists[group], column)
		lists[first] = append(lists[first], column)
	}
	for i := range all {
		if i == 0 || i == first || i == 1+g.withBias {
			all[i].places[present] = uint32(len(lists[i]))
			lists[i] = append(lists[i], n)
		}
		all[i].set = setOf(lists[i])
	}
	return all
}

// addSquares adds the sum of squares and the count of each column's values, which the first pass reports. That pass
// lists all of the worker's columns, so a column's number in rows is its position in sums. sums consists of vectors
// (slots) of stride values each, of which a column has width. The squares go to the column's first value in slot 0, and
// the count to that in slot 1.
func addSquares(rows *batch.CSR, keep func(i int) bool, sums []float64, width, stride int) {
	columns := uint32(stride/width - 1) // the last is that of the bias
	for i := range rows.Rows() {
		if !keep(i) {
			continue
		}
		for j := rows.Offsets[i]; j < rows.Offsets[i+1]; j++ {
			if c := rows.Columns[j]; c < columns {
				x := float64(rows.Values[j])
				sums[int(c)*width] += float64(x * x)
				sums[int(c)*width+stride]++
			}
		}
	}
}
