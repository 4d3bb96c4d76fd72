package boost

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// encoder converts rows to the codes of a layout. It is safe for concurrent use.
type encoder struct {
	*layout
	tallied  []talliedFeature
	direct   [][]digit    // for each column, the digits that do not have to wait for the statistics
	targets  []target     // indexed by the column of the input matrix
	edges    []*edgeIndex // indexed by feature; nil for categorical features
	absent   []uint32     // for each feature, the cell (see target) of a row that has no entry for it
	complete []int        // the features with binning.Complete
	timeline *timeline    // that of the setup

	findUsual sync.Once
	usual     []uint8 // see sparseRows
}

// talliedFeature is a feature that has statistics. Its cells (see target) are its categories.
type talliedFeature struct {
	feature int
	bins    []uint8 // of each category, and of the rows without one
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
		edges: make([]*edgeIndex, len(features)), absent: make([]uint32, len(features)), timeline: s.Timeline}
	e.arrange(s.chooseBundles(e.layout))
	isTallied := func(feature int) bool { return s.Statistics != nil && slices.Contains(s.Statistics.Features, feature) }
	waits := func(d digit) bool { return d.feature >= len(features) || isTallied(d.feature) }
	e.direct = buffer.Map(e.columns, func(c column) []digit { return slices.DeleteFunc(slices.Clone(c.digits), waits) })
	for i, f := range features {
		e.absent[i] = uint32(len(f.Categories))
		if isTallied(i) {
			e.addTallied(i, &f)
			continue
		}
		for bin, category := range f.Categories {
			e.targets[f.First+category] = target{int32(i), uint32(bin)}
		}
		if !f.Numeric {
			continue
		}
		e.absent[i] = sortKey(0)
		e.targets[f.First] = target{int32(i), valueCell}
		if f.hasDefault() || f.Complete {
			e.targets[f.End-1] = target{int32(i), missingCell}
		}
		if f.Complete {
			e.complete = append(e.complete, i)
		}
		e.edges[i] = newEdgeIndex(f.Edges, len(features))
	}
	return e
}

func (e *encoder) addTallied(feature int, f *binning) {
	e.absent[feature] = f.End - f.First
	for category := range f.End - f.First {
		e.targets[f.First+category] = target{int32(feature), category}
	}
	bins := slices.Repeat([]uint8{uint8(len(f.Categories))}, int(f.End-f.First)+1)
	for bin, category := range f.Categories {
		bins[category] = uint8(bin)
	}
	e.tallied = append(e.tallied, talliedFeature{feature, bins})
}

// newMappings returns, for each feature, the mapping from a coded block to the cells that transpose gives.
func (e *encoder) newMappings(features []binning) []coded.Mapping[uint32] {
	mappings := make([]coded.Mapping[uint32], len(e.absent))
	for i, absent := range e.absent {
		of := func(column uint32, value float32) uint32 {
			switch t := e.targets[column]; {
			case t.cell == valueCell:
				return min(sortKey(value), valueCell)
			case t.feature >= 0 && value == 1:
				return t.cell
			}
			return absent
		}
		mappings[i] = coded.Mapping[uint32]{First: features[i].First, End: features[i].End, Of: of, Absent: absent}
	}
	return mappings
}

// beginMappings shows each mapping only its own fields of a block, so that the time is not quadratic in the features.
func beginMappings(mappings []coded.Mapping[uint32], b *coded.Block) {
	compare := func(f coded.Field, column uint32) int { return cmp.Compare(f.Columns[0], column) }
	slices.SortStableFunc(b.Fields, func(f, g coded.Field) int { return compare(f, g.Columns[0]) })
	for i := range mappings {
		first, _ := slices.BinarySearchFunc(b.Fields, mappings[i].First, compare)
		end, _ := slices.BinarySearchFunc(b.Fields, mappings[i].End, compare)
		mappings[i].Begin(&coded.Block{Fields: b.Fields[first:end]})
	}
}

