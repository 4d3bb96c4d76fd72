package boost

import (
	"slices"
	"sync/atomic"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/stats"
	"parley/method/gbdt"
	"parley/trainer"
)

// This file gets the statistics of all features of a job. Usually each range computes those of its own features, and
// reports them: first their bins for training, and later their values for the model. Otherwise it reports its tallies,
// and whoever reads them computes the same from these. See loader.rulesForRanges.

// computedStatistics is what a range reports in place of the tally of a feature. Each list has an element for each of
// the feature's statistics, or is empty.
type computedStatistics struct {
	index  int         // into statisticsSetup.Features
	edges  [][]float32 // the bin edges, for training
	bins   [][]uint8   // the binTables of the job's only fit, for training
	values [][]float32 // by category, for the model
}

func (x *computedStatistics) code(c *stats.Codec) {
	stats.CodeInts(c, &x.index)
	codeEdges(c, &x.edges)
	stats.CodeList(c, &x.bins, func(table *[]uint8) { codeCopy(c, table) })
	stats.CodeList(c, &x.values, func(values *[]float32) { codeCopy(c, values) })
}

// codeCopy codes a long list as its bytes. A decoder copies them, since the memory of a response is reused.
func codeCopy[T uint8 | float32](c *stats.Codec, list *[]T) {
	data := c.Bytes(buffer.View[byte](*list))
	if c.Decoding() {
		*list = buffer.View[T](slices.Clone(data))
	}
}

// bytes returns the size of the long lists.
func (x *computedStatistics) bytes() (n int) {
	for _, table := range x.bins {
		n += len(table)
	}
	for _, values := range x.values {
		n += 4 * len(values)
	}
	return n
}

// forTraining returns the edges and bins of a feature in a job with one fit.
func forTraining(f *featureStatistics) computedStatistics {
	edges := f.chooseEdges()
	return computedStatistics{edges: edges, bins: f.binTables(edges, 0)}
}

// forModel returns the values of a feature.
func forModel(f *featureStatistics) computedStatistics { return computedStatistics{values: f.values()} }

// compute returns a range's report with forTraining or forModel for each of its tallies. The report is empty if one is
// malformed, which its reader then rejects.
func (r *statisticsRules) compute(tallies []tally, of func(*featureStatistics) computedStatistics) report {
	all := make([]computedStatistics, len(tallies))
	err := r.expandEach(tallies, func(i int, f *featureStatistics) {
		all[i] = of(f)
		all[i].index = tallies[i].index
	})
	if err != nil {
		return report{}
	}
	return report{computed: all}
}

// expandEach visits the features of some tallies, several at a time. A feature is valid only during its visit, since the
// next one reuses its memory, which is five times that of its tally.
func (r *statisticsRules) expandEach(tallies []tally, visit func(i int, f *featureStatistics)) error {
	const workPerSum = 40
	sums := 0
	for _, t := range tallies {
		sums += t.cells * t.width
	}
	var buffers trainer.BufferPool[float32]
	var malformed atomic.Bool
	parallel.Do(len(tallies), workPerSum*sums, func(i int) {
		f, ok := r.expand(&tallies[i], &buffers)
		if !ok {
			malformed.Store(true)
			return
		}
		visit(i, f)
		buffers.Put(f.cells)
	})
	if malformed.Load() {
		return errMalformed
	}
	return nil
}

// statistics has a job's statistics, in the order of setup.Features. It is immutable.
type statistics struct {
	*setup
	// The ranges have reported one of these for each of setup.Statistics.Features.
	tallies  []tally
	computed []computedStatistics
	// Only training needs the bin edges of each statistic, and the bins of each fit. chooseBins sets them.
	edges [][]float32
	bins  [][][]uint8  // by fit and statistic; see binTables
	books [][]codebook // by fit and bundle

	// These are nil, except in a warm start from a model with statistics.
	earlier  []inherited          // the statistics of that model
	expanded []*featureStatistics // all tallies, since the categories of single rows are looked up in them
}

