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

// columnGroups partitions the columns into the groups that the Gibbs sampler updates together (param.Blocks).
// Ideally no row has two columns of one group, so that they are conditionally independent. So each large
// categorical feature is a group. Numeric and small categorical features share groups, since each group costs
// a pass over the rows.
//
// The groups depend only on the data, so they are the same on all trainers.
type columnGroups struct {
	starts []uint32 // the first column of each run of adjacent columns, such as a feature; ascending
	of     []int    // the group of each run
	count  int
	// withBias is the group in whose pass the bias is updated too: that of the first large categorical feature. It is
	// -1 if the bias has a pass of its own.
	withBias int
}

const (
	// sampledShards is the size of the sample that shows which columns occur together.
	sampledShards = 16
	// A field of largeField columns or more gets a group of its own.
	largeField = 64
	// maxGroupNonzeros is how many nonzeros a row may have in a group of small fields, on average.
	maxGroupNonzeros = 4
)

// lazyColumnGroups computes the columnGroups of a host's data once, on first use.
type lazyColumnGroups struct {
	mu    sync.Mutex
	found *columnGroups
}

func (f *lazyColumnGroups) find(ctx context.Context, h *Host) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.found == nil {
		f.found, err = findGroups(ctx, h.config.Plan, h.config.Train)
	}
	return err
}

// findGroups derives the groups from a sample of the rows.
func findGroups(ctx context.Context, p *plan.Plan, data ShardLoader) (*columnGroups, error) {
	var together []adjacentColumns
	columns := map[uint32]int{} // how many rows have each
	rows, shards := 0, len(p.Train.Shards)
	for i := range min(sampledShards, shards) {
		some, err := data.Load(ctx, param.ShardID(i*shards/min(sampledShards, shards)), nil)
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", i, err)
		}
		for row := range some.Rows() {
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
	g.starts = buffer.Map(p.Train.Fields, func(f batch.Field) uint32 { return f.First })
	if g.starts == nil {
		g.starts = splitIntoRuns(together)
	}
	nonzeros := make([]float64, len(g.starts)) // per row
	for c, n := range columns {
		nonzeros[g.run(c)] += float64(n) // exact, so the order does not matter
	}
	for i := range nonzeros {
		nonzeros[i] /= float64(max(1, rows))
	}
	g.assignGroups(nonzeros, uint32(p.Train.Columns))
	return g, nil
}

// adjacentColumns is two neighbouring columns of a row.
type adjacentColumns struct{ left, right uint32 }

// splitIntoRuns divides the columns into the fewest runs of adjacent columns such that the two columns of each pair are
// in different runs. It returns the first column of each run.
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

// run returns which run a column is in.
func (g *columnGroups) run(column uint32) int {
	i, found := slices.BinarySearch(g.starts, column)
	if !found {
		i--
	}
	return i
}

// end returns the first column after a run.
func (g *columnGroups) end(run int, columns uint32) uint32 {
	if run+1 < len(g.starts) {
		return g.starts[run+1]
	}
	return columns
}

// selectionIndex returns the index into selections for a pass.
func (g *columnGroups) selectionIndex(number int) int {
	switch {
	case number == 0:
		return 1 + g.count
	case g.withBias >= 0:
		return 1 + (g.withBias+number-1)%g.count
	}
	return number % (1 + g.count)
}

// assignGroups puts runs into groups, given their mean nonzeros per row.
func (g *columnGroups) assignGroups(nonzeros []float64, columns uint32) {
	most := float64(maxGroupNonzeros)
	for limit := uint32(largeField); ; limit, most = limit*2, most*2 {
		g.of, g.count, g.withBias = g.of[:0], 0, -1
		shared, in := -1, 0.0 // the group that small fields are put into, and its nonzeros
		for i, n := range nonzeros {
			if g.end(i, columns)-g.starts[i] >= limit {
				if n <= 1 && g.withBias < 0 {
					g.withBias = g.count
				}
				g.of = append(g.of, g.count)
				g.count++
				continue
			}
			if shared < 0 || in+n > most {
				shared, in = g.count, 0
				g.count++
			}
			g.of = append(g.of, shared)
			in += n
		}
		if g.count <= param.MostGroups {
			return
		}
	}
}

// columnSelection is the columns that one round of the Gibbs sampler updates.
type columnSelection struct {
	set columnSet
	// places maps each column of a worker's rows, and then the bias, to its position in the selection or to NoPlace.
	places []uint32
}

// selections returns the columns that each kind of pass updates: first the bias, and then each group. columns are those
// in a worker's rows, or nil for all n. An extra selection at the end is for the job's first pass, which updates only
// the bias but lists all columns, so that the servers allocate them.
func (g *columnGroups) selections(columns []uint32, n uint32, setOf func([]uint32) columnSet) []columnSelection {
	lists := make([][]uint32, 2+g.count)
	all, first := make([]columnSelection, len(lists)), 1+g.count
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
		group := 1 + g.of[g.run(column)]
		all[group].places[i] = uint32(len(lists[group]))
		lists[group], lists[first] = append(lists[group], column), append(lists[first], column)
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

// addSquares adds the squares and the count of each column's values, which the first pass reports.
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
