package survey

import (
	"cmp"
	"slices"
)

const (
	// leakShare is the share of the label's variance from which on a single column that explains
	// it is suspect.
	leakShare = 0.98
	// leakEvidence is how many rows it takes to say so, not counting those with the most frequent label.
	leakEvidence = 15
	// recurs is the number of rows from which on a value is a group of its own.
	recurs = 4
)

// findLeaks names the columns that predict the label almost perfectly.
func (s *Survey) findLeaks() {
	label := s.Label.Values
	rows := label.sample.present()
	slices.SortFunc(rows, func(a, b int) int { return cmp.Compare(scramble(uint64(a)), scramble(uint64(b))) }) // the file may be sorted by the label
	t := newTarget(label, rows)
	if t.evidence < leakEvidence {
		return
	}
	for i := range s.Columns {
		c := &s.Columns[i]
		trend := c.datesRows() && label.isNumeric() && label.Distinct > 2
		if c != label && !trend && !c.isID() && c.Type != Text && c.Type != Unread && t.explainedBy(&c.sample) >= leakShare {
			s.Label.Leaks = append(s.Label.Leaks, c.Name)
		}
	}
}

// sampledLabel is the label column in the sampled rows that have a label.
type sampledLabel struct {
	sampledColumn
	rows     []int
	spread   float64 // mean distance between the labels of two random rows
	evidence int
}

func newTarget(label *Column, rows []int) *sampledLabel {
	t := &sampledLabel{sampledColumn: label.sample, rows: rows}
	counts, most, pairs := map[string]int{}, 0, 0
	for i, row := range rows {
		same := counts[t.cells[row]]
		counts[t.cells[row]]++
		most, pairs = max(most, same+1), pairs+i-same
	}
	t.evidence, t.spread = len(rows)-most, 2*float64(pairs)/float64(len(rows)*len(rows))
	if t.numbers != nil {
		_, variance := meanVariance(t.numbers)
		t.spread = 2 * variance
	}
	return t
}

// distance is the squared difference between the labels of two rows; of classes, 0 or 1.
func (t *sampledLabel) distance(a, b int) float64 {
	switch {
	case t.numbers != nil:
		d := t.numbers[a] - t.numbers[b]
		return float64(d * d)
	case t.cells[a] != t.cells[b]:
		return 1
	}
	return 0
}

// explainedBy estimates the share of the label's variance that a column explains, by a
// straight line or by the nearest row.
func (t *sampledLabel) explainedBy(c *sampledColumn) float64 {
	share := t.byNeighbours(c)
	if t.numbers != nil && c.numbers != nil {
		x, y := standardized(pick(c.numbers, t.rows)), standardized(pick(t.numbers, t.rows))
		r := dot(x, y) / float64(len(x))
		share = max(share, r*r)
	}
	return share
}

// byNeighbours sorts the rows by a column, and predicts the label of each row as that of the row
// before it. No row predicts itself, so a column of unique values gains nothing. Where a recurring value
// follows another, nothing is predicted.
func (t *sampledLabel) byNeighbours(c *sampledColumn) float64 {
	compare := func(a, b int) int { return cmp.Compare(c.cells[a], c.cells[b]) }
	if c.numbers != nil {
		compare = func(a, b int) int { return cmp.Compare(c.numbers[a], c.numbers[b]) }
	}
	order := make([]int, len(t.rows)) // positions in t.rows, which break ties
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int { return cmp.Or(compare(t.rows[i], t.rows[j]), i-j) })
	rows := pick(t.rows, order)
	same := func(i, j int) bool { return i >= 0 && j < len(rows) && compare(rows[i], rows[j]) == 0 }
	sum, pairs, steps := 0.0, 0, 0
	for i := 1; i < len(rows); i++ {
		d := t.distance(rows[i-1], rows[i])
		switch {
		case !same(i-1, i) && same(i-recurs, i-1) && same(i, i+recurs-1):
		case d > 0 && steps == 0 && !same(i-1, i) && t.evidence >= 2*leakEvidence:
			steps++ // even a perfect threshold has one wrong neighbour
		default:
			sum, pairs = sum+d, pairs+1
		}
	}
	return 1 - sum/float64(pairs)/t.spread
}

func dot(x, y []float64) (sum float64) {
	for i := range x {
		sum += float64(x[i] * y[i])
	}
	return sum
}
