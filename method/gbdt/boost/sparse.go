package boost

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/trainer"
)

// In counts, indicators and sparse matrices, most rows of a column have the same code: its usual code. A block of such
// rows also lists the bins of each row's other codes, and a histogram adds only these. The bin of the usual code then
// gets the rest of the node's total. All sums are exact, so the histogram is the same either way.

// Adding a listed bin costs about as much as adding three codes of a word, and each row and node has a further cost. So
// lists pay from leastSparseColumns columns on, if at most one code in sparseRatio is unusual.
const leastSparseColumns, sparseRatio = 32, 5

// probeRows rows are enough to find the usual codes, and to see that a block is dense.
const probeRows = 256

// sparseRows lists the unusual codes of a block's rows, as positions in a node's histogram.
type sparseRows struct {
	usual        []uint8  // the code of each column that is not listed; all blocks of an encoder have the same
	starts, bins []uint32 // row i has bins[starts[i]:starts[i+1]]
}

// listUnusual returns the sparse form of a block's codes, or nil if it would not pay or does not fit into memory.
func (e *encoder) listUnusual(k *block, c *codes) *sparseRows {
	columns, bytes := len(e.columns), buffer.View[uint8](c.words)[:k.rows*c.rowBytes]
	if columns < leastSparseColumns || len(e.singles) < columns || k.rows == 0 || k.onDisk {
		return nil
	}
	e.findUsual.Do(func() { e.usual = usualCodes(bytes, c.rowBytes)[:columns] })
	starts, bins := make([]uint32, 1, k.rows+1), []uint32(nil)
	for row := range slices.Chunk(bytes, c.rowBytes) {
		for column, usual := range e.usual {
			if row[column] != usual {
				bins = append(bins, uint32(e.offsets[column])+uint32(row[column]))
			}
		}
		starts = append(starts, uint32(len(bins)))
		// Dense data is given up early, but not for a few full rows.
		if len(bins)*sparseRatio > min(k.rows, len(starts)+probeRows)*columns {
			return nil
		}
	}
	if !trainer.PinMemory(k, 4*(cap(starts)+cap(bins)), 0, c.memoryLimit) {
		return nil
	}
	return &sparseRows{e.usual, starts, bins}
}

// usualCodes returns the most frequent value of each byte of a row, in a sample of the rows.
func usualCodes(rows []uint8, rowBytes int) []uint8 {
	usual, step := make([]uint8, rowBytes), rowBytes*(1+len(rows)/rowBytes/probeRows)
	for column := range usual {
		var counts [byteBins]int
		for at := column; at < len(rows); at += step {
			counts[rows[at]]++
		}
		usual[column] = uint8(slices.Index(counts[:], slices.Max(counts[:])))
	}
	return usual
}

// addSparse adds a node's rows in the blocks that have a sparse form to the histogram, which must be empty. It returns
// the other blocks.
func (s *scratch) addSparse(l *layout, r *request, blocks []*block) (others []*block) {
	var total sums
	var usual []uint8
	q := r.quantizer()
	for _, k := range blocks {
		t := &k.trees[r.tree]
		if t.sparse == nil {
			others = append(others, k)
			continue
		}
		usual = t.sparse.usual
		for _, row := range t.rows(r.nodes[0].node, inBag) {
			value := q.of(t.derivatives[row])
			total = total.plus(value)
			addToBins(s.histogram, t.sparse.bins[t.sparse.starts[row]:t.sparse.starts[int(row)+1]], value)
		}
	}
	for column, code := range usual {
		bins := s.histogram[l.offsets[column]:l.offsets[column+1]]
		bins[code] = total.minus(totalOf(bins))
	}
	return others
}

// addToBins is not inlined, so that its loop keeps all variables in registers.
//
//go:noinline
func addToBins(histogram []sums, bins []uint32, value sums) {
	for _, at := range bins {
		histogram[at] = histogram[at].plus(value)
	}
}
