package boost

import (
	"slices"

	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/method/gbdt"
)

// A categorical feature with many values gets statistics, which the trees split like numeric features: the count of
// each category, and for each output the smoothed mean of its rows' residuals. A row's own label must not be in its
// statistics, or the trees would learn to read it there. So a row sees only the sums of the other folds, and never
// those of the fold that validates its fit. The saved model has the statistics of all rows.

// smoothing is the number of rows with the residual 0 that every category's mean includes. It is small, because the
// trees can learn from the count how far to trust a mean. A warm start recovers the sums of a saved model with it, so a
// change needs a new model format.
const smoothing = 1

// Cell 0 of a category is for rows that see all folds, and cell f for the rows of fold f.
const categoryCells = param.Parts + 1

// categorySums has the sums of one feature. Each cell has width of them: the count, and the residuals of each output.
type categorySums struct {
	width int
	// cells has categoryCells cells for each category, and for the rows without one. Cell f has the sums of fold f, and
	// cell 0 those of the earlier model's rows that a warm start does not have.
	cells []float32
}

func (t *categorySums) categories() int { return len(t.cells) / (categoryCells * t.width) }

func (t *categorySums) cell(category, fold int) []float32 {
	return t.cells[(category*categoryCells+fold)*t.width:][:t.width]
}

// view says which folds some rows may see.
type view struct {
	folds []int
	// scale is the ratio of all rows to those in the folds. Counts are multiplied by it, so that training rows have
	// about the counts that the saved model will have.
	scale float32
}

// statistics sets dst to the statistics of a category: its count, and its mean for each output. earlier has the sums of
// rows that this job does not have.
func (t *categorySums) statistics(dst []float32, category int, earlier []float32, v *view) {
	dst = dst[:t.width]
	clear(dst)
	for _, fold := range v.folds {
		for i, x := range t.cell(category, fold) {
			dst[i] += x
		}
	}
	seen := dst[0]
	dst[0] = earlier[0] + float32(v.scale*seen)
	for i := 1; i < len(dst); i++ {
		dst[i] = (earlier[i] + dst[i]) / (earlier[0] + seen + smoothing)
	}
}

// statistics has a job's statistics, in the order of setup.Features. It is immutable.
type statistics struct {
	*setup
	sums  []categorySums        // for each of setup.Statistics.Features
	views [][categoryCells]view // by fit, and by the fold of the rows
	edges [][]float32           // the bin edges of each statistic
	bins  [][][]uint8           // the binTables of each fit; only trainers have them

	earlier []inherited // in a warm start, the statistics of the earlier model
}

// newStatistics computes the statistics from the ranges' tallies. earlier is the forest of setup.initial.
func newStatistics(s *setup, tallies []tally, earlier *gbdt.Forest) (*statistics, error) {
	t := &statistics{setup: s, sums: make([]categorySums, len(s.Statistics.Features))}
	if len(tallies) != len(t.sums) {
		return nil, errMalformed
	}
	valid, width := make([]bool, len(tallies)), 1+len(s.Bias)
	parallel.Do(len(tallies), 20*s.tallyWords(), func(i int) { t.sums[i], valid[i] = s.sumsOf(i, &tallies[i]) })
	if slices.Contains(valid, false) {
		return nil, errMalformed
	}
	t.chooseViews()
	t.inherit(earlier)
	t.edges = make([][]float32, len(t.sums)*width)
	parallel.Do(len(t.sums), 20*s.tallyWords(), t.chooseEdges)
	return t, nil
}

