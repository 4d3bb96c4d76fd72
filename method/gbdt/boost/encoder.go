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
	targets []target   // by column of the rows
	edges   [][]uint32 // by numeric feature: sort keys, padded to a power of two
	absent  []uint32   // by feature: the cell of a row without a nonzero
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
		edges: make([][]uint32, len(features)), absent: make([]uint32, len(features))}
	for i, f := range features {
		e.absent[i] = uint32(len(f.Categories))
		for bin, category := range f.Categories {
			e.targets[f.First+category] = target{int32(i), uint32(bin)}
		}
		if !f.Numeric {
			continue
		}
		e.absent[i] = sortKey(0)
		e.targets[f.End-1], e.targets[f.First] = target{int32(i), missingCell}, target{int32(i), valueCell}
		e.edges[i] = slices.Repeat([]uint32{missingCell}, 1<<bits.Len(uint(len(f.Edges)+1)))
		for j, edge := range f.Edges {
			e.edges[i][j] = sortKey(edge)
		}
		e.edges[i][len(f.Edges)] = valueCell // only missing numbers are above it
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
				own = locate(bins, own, edges)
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

// locate sets the number of edges below each key. It takes each step of a binary search for all keys, without branches.
func locate(bins, keys, edges []uint32) []uint32 {
	clear(bins)
	keys = keys[:len(bins)]
	for step := uint32(len(edges) / 2); step > 0; step /= 2 {
		middles := edges[step-1:]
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