// sourceRows are rows that are being loaded. If mappings is not nil, it gives their features in place of the CSR, and
// they are the rows of its coded block from first on.
type sourceRows struct {
	*batch.CSR
	mappings []coded.Mapping[uint32]
	first    int
}

// encode appends the codes of the rows listed in kept to a block. It returns its working memory for reuse.
func (e *encoder) encode(k *block, rows sourceRows, kept []int, memory []uint32) []uint32 {
	// Setting this bit keeps the stride from being a multiple of the page size, which would map all features' cells to
	// the same cache sets.
	n, stride := len(kept), rows.Rows()|16
	memory = buffer.Resize(memory, (len(e.absent)+2)*stride)
	codes, bins, cells := memory[:n], memory[stride:][:n], memory[2*stride:]
	if rows.mappings == nil {
		e.transpose(cells, stride, rows.CSR, kept)
	}
	for feature := range rows.mappings {
		own := cells[feature*stride:][:rows.Rows()]
		rows.mappings[feature].Fill(own, rows.first)
		for i := 0; n < len(own) && i < n; i++ {
			own[i] = own[kept[i]]
		}
	}
	for i := 0; k.validation && i < len(e.complete); i++ {
		k.markMissing(e.complete[i], cells[e.complete[i]*stride:][:n])
	}
	if t := e.timeline; t != nil && !k.validation {
		t.markLatest(k.folds[k.rows:], cells[t.Feature*stride:][:n])
	}
	for i, f := range e.tallied {
		k.pending.categories[i].store(k.rows, cells[f.feature*stride:][:n])
	}
	for c, digits := range e.direct {
		if len(digits) == 0 {
			continue
		}
		clear(codes)
		for _, d := range digits {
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

// transpose converts sparse rows to dense cells by feature: cells[feature*stride+i] belongs to row kept[i].
func (e *encoder) transpose(cells []uint32, stride int, rows *batch.CSR, kept []int) {
	for feature, absent := range e.absent {
		buffer.Fill(cells[feature*stride:][:len(kept)], absent)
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

// newEdgeIndex returns the index for one of so many features. A larger table saves search steps, but those of all
// features share the cache.
func newEdgeIndex(edges []float32, features int) *edgeIndex {
	intervalsPerEdge := max(8, min(64, 4096/features)) // an upper bound
	x := &edgeIndex{edges: append(buffer.Map(edges, sortKey), valueCell)}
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
	if usual, ok := usualKey(keys); ok {
		return x.locateUnusual(bins, keys, usual)
	}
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

// usualKey returns a key that at least seven in eight of the first keys have, if it finds one.
func usualKey(keys []uint32) (usual uint32, ok bool) {
	const probed = 32
	if len(keys) < probed {
		return 0, false
	}
	others := 0
	for _, key := range keys[:probed] {
		if key != keys[0] {
			others++
		}
	}
	return keys[0], 8*others <= probed
}

// locateUnusual is locate for keys of which most are equal. It searches only for the others.
func (x *edgeIndex) locateUnusual(bins, keys []uint32, usual uint32) []uint32 {
	usualBin, _ := slices.BinarySearch(x.edges, usual)
	for i, key := range keys {
		bin := usualBin
		if key != usual {
			bin, _ = slices.BinarySearch(x.edges, key)
		}
		bins[i] = uint32(bin)
	}
	return bins
}

// store writes the codes of a column, for the rows that are being appended to a block.
func (e *encoder) store(k *block, column int, codes []uint32) {
	switch {
	case column >= e.narrow:
		narrowTo(k.codes[0].wide[column-e.narrow][k.rows:], codes)
	case k.pending != nil:
		narrowTo(k.pending.narrow[column][k.rows:], codes)
	default:
		storeByRow(&k.codes[0], e.slots[column].at, k.rows, codes)
	}
}
