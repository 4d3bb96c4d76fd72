package datastats

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/zeebo/xxh3"

	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// Grouping tells whether weighted rows are the result of a GROUP BY over their features and label.
type Grouping struct {
	Rows    int    // with a positive weight
	Invalid string // a weight that cannot be a count, or ""

	// A cell is a group of rows with equal features, and a pair is a group with equal features and label. The maps are
	// keyed by hashes of these.
	labelsOfCell        map[uint64]int
	pairs, distinctRows map[uint64]bool
	mixedCells          int // with several labels
	// heavyRows have a weight above 1.
	heavyRows   int
	heavyLabels map[uint64]bool
	least, most float64 // weights
}

// GroupedRow has the text of a row's cells.
type GroupedRow struct{ Features, Label, Weight []byte }

// NewGrouping returns a Grouping of no rows.
func NewGrouping() *Grouping {
	return &Grouping{labelsOfCell: map[uint64]int{}, pairs: map[uint64]bool{}, distinctRows: map[uint64]bool{},
		heavyLabels: map[uint64]bool{}, least: batch.MaxCount}
}

// Add counts a row if it has a positive weight.
func (g *Grouping) Add(r GroupedRow) {
	w, ok := decimal.Float64(r.Weight)
	if !ok || !(w > 0) {
		return
	}
	if w != float64(batch.Count(w)) {
		g.Invalid = string(r.Weight)
	}
	cell := xxh3.Hash(r.Features)
	pair := xxh3.HashSeed(r.Label, cell)
	if !g.pairs[pair] {
		g.labelsOfCell[cell]++
		if g.labelsOfCell[cell] == 2 {
			g.mixedCells++
		}
	}
	g.pairs[pair], g.distinctRows[pair+uint64(batch.Count(w))] = true, true
	g.Rows++
	g.least = min(g.least, w)
	g.most = max(g.most, w)
	if w > 1 {
		g.heavyRows++
		g.heavyLabels[xxh3.Hash(r.Label)] = true
	}
}

// Whole reports whether the weights are whole numbers, and not all equal.
func (g *Grouping) Whole() bool { return g.Invalid == "" && g.least < g.most }

// Unique reports whether rows with equal features often differ in their label, but hardly ever have the same one. That
// suggests aggregation, since raw rows would repeat labels too.
func (g *Grouping) Unique() bool {
	conflicts, repeats := len(g.pairs)-len(g.labelsOfCell), g.Rows-len(g.pairs)
	return conflicts > min(20, g.Rows/20) && 100*repeats <= conflicts
}

// Aggregated reports whether the weights look like counts of identical rows. It also accepts rows that were grouped by
// a further column that the job does not read: they are not Unique, but differ in their weights. It rejects labels that
// rarely recur, since those are more likely the means of groups.
func (g *Grouping) Aggregated() bool {
	stacked := 10*g.mixedCells >= 9*len(g.labelsOfCell) && 10*len(g.distinctRows) >= 9*g.Rows
	return g.Whole() && 2*len(g.heavyLabels) <= g.heavyRows && (g.Unique() || stacked)
}

// WarnOfCounts warns if the weights of sparse rows look like counts, which only tables can have.
func WarnOfCounts(rows *batch.CSR) []param.Warning {
	g := NewGrouping()
	for i := 0; i < len(rows.Weights) && g.Invalid == ""; i++ {
		r := GroupedRow{Label: fmt.Append(nil, rows.Labels[i]), Weight: fmt.Append(nil, rows.Weights[i])}
		for j := rows.Offsets[i]; j < rows.Offsets[i+1]; j++ {
			r.Features = binary.LittleEndian.AppendUint64(r.Features, uint64(rows.Columns[j])<<32|uint64(math.Float32bits(rows.Values[j])))
		}
		g.Add(r)
	}
	if !g.Aggregated() || !g.Unique() {
		return nil
	}
	return []param.Warning{param.Warningf("sparse_counts", "the sample weights look like counts of equal rows, but with vw and matrices only their ratios matter, "+
		"so automatic regularization may be far too strong: give the rows as a table (csv, Parquet, a DataFrame), or set model.l2")}
}
