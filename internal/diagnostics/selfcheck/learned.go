package selfcheck

// This file finds the rows of a dataset that model.init has learned. Its sketch recognizes only a few hundred of them.
// But old rows lie together, as in a file or a directory that has grown, so the neighbors of these count as learned too.

import (
	"slices"

	"parley/internal/diagnostics/related"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

const (
	// reachInGaps is how far from a recognized row others count as learned, in mean distances between recognized rows.
	// The distances are exponential, so a run of learned rows reaches further with a chance of e⁻⁵, under 1%.
	reachInGaps = 5
	// leastRecognized is the fewest recognized rows that tell that distance.
	leastRecognized = 8
	// leastNewRows is the fewest held-out rows worth measuring. A 90% prediction interval needs nine.
	leastNewRows = 10
)

// placedRow is a sampled row with its position in the dataset.
type placedRow struct {
	hash     uint32
	position int64
}

// placed pairs the result of rowHashes with the positions of all of the rows.
func placed(hashes []uint32, rows *batch.CSR, positions []int64) (all []placedRow) {
	for i, position := range positions {
		if batch.Weight(rows.Weights, i) > 0 {
			all = append(all, placedRow{hashes[len(all)], position})
		}
	}
	return all
}

// findLearned returns where the rows of an earlier model are, or nil if that leaves too few held-out rows, as it does
// when old and new rows are shuffled together.
func findLearned(earlier *related.Sketch, trained, heldOut []placedRow) *plan.LearnedRows {
	var recognized []int64
	for _, row := range slices.Concat(trained, heldOut) {
		if earlier.Has(row.hash) {
			recognized = append(recognized, row.position)
		}
	}
	if len(recognized) < leastRecognized {
		return nil
	}
	learned := &plan.LearnedRows{Spans: spansAround(recognized)}
	newRows := 0
	for _, row := range heldOut {
		if !learned.Has(row.position) {
			newRows++
		}
	}
	if newRows < leastNewRows {
		return nil
	}
	learned.NewShare = float64(newRows) / float64(len(heldOut))
	return learned
}

// spansAround returns the rows within reach of any of some positions. There must be at least two, which it sorts.
func spansAround(positions []int64) (spans []plan.RowSpan) {
	slices.Sort(positions)
	gaps := int64(len(positions) - 1)
	reach := reachInGaps * (positions[gaps] - positions[0]) / gaps
	for _, position := range positions {
		if len(spans) == 0 || spans[len(spans)-1].End < position-reach {
			spans = append(spans, plan.RowSpan{First: position - reach})
		}
		spans[len(spans)-1].End = position + reach + 1
	}
	return spans
}
