package related

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// present returns the numbers that are not missing.
func (c Column) present() []float64 { return slices.DeleteFunc(slices.Clone(c.Numbers), math.IsNaN) }

// isSorted reports whether the rows are in ascending or descending order of a number.
func (c Column) isSorted() bool {
	rises, falls := false, false
	present := 0
	last := math.NaN()
	for _, x := range c.Numbers {
		rises, falls = rises || x > last, falls || x < last
		if rises && falls {
			return false
		}
		if !math.IsNaN(x) {
			present, last = present+1, x
		}
	}
	return present > len(c.Numbers)/2
}

// mayCountTime reports whether the rows are sorted by a number that has enough values for periods. Tables are also
// sorted by a size or a price. But those thin out towards one end, while the rows of periods keep coming.
func (c Column) mayCountTime() bool {
	const leastPeriods, thinnest = 5, 0.45
	if !c.isSorted() {
		return false
	}
	numbers := slices.Sorted(slices.Values(c.present()))
	n, periods := len(numbers), len(slices.Compact(slices.Clone(numbers)))
	spread := numbers[n-1]-numbers[n*4/5] < thinnest*(numbers[n-1]-numbers[0])
	// Codes such as 202352 and 202401 are not evenly spread, but the last one has about as many rows as the others.
	lastIsFull := 10*periods < n && numbers[n-1] == numbers[n-1-n/periods/2]
	return periods >= leastPeriods && (spread || lastIsFull)
}

// withoutOutliers returns the sample with its extreme labels clipped. One of them would spoil all predictions from the
// earlier rows, which would look like drift.
func (s *Sample) withoutOutliers() *Sample {
	clipped, sorted := *s, slices.Sorted(slices.Values(s.Labels))
	if tail := len(sorted) / 50; !s.Classes {
		clipped.Labels = buffer.Map(s.Labels, func(y float64) float64 { return min(max(y, sorted[tail]), sorted[len(sorted)-1-tail]) })
	}
	return &clipped
}

// driftGap predicts the latest rows in random folds, and from the earlier rows alone.
func (s *Sample) driftGap(column int) (least *Gap) {
	const rowsPerBin, manyPeriods = 25, 10
	n := len(s.Labels)
	others := s.termsWithout(column)
	leastShare := 0.12
	if len(slices.Compact(s.Columns[column].present())) < manyPeriods { // these may as well be the levels of an experiment
		leastShare *= 2
	}
	// The period comes first, so that other columns with a trend do not take its part. Like trees, the model gives later
	// rows the level of the last period that it has seen.
	withPeriod := func(last float64) []term {
		periods := buffer.Map(s.Columns[column].Numbers, func(x float64) float64 { return min(x, last) })
		return append([]term{newTerm(Column{Numbers: periods}, min(2+n/rowsPerBin, 100))}, others...)
	}
	known := make([]float64, n)
	addSquares(known, s.residuals(withPeriod(math.Inf(1)))...)
	// That level may be off by chance, so the rows only drift if a model without the period does badly too.
	for _, model := range []func(last float64) []term{func(float64) []term { return others }, withPeriod} {
		later, rows := s.forecast(s.Columns[column], model)
		g := s.compare([]int{column}, known, later, rows)
		if g == nil || g.share < leastShare {
			return nil
		}
		if g.Drift, g.Matters = true, true; least == nil || g.share < least.share {
			least = g
		}
	}
	return least
}

// residuals validates a model in random folds.
func (s *Sample) residuals(terms []term) [][]float64 {
	const folds = 4
	rows := buffer.Sequence[uint64](len(s.Labels))
	foldOf := buffer.Map(rows, func(row uint64) int { return int(linalg.Mix(row) % folds) })
	return validate(terms, s.outputs(), foldOf, folds)
}

// forecast returns the later half of the rows, and their squared errors if each sixth is predicted from those before it.
// One stretch would not do, since a level that wanders can stand still in it.
func (s *Sample) forecast(period Column, model func(last float64) []term) (errors []float64, rows []int) {
	const parts = 6
	sorted, errors := slices.Sorted(slices.Values(period.present())), make([]float64, len(s.Labels))
	for part := parts / 2; part < parts; part++ {
		last, end := sorted[len(sorted)*part/parts-1], sorted[len(sorted)*(part+1)/parts-1]
		foldOf := make([]int, len(errors))
		for row, x := range period.Numbers {
			if x <= last {
				foldOf[row] = 1
			} else if x <= end {
				rows = append(rows, row)
			} else {
				foldOf[row] = -1
			}
		}
		addSquares(errors, validate(model(last), s.outputs(), foldOf, 1)...)
	}
	return errors, rows
}
