package plan

import (
	"math"
	"sort"
)

// LearnedRows says where in a dataset the rows are that model.init was fitted to. A model looks better on such rows than
// on new ones, so those of them that are held out are neither trained on nor measured.
type LearnedRows struct {
	Spans []RowSpan // ascending and disjoint
	// NewShare is the share of the held-out rows that lie outside the Spans, as a sample shows it.
	NewShare float64
}

// RowSpan is the positions from First up to End, exclusive.
type RowSpan struct{ First, End int64 }

// Has reports whether model.init may have learned the row at a position. l may be nil.
func (l *LearnedRows) Has(row int64) bool {
	if l == nil {
		return false
	}
	i := sort.Search(len(l.Spans), func(i int) bool { return row < l.Spans[i].End })
	return i < len(l.Spans) && l.Spans[i].First <= row
}

// measured estimates how many of the held-out rows are measured. l may be nil.
func (l *LearnedRows) measured(heldOut int64) int64 {
	if l == nil {
		return heldOut
	}
	return int64(math.Ceil(l.NewShare * float64(heldOut)))
}
