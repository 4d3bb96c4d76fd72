package boost

import (
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
)

// encoder converts rows to the codes of a layout. It is immutable.
type encoder struct {
	*layout
	// tallied lists the features that have statistics. Their cells have the bin in the low byte, and the category above.
	tallied []int
	targets []target     // indexed by the column of the input matrix
	edges   []*edgeIndex // indexed by feature; nil for categorical features
	absent  []uint32     // for each feature, the cell (see target) of a row that has no entry for it
}

// target says which feature an input column belongs to, and which cell an entry in that column produces. A cell is a
// feature's value on the way to its bin: the bin itself for a categorical feature, and the value's sortKey or
// missingCell for a numeric one.
type target struct {
	feature int32 // -1 if the column is ignored
	cell    uint32
}

// missingCell is the cell of a missing number. In a target, valueCell means that the cell is the sortKey of the entry's
// value. Both are sort keys of NaNs, so no number collides with them.
const missingCell, valueCell = math.MaxUint32, math.MaxUint32 - 1

func newEncoder(s *setup, columns int64) *encoder {
	features := s.Features[:s.firstStatistic()]
	e := &encoder{layout: s.layout(), targets: slices.Repeat([]target{{feature: -1}}, int(columns)),
		edges: make([]*edgeIndex, len(features)), absent: make([]uint32, len(features))}
	for i, f := range features {
		e.absent[i] = uint32(len(f.Categories))
		if s.Statistics != nil && slices.Contains(s.Statistics.Features, i) {
			e.tallied = append(e.tallied, i)
			for category := range f.End - f.First {
				e.targets[f.First+category] = target{int32(i), category<<8 | e.absent[i]}
			}
			e.absent[i] |= (f.End - f.First) << 8
		}
		for bin, category := range f.Categories {
			t := &e.targets[f.First+category]
			*t = target{int32(i), t.cell&^0xff | uint32(bin)}
		}
		if !f.Numeric {
			continue
		}
		e.absent[i] = sortKey(0)
		e.targets[f.First] = target{int32(i), valueCell}
		if f.hasDefault() {
			e.targets[f.End-1] = target{int32(i), missingCell}
		}
		e.edges[i] = newEdgeIndex(f.Edges)
	}
	return e
}

// encode appends the codes of the rows listed in kept to a block. It returns its working memory for reuse.
func (e *encoder) encode(k *block, rows *batch.CSR, kept []int, memory []uint32) []uint32 {
	// Setting this bit keeps the stride from being a multiple of the page size, which would map all features' cells to
	// the same cache sets.
	n, stride := len(kept), len(kept)|16
	memory = buffer.Resize(memory, (len(e.absent)+2)*stride)
	codes, bins, cells := memory[:n], memory[stride:][:n], memory[2*stride:]
	e.transpose(cells, stride, rows, kept)
	for i, feature := range e.tallied {
		own, categories := cells[feature*stride:][:n], k.pending.categories[i][k.rows:][:n]
		for row, cell := range own {
			categories[row], own[row] = cell>>8, cell&0xff
		}
	}
	for c, column := range e.columns {
		clear(codes)
		for _, d := range column.digits {
			if d.feature >= len(e.absent) { // a statistic, which addStatistics adds
				continue
			}
			own := cells[d.feature*stride:][:n]
			if edges := e.edges[d.feature]; edges != nil {
				own = edges.locate(bins, own)
			}
			for i, bin := range own {
				codes[i] += bin * uint32(d.stride)
			}
		}
		e.store(&k.codes[0], c, k.rows, codes)
	}
	return memory
}

// transpose converts sparse rows to dense cells by feature: cells[feature*stride+i] belongs to row kept[i].
func (e *encoder) transpose(cells []uint32, stride int, rows *batch.CSR, kept []int) {
	for feature, absent := range e.absent {
		own := cells[feature*stride:][:len(kept)]
		for i := range own {
			own[i] = absent
		}
	}
	for i, row := range kept {
		columns, values, _ := rows.Known(row, len(e.targets))
		for j, column := range columns {
			switch t := e.targets[column]; {
			case t.cell == valueCell:
				cells[int(t.feature)*stride+i] = min(sortKey(values[j]), valueCell)
			case t.feature >= 0 && values[j] == 1:
				cells[int(t.feature)*stride+i] = t.cell
			}
		}
	}
}