func (t *statistics) chooseViews() {
	var counts [categoryCells]float64 // every feature has all rows, so the first one gives the size of each fold
	for category := range t.sums[0].categories() {
		for fold := 1; fold < categoryCells; fold++ {
			counts[fold] += float64(t.sums[0].cell(category, fold)[0])
		}
	}
	t.views = make([][categoryCells]view, len(t.Folds))
	for fit, validating := range t.Folds {
		for own := range categoryCells {
			v, all, seen := &t.views[fit][own], 0.0, 0.0
			for fold := 1; fold < categoryCells; fold++ {
				all += counts[fold]
				if own == 0 || fold != own && fold != validating && (fold > own || !t.Statistics.ByTime) {
					v.folds, seen = append(v.folds, fold), seen+counts[fold]
				}
			}
			v.scale = float32(all / positive(seen))
		}
	}
}

// chooseEdges chooses equal-frequency bins for the statistics of feature i, from the values that the training rows see.
// It samples those at equal steps along the rows of all categories.
func (t *statistics) chooseEdges(i int) {
	const sampleRows = 1 << 14
	sums, total := &t.sums[i], 0.0
	eachCell := func(visit func(category, fold int, count float64)) {
		for category := range sums.categories() {
			for fold := 1; fold < categoryCells; fold++ {
				visit(category, fold, float64(sums.cell(category, fold)[0]))
			}
		}
	}
	eachCell(func(_, _ int, count float64) { total += count })
	samples, values := make([][]float32, sums.width), make([]float32, sums.width)
	step, passed := positive(total)/min(sampleRows, float64(t.Rows)), 0.0
	eachCell(func(category, fold int, count float64) {
		for passed += count; passed > step/2; passed -= step {
			sums.statistics(values, category, sums.cell(category, 0), &t.views[0][fold])
			for j, x := range values {
				samples[j] = append(samples[j], x)
			}
		}
	})
	for j, sample := range samples {
		at := i*sums.width + j
		t.edges[at] = edgesOf(countValues(sample, len(sample)), t.Features[t.firstStatistic()+at].StatisticBins)
	}
}

// binTables returns the bin of each statistic in each cell, for the rows of a fit. The first index is the statistic,
// and the second is category·categoryCells + fold.
func (t *statistics) binTables(fit int) [][]uint8 {
	tables := make([][]uint8, len(t.edges))
	parallel.Do(len(t.sums), 20*t.tallyWords(), func(i int) {
		sums := &t.sums[i]
		n, values := sums.categories()*categoryCells, make([]float32, sums.width)
		keys, bins := make([]uint32, sums.width*n), make([]uint32, n)
		for cell := range n {
			category := cell / categoryCells
			sums.statistics(values, category, sums.cell(category, 0), &t.views[fit][cell%categoryCells])
			for j, x := range values {
				keys[j*n+cell] = sortKey(x)
			}
		}
		for j := range values {
			table := make([]uint8, n)
			for cell, bin := range newEdgeIndex(t.edges[i*sums.width+j]).locate(bins, keys[j*n:]) {
				table[cell] = uint8(bin)
			}
			tables[i*sums.width+j] = table
		}
	})
	return tables
}

// save adds the statistics of all rows to a forest, behind the earlier ones of each feature, and renumbers those in its
// trees. It returns the gbdt.Node.Statistic of each new statistic.
func (t *statistics) save(forest *gbdt.Forest) (numbers []int32) {
	all := forest.Statistics
	for i, feature := range t.Statistics.Features {
		sums, first := &t.sums[i], len(all)
		values := make([]float32, sums.width)
		for range values {
			all = append(all, gbdt.Statistic{Feature: int32(feature), Values: make([]float32, sums.categories())})
		}
		for category := range sums.categories() {
			sums.statistics(values, category, sums.cell(category, 0), &t.views[0][0])
			for j, x := range values {
				all[first+j].Values[category] = x
			}
		}
	}
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return int(all[a].Feature - all[b].Feature) })
	numbers, forest.Statistics = make([]int32, 1+len(all)), nil
	for _, i := range order {
		forest.Statistics = append(forest.Statistics, all[i])
		numbers[1+i] = int32(len(forest.Statistics))
	}
	for n := range forest.Splits {
		n.Statistic = numbers[n.Statistic]
	}
	return numbers[len(numbers)-len(t.edges):]
}
