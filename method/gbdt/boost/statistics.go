package boost

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/trainer"
)

// A categorical feature with many values gets statistics, which the trees split like numeric features: the count of
// each category, and for each output the smoothed mean of its rows' residuals. A row's own label must not be in its
// statistics, or the trees would learn to read it there. So a row sees only the sums of the other folds, and never
// those of the fold that validates its fit. The saved model has the statistics of all rows.

// smoothing is the number of rows with the residual 0 that every category's mean includes. It is small, because the
// trees can learn from the count how far to trust a mean. A warm start recovers the sums of a saved model with it, so a
// change needs a new model format.
const smoothing = 1

// categoryCells is the number of cells of a category. Cell f belongs to fold f, and cell 0 to the rows in none of the
// job's folds: in sums, those that only the earlier model of a warm start had, and in views and binTables, those that
// the job does not train on, which may see all folds.
const categoryCells = param.Parts + 1

// categorySums has the sums of one feature. Each cell has width of them: the count, and the residuals of each output.
type categorySums struct {
	width int
	cells []float32 // categoryCells cells for each category, and for the rows without one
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

// tileCategories is the number of categories whose statistics are computed together.
const tileCategories = 256

// tile has a sum or a statistic for each cell of some consecutive categories.
type tile [categoryCells][tileCategories]float32

// eachTile gives the same values as statistics, for all categories and several times as fast. It visits n categories at
// a time: values[j][v][i] is statistic j of the category first+i in views[v].
func (t *categorySums) eachTile(views []view, visit func(first, n int, values []tile)) {
	sums, values := make([]tile, t.width), make([]tile, t.width)
	for first := 0; first < t.categories(); first += tileCategories {
		n, stride := min(tileCategories, t.categories()-first), categoryCells*t.width
		for at := range stride {
			dst, src := sums[at%t.width][at/t.width][:n], t.cells[first*stride+at:]
			for i := range dst {
				dst[i] = src[i*stride]
			}
		}
		for v, view := range views {
			for j := range values {
				clear(values[j][v][:n])
				for _, fold := range view.folds {
					linalg.Add(values[j][v][:n], values[j][v][:n], sums[j][fold][:n])
				}
			}
			seen, earlierCounts := values[0][v][:n], sums[0][0][:n]
			for j := 1; j < len(values); j++ {
				means, earlier := values[j][v][:n], sums[j][0][:n]
				for i, sum := range means {
					means[i] = (earlier[i] + sum) / (earlierCounts[i] + seen[i] + smoothing)
				}
			}
			for i, count := range seen {
				seen[i] = earlierCounts[i] + float32(view.scale*count)
			}
		}
		visit(first, n, values)
	}
}

// featureStatistics computes the statistics of one feature, and their bins.
type featureStatistics struct {
	categorySums
	rules *statisticsRules
	count float64               // of all rows
	views [][categoryCells]view // by fit, and by the fold of the rows
}

// expand converts the total tally of a feature to floats, in memory from buffers. It reports whether the tally is
// well-formed.
func (r *statisticsRules) expand(t *tally, buffers *trainer.BufferPool[float32]) (*featureStatistics, bool) {
	if t.width != len(r.bins) || t.cells%categoryCells != 0 {
		return nil, false
	}
	f := &featureStatistics{categorySums: categorySums{t.width, buffers.Get(t.cells * t.width)}, rules: r}
	clear(f.cells)
	units := make([]float64, t.width)
	for j := range units {
		units[j] = termUnit(j, r.residual)
	}
	if !addTally(f.cells, t, units) {
		return nil, false
	}
	f.chooseViews()
	return f, true
}

// chooseViews sets count and views from the sums.
func (f *featureStatistics) chooseViews() {
	var counts [categoryCells]float64
	for category := range f.categories() {
		for fold := 1; fold < categoryCells; fold++ {
			counts[fold] += float64(f.cell(category, fold)[0])
		}
	}
	f.count = linalg.Sum(counts[:])
	f.views = make([][categoryCells]view, len(f.rules.folds))
	for fit, validating := range f.rules.folds {
		for own := range categoryCells {
			v := &f.views[fit][own]
			seen := 0.0
			for fold := 1; fold < categoryCells; fold++ {
				if own == 0 || fold != own && fold != validating && (fold > own || !f.rules.byTime) {
					v.folds = append(v.folds, fold)
					seen += counts[fold]
				}
			}
			v.scale = float32(f.count / positive(seen))
		}
	}
}

// chooseEdges chooses equal-frequency bins for the statistics, from the values that the training rows see.
// It samples those at equal steps along the rows of all categories. Statistics that are only noise get a single bin,
// since trees would waste splits on them.
func (f *featureStatistics) chooseEdges() [][]float32 {
	const sampleRows = 1 << 14
	samples, tests := make([][]float32, f.width), make([]correlationTest, 2*(f.width-1))
	var means correlationTest // of all outputs together
	step, passed := positive(f.count)/min(sampleRows, float64(f.rules.rows)), 0.0
	f.eachTile(f.views[0][:], func(first, n int, values []tile) {
		for at := range n {
			for fold := 1; fold < categoryCells; fold++ {
				own := f.cell(first+at, fold)
				if own[0] <= 0 {
					continue
				}
				for j := 1; j < len(own); j++ {
					tests[2*j-2].add(math.Sqrt(float64(values[0][fold][at])), float64(own[0]), float64(own[j]))
					tests[2*j-1].add(float64(values[j][fold][at]), float64(own[0]), float64(own[j]))
					means.add(float64(values[j][fold][at]), float64(own[0]), float64(own[j]))
				}
				// Only malformed tallies, in which some counts are negative, reach the limit.
				for passed += float64(own[0]); passed > step/2 && len(samples[0]) < 2*sampleRows; passed -= step {
					for j := range values {
						samples[j] = append(samples[j], values[j][fold][at])
					}
				}
			}
		}
	})
	edges := make([][]float32, f.width)
	// The residuals of some output must be correlated with the count or the mean that their rows see. With few
	// categories the test is cautious, but they have bins of their own.
	// A negative correlation with the mean is no effect of the category. Its rows compete, as those of a race do for one
	// win, so the other rows would give a row's label away, which they cannot do for a new race.
	if !slices.ContainsFunc(tests, correlationTest.isSignificant) || means.isSignificant() && means.score() < 0 {
		return edges
	}
	for j, sample := range samples {
		edges[j] = edgesOf(countValues(sample, len(sample)), f.rules.bins[j])
	}
	return edges
}

// correlationTest is a score test for a correlation between a value x and the residuals, over groups of rows that share
// their x. With the sum r of a group's residuals and the mean m of x, the score is Σ (x-m)·r. Without a correlation its
// mean is 0, and Σ (x-m)²·r² estimates its variance.
type correlationTest struct {
	count, x      float64 // Σ n and Σ n·x, for groups of n rows
	r, xr         float64 // Σ r and Σ x·r
	rr, xrr, xxrr float64 // Σ r², Σ x·r² and Σ x²·r²
}

func (c *correlationTest) add(x, count, r float64) {
	xr := float64(x * r)
	c.count, c.x, c.r, c.xr = c.count+count, c.x+float64(count*x), c.r+r, c.xr+xr
	c.rr, c.xrr, c.xxrr = c.rr+float64(r*r), c.xrr+float64(xr*r), c.xxrr+float64(xr*xr)
}

func (c correlationTest) score() float64 { return c.xr - float64(c.x/positive(c.count)*c.r) }

func (c correlationTest) isSignificant() bool {
	// The mean that a fold sees is made of the other folds' residuals, so each pair of folds counts twice. That doubles
	// the variance, and a squared score of 12 variances is then exceeded by chance in 1.4% of the cases.
	const variances = 12
	m, score := c.x/positive(c.count), c.score()
	return score*score > variances*(c.xxrr-float64(2*m*c.xrr)+float64(m*m*c.rr))
}

// binTables returns the bins of the statistics with some edges, for the rows of a fit. The first index is the statistic,
// and the second is category·categoryCells + fold.
func (f *featureStatistics) binTables(edges [][]float32, fit int) [][]uint8 {
	tables, indexes := make([][]uint8, f.width), make([]*edgeIndex, f.width)
	for j := range tables {
		tables[j] = make([]uint8, f.categories()*categoryCells)
		indexes[j] = newEdgeIndex(edges[j], f.width)
	}
	var keys, bins [tileCategories * categoryCells]uint32
	f.eachTile(f.views[fit][:], func(first, n int, values []tile) {
		for j, index := range indexes {
			for fold := range categoryCells {
				for at, x := range values[j][fold][:n] {
					keys[at*categoryCells+fold] = sortKey(x)
				}
			}
			narrowTo(tables[j][first*categoryCells:], index.locate(bins[:n*categoryCells], keys[:]))
		}
	})
	return tables
}

// values returns the statistics of all rows, which the saved model has. They are indexed by statistic and category.
func (f *featureStatistics) values() [][]float32 {
	all := make([][]float32, f.width)
	for j := range all {
		all[j] = make([]float32, f.categories())
	}
	f.eachTile(f.views[0][:1], func(first, n int, values []tile) {
		for j := range values {
			copy(all[j][first:], values[j][0][:n])
		}
	})
	return all
}
