package coltype

import (
	"cmp"
	"maps"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/stats"
)

// These bound a LabelSample. With 200 rows of each label, an AUC has a standard error of about 0.04.
const sampledRows, sampledColumns, sampledBytes = 200, 256, 256

// otherLabels stands for all labels of a LabelSample that it does not compare. No label is empty.
const otherLabels = ""

// LabelSample keeps some rows of each label that is to be compared with its other spellings, and some rows of all other
// labels together. It chooses them by a hash of their positions, so samples of different rows merge in any order.
type LabelSample map[string]*labelRows

// labelRows are the sampled rows of one label.
type labelRows struct {
	count int64        // of all its rows
	rows  []sampledRow // by priority
}

// sampledRow is a row with the cells of its features, which are empty where they are missing.
type sampledRow struct {
	position int64
	cells    []string
}

func byPriority(a, b sampledRow) int {
	return cmp.Compare(linalg.Mix(uint64(a.position)), linalg.Mix(uint64(b.position)))
}

// NewLabelSample returns an empty sample for the result of CaseVariants, or nil if that is empty.
func NewLabelSample(variants []string) LabelSample {
	if len(variants) == 0 {
		return nil
	}
	s := LabelSample{otherLabels: new(labelRows)}
	for _, label := range variants {
		s[label] = new(labelRows)
	}
	return s
}

// Add offers the row at a position of the dataset. cell returns the text of one of its columns.
func (s LabelSample) Add(label string, position int64, columns int, cell func(column int) string) {
	l := cmp.Or(s[Trim(label)], s[otherLabels])
	l.count++
	row := sampledRow{position: position}
	at, _ := slices.BinarySearchFunc(l.rows, row, byPriority)
	if at == sampledRows {
		return
	}
	for column := range min(columns, sampledColumns) {
		text := cell(column)
		row.cells = append(row.cells, text[:min(len(text), sampledBytes)])
	}
	l.rows = slices.Insert(l.rows[:min(len(l.rows), sampledRows-1)], at, row)
}

// Rows returns the number of rows of each label that is compared.
func (s LabelSample) Rows() map[string]int64 {
	rows := map[string]int64{}
	for label, l := range s {
		rows[label] = l.count
	}
	delete(rows, otherLabels)
	return rows
}

// Merge adds the rows of t, which has the same labels, and stays as it is.
func (s LabelSample) Merge(t LabelSample) {
	for label, other := range t {
		l := s[label]
		l.count += other.count
		l.rows = slices.Concat(l.rows, other.rows)
		slices.SortFunc(l.rows, byPriority)
		l.rows = l.rows[:min(len(l.rows), sampledRows)]
	}
}

// Code encodes or decodes the rows, without their labels.
func (s LabelSample) Code(c *stats.Codec) {
	for _, label := range slices.Sorted(maps.Keys(s)) {
		l := s[label]
		c.Counts(&l.count)
		stats.CodeList(c, &l.rows, func(row *sampledRow) {
			c.Counts(&row.position)
			stats.CodeList(c, &row.cells, func(text *string) { *text = c.Text(*text) })
		})
		c.Require(int64(len(l.rows)) == min(l.count, sampledRows))
	}
}
