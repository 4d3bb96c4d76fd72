package boost

import (
	"math"
	"math/bits"
	"slices"

	"parley/internal/batch"
)

// encoder converts rows to the codes of a layout. It is immutable.
type encoder struct {
	*layout
	targets []target     // by column of the rows
	edges   []*edgeIndex // by feature; nil unless it is numeric
	absent  []uint32     // by feature: the cell of a row without a nonzero
}

// target is the feature of a column, and the cell that a nonzero gives it. The cell of a categorical feature is its bin,
// and that of a numeric one is its sort key or missingCell.
type target struct {
	feature int32 // -1 for none
	cell    uint32
}

// valueCell stands for the sort key of the nonzero. Neither constant is the sort key of a number.
const missingCell, valueCell = math.MaxUint32, math.MaxUint32 - 1

func newEncoder(l *layout, features []binning, columns int64) *encoder {
	e := &encoder{layout: l, targets: slices.Repeat([]target{{feature: -1}}, int(columns)),
		edges: make([]*edgeIndex, len(features)), absent: make([]uint32, len(features))}
	for i, f := range features {
		e.absent[i] = uint32(len(f.Categories))
		for bin, category := range f.Categories {
			e.targets[f.First+category] = target{int32(i), uint32(bin)}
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

// encode stores the codes of some rows behind those of a block. It returns its working memory for the next call.
func (e *encoder) encode(k *block, rows *batch.CSR, kept []int, memory []uint32) []uint32 {
	n, stride := len(kept), len(kept)|16 // which is no multiple of a page
	memory = resized(memory, (len(e.absent)+2)*stride)
	codes, bins, cells := memory[:n], memory[stride:][:n], memory[2*stride:]
	e.transpose(cells, stride, rows, kept)
	for c, column := range e.columns {
		clear(codes)
		for _, d := range column.digits {
			own := cells[d.feature*stride:][:n]
			if edges := e.edges[d.feature]; edges != nil {
				own = edges.locate(bins, own)
			}
			for i, bin := range own {
				codes[i] += bin * uint32(d.stride)
			}
		}
		e.store(k, c, codes)
	}
	return memory
}

// transpose sets the cells of some rows, feature by feature.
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

// edgeIndex finds the bins of sort keys. A table of equal intervals leaves few steps to a binary search.
type edgeIndex struct {
	edges        []uint32 // sort keys, then valueCell, which only missing numbers exceed, and padding
	below        []uint16 // the number of edges below each interval
	first, shift uint32   // the start of the first interval, and the logarithm of their size
	step         uint32   // the first of the search
}

func newEdgeIndex(edges []float32) *edgeIndex {
	const intervalsPerEdge = 64 // at most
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

// locate sets the number of edges below each key. It takes each step for all keys, without branches.
func (x *edgeIndex) locate(bins, keys []uint32) []uint32 {
	keys = keys[:len(bins)]
	below, first, shift := x.below, x.first, x.shift%32
	for i, key := range keys { // a loop of its own, since the compiler would branch to compute an address
		bins[i] = min((max(key, first)-first)>>shift, uint32(len(below)-1))
	}
	for i, interval := range bins {
		bins[i] = uint32(below[interval])
	}
	for step := x.step; step > 0; step /= 2 {
		middles := x.edges[step-1:]
		for i, bin := range bins {
			bins[i] = bin + step&uint32((uint64(middles[bin])-uint64(keys[i]))>>32)
		}
	}
	return bins
}

func (e *encoder) store(k *block, column int, codes []uint32) {
	if column >= e.narrow {
		for i, code := range codes {
			k.wide[column-e.narrow][k.rows+i] = uint16(code)
		}
		return
	}
	dst := k.narrow[column][k.rows:][:len(codes)]
	for i, code := range codes {
		dst[i] = uint8(code)
	}
	if k.words != nil {
		stride := wordColumns * e.words()
		byRow := view[uint8](k.words)[k.rows*stride+column:]
		for i, code := range dst {
			byRow[i*stride] = code
		}
	}
}