// newStatistics returns the statistics of the ranges' merged reports. earlier is the forest of setup.initial.
func newStatistics(s *setup, tallied *report, earlier *gbdt.Forest) (*statistics, error) {
	t := &statistics{setup: s, tallies: tallied.tallies, computed: tallied.computed}
	inherits := len(earlier.Statistics) > 0
	if len(t.computed) == len(s.Statistics.Features) && !inherits {
		return t, nil
	}
	if len(t.tallies) != len(s.Statistics.Features) || len(t.computed) > 0 {
		return nil, errMalformed
	}
	for i, got := range t.tallies {
		want := s.emptyTally(i)
		if got.index != i || got.cells != want.cells {
			return nil, errMalformed
		}
	}
	if !inherits {
		return t, nil
	}
	t.expanded = make([]*featureStatistics, len(t.tallies))
	rules := s.statisticsRules()
	parallel.Do(len(t.tallies), 20*s.tallyWords(), func(i int) {
		t.expanded[i], _ = rules.expand(&t.tallies[i], new(trainer.BufferPool[float32]))
	})
	if slices.Contains(t.expanded, nil) {
		return nil, errMalformed
	}
	t.inherit(earlier)
	return t, nil
}

// eachFeature is expandEach for the job's tallies.
func (t *statistics) eachFeature(visit func(i int, f *featureStatistics)) error {
	if t.expanded == nil {
		return t.statisticsRules().expandEach(t.tallies, visit)
	}
	parallel.Do(len(t.expanded), 40*t.tallyWords(), func(i int) { visit(i, t.expanded[i]) })
	return nil
}

// chooseBins keeps the edges that the job has recorded, if there are any. An earlier release may have chosen others.
func (t *statistics) chooseBins(recorded [][]float32) error {
	if len(t.computed) > 0 {
		return t.takeBins()
	}
	width := t.width()
	n := len(t.tallies) * width
	isRecorded := len(recorded) == n
	t.edges = recorded
	if !isRecorded {
		t.edges = make([][]float32, n)
	}
	t.bins = make([][][]uint8, len(t.Folds))
	for fit := range t.bins {
		t.bins[fit] = make([][]uint8, n)
	}
	return t.eachFeature(func(i int, f *featureStatistics) {
		edges := t.edges[i*width:][:width]
		if !isRecorded {
			copy(edges, f.chooseEdges())
		}
		for fit, tables := range t.bins {
			copy(tables[i*width:], f.binTables(edges, fit))
		}
	})
}

// takeBins takes the edges and bins that the ranges have computed. It checks every bin, since the kernels that add rows
// to histograms check no bounds.
func (t *statistics) takeBins() error {
	mostBins := t.statisticsRules().bins
	var tables [][]uint8
	for i, x := range t.computed {
		if x.index != i || len(x.edges) != t.width() || len(x.bins) != t.width() || len(t.Folds) != 1 {
			return errMalformed
		}
		for j, table := range x.bins {
			edges := len(x.edges[j])
			if edges >= mostBins[j] || len(table) != t.emptyTally(i).cells || int(slices.Max(table)) > edges {
				return errMalformed
			}
		}
		t.edges = append(t.edges, x.edges...)
		tables = append(tables, x.bins...)
	}
	t.bins = [][][]uint8{tables}
	t.computed = nil // newCodebooks drops most tables, which frees them only if nothing else has them
	return nil
}

// modelValues returns the statistics of all rows.
func (t *statistics) modelValues() (all []gbdt.Statistic, err error) {
	computed := t.computed
	if len(computed) == 0 {
		computed = make([]computedStatistics, len(t.tallies))
		err = t.eachFeature(func(i int, f *featureStatistics) {
			computed[i] = computedStatistics{index: i, values: f.values()}
		})
		if err != nil {
			return nil, err
		}
	}
	for i, x := range computed {
		if x.index != i || len(x.values) != t.width() {
			return nil, errMalformed
		}
		for _, values := range x.values {
			if len(values)*categoryCells != t.emptyTally(i).cells {
				return nil, errMalformed
			}
			all = append(all, gbdt.Statistic{Feature: int32(t.Statistics.Features[i]), Values: values})
		}
	}
	return all, nil
}

// save adds the statistics of all rows to a forest, behind the earlier ones of each feature, and renumbers those in its
// trees. It returns the gbdt.Node.Statistic of each new statistic.
func (t *statistics) save(forest *gbdt.Forest) (numbers []int32, err error) {
	added, err := t.modelValues()
	if err != nil {
		return nil, err
	}
	all := slices.Concat(forest.Statistics, added)
	order := buffer.Sequence[int](len(all))
	slices.SortStableFunc(order, func(a, b int) int { return int(all[a].Feature - all[b].Feature) })
	numbers, forest.Statistics = make([]int32, 1+len(all)), nil
	for _, i := range order {
		forest.Statistics = append(forest.Statistics, all[i])
		numbers[1+i] = int32(len(forest.Statistics))
	}
	for n := range forest.Splits {
		n.Statistic = numbers[n.Statistic]
	}
	return numbers[len(numbers)-len(added):], nil
}