// edgeIndex finds the bin of a number from its sortKey. It looks up an approximate bin in a table of equally wide key
// intervals, so that only a few steps of binary search remain.
type edgeIndex struct {
	edges        []uint32 // the edges' sort keys, then valueCell (which only missingCell exceeds), then padding
	below        []uint16 // the number of edges below each interval
	first, shift uint32   // the key at which the first interval starts, and log2 of an interval's width
	step         uint32   // the first step size of the binary search, enough for the fullest interval
}

func newEdgeIndex(edges []float32) *edgeIndex {
	const intervalsPerEdge = 64 // an upper bound; a larger table saves search steps but takes more cache
	x := new(edgeIndex)
	for _, edge := range edges {
		x.edges = append(x.edges, sortKey(edge))
	}
	x.edges = append(x.edges, valueCell)
	x.first = x.edges[0]
	width := x.edges[max(0, len(edges)-1)] - x.first
	x.shift = uint32(bits.Len32(width / uint32(intervalsPerEdge*len(x.edges))))
	for i, edge := range x.edges {
		interval := int(min((edge-x.first)>>x.shift, width>>x.shift+1))
		for len(x.below) <= interval {
			x.below = append(x.below, uint16(i))
		}
		x.step = max(x.step, 1<<bits.Len(uint(i+1-int(x.below[interval])))/2)
	}
	x.edges = append(x.edges, slices.Repeat([]uint32{missingCell}, int(2*x.step))...)
	return x
}

// locate sets bins[i] to the number of edges below keys[i], which is the key's bin. It runs each step of the binary
// search for all keys at once, without branches, which the CPU could not predict.
func (x *edgeIndex) locate(bins, keys []uint32) []uint32 {
	keys = keys[:len(bins)]
	below, first, shift := x.below, x.first, x.shift%32
	for i, key := range keys { // separate from the next loop, or the compiler would use branches for min and max
		bins[i] = min((max(key, first)-first)>>shift, uint32(len(below)-1))
	}
	for i, interval := range bins {
		bins[i] = uint32(below[interval])
	}
	for step := x.step; step > 0; step /= 2 {
		middles := x.edges[step-1:]
		for i, bin := range bins {
			// The difference wraps around if the edge is below the key, and its high half is then a mask of ones.
			bins[i] = bin + step&uint32((uint64(middles[bin])-uint64(keys[i]))>>32)
		}
	}
	return bins
}

// addStatistics completes the codes of a fit, which are still those of encode. tables are those of statistics.binTables.
func (e *encoder) addStatistics(k *block, fit int, tables [][]uint8) {
	own, codes, width := &k.codes[fit], make([]uint32, k.rows), len(tables)/len(e.tallied)
	for c, column := range e.columns[:e.narrow] {
		if !slices.ContainsFunc(column.digits, func(d digit) bool { return d.feature >= len(e.absent) }) {
			continue
		}
		for i, code := range own.narrow[c][:k.rows] {
			codes[i] = uint32(code)
		}
		for _, d := range column.digits {
			if statistic := d.feature - len(e.absent); statistic >= 0 {
				table := tables[statistic]
				for i, category := range k.pending.categories[statistic/width][:k.rows] {
					codes[i] += uint32(table[category*categoryCells+uint32(k.folds[i])]) * uint32(d.stride)
				}
			}
		}
		e.store(own, c, 0, codes)
	}
}

// store writes the codes of a column, for the rows from first on.
func (e *encoder) store(to *codes, column, first int, codes []uint32) {
	if column >= e.narrow {
		for i, code := range codes {
			to.wide[column-e.narrow][first+i] = uint16(code)
		}
		return
	}
	dst := to.narrow[column][first:][:len(codes)]
	for i, code := range codes {
		dst[i] = uint8(code)
	}
	if len(to.words) > 0 && len(dst) > 0 {
		stride := wordColumns * e.words()
		byRow := buffer.View[uint8](to.words)[first*stride+column:]
		for i, code := range dst {
			byRow[i*stride] = code
		}
	}
}
