package boost

import (
	"math"

	"parley/internal/linalg/buffer"
)

// pendingRows is the form in which a block has its one-byte columns until the statistics are known. It takes about as
// much memory as the final codes, which then overwrite it.
type pendingRows struct {
	memory []byte // of all the vectors
	size   int    // the number of rows that they have room for
	// narrow has the codes of each column without the digits that follow from categories, or nil if it has no others.
	narrow     [][]uint8
	categories []categoryList // for each of statisticsSetup.Features
	terms      []int32        // the fixed-point terms of one row after the other; nil if the rows are not tallied
}

// categoryList has a category for each row, in two bytes or in three.
type categoryList struct {
	low  []uint16
	high []uint8 // nil if two bytes are enough
}

func (l categoryList) store(first int, categories []uint32) {
	narrowTo(l.low[first:], categories)
	for i := 0; l.high != nil && i < len(categories); i++ {
		l.high[first+i] = uint8(categories[i] >> 16)
	}
}

// load returns the categories of the first n rows, in the memory of dst.
func (l categoryList) load(dst []uint32, n int) []uint32 {
	dst = buffer.Resize(dst, n)
	for i, low := range l.low[:n] {
		dst[i] = uint32(low)
	}
	for i, high := range l.high[:min(n, len(l.high))] {
		dst[i] |= uint32(high) << 16
	}
	return dst
}

// carvePending takes pending rows, without terms, from the start of an arena.
func (e *encoder) carvePending(a *arena) *pendingRows {
	p := &pendingRows{size: a.rows, narrow: make([][]uint8, e.narrow), categories: make([]categoryList, len(e.tallied))}
	for c, digits := range e.direct[:e.narrow] {
		if len(digits) > 0 {
			p.narrow[c] = vector[uint8](a, 1)
		}
	}
	for i, f := range e.tallied {
		p.categories[i].low = vector[uint16](a, 1)
		if len(f.bins)-1 > math.MaxUint16 {
			p.categories[i].high = vector[uint8](a, 1)
		}
	}
	p.memory = a.memory[:min(a.used, len(a.memory))]
	return p
}

// addStatistics replaces the pending rows of a block by the codes of all fits.
func (e *encoder) addStatistics(k *block, t *statistics, s *scratch) {
	s.packed = append(s.packed[:0], k.pending.memory...)
	p := e.carvePending(&arena{memory: s.packed, rows: k.pending.size})
	// The padding keeps the columns from mapping to the same cache sets.
	stride := k.rows | cacheLine
	s.columns = buffer.Resize(s.columns, e.words()*wordColumns*stride)
	addDigit := func(feature int, table []uint8) {
		place := e.places[feature]
		x := e.slots[place.column]
		if x.bundle >= 0 {
			return
		}
		codes, unit := s.columns[x.at*stride:][:len(s.cells)], uint8(place.stride)
		for i, cell := range s.cells {
			codes[i] += table[cell] * unit
		}
	}
	for fit, own := range t.bins {
		k.codes[fit].books = t.books[fit]
		clear(s.columns)
		for c, codes := range p.narrow {
			copy(s.columns[e.slots[c].at*stride:][:k.rows], codes)
		}
		width := len(own) / len(e.tallied)
		for i, f := range e.tallied {
			s.cells = p.categories[i].load(s.cells, k.rows)
			addDigit(f.feature, f.bins)
			for row, category := range s.cells {
				s.cells[row] = category*categoryCells + uint32(k.folds[row])
			}
			if x := e.slots[e.places[f.feature].column]; x.bundle >= 0 {
				low := s.columns[x.at*stride:]
				lookUpBundles(low, low[stride:], s.cells, t.books[fit][x.bundle].codes)
			}
			for statistic := i * width; statistic < (i+1)*width; statistic++ {
				addDigit(len(e.absent)+statistic, own[statistic])
			}
		}
		const tileRows = 256 // whose codes stay in the fastest cache
		for first := 0; first < k.rows; first += tileRows {
			for c := range e.words() * wordColumns {
				storeByRow(&k.codes[fit], c, first, s.columns[c*stride:][first:min(k.rows, first+tileRows)])
			}
		}
	}
	k.pending = nil
}

// lookUpBundles writes the two bytes of each cell's code.
//
//go:noinline
func lookUpBundles(low, high []uint8, cells []uint32, codes []uint16) {
	low, high = low[:len(cells)], high[:len(cells)]
	for i, cell := range cells {
		code := codes[cell]
		low[i], high[i] = uint8(code), uint8(code>>8)
	}
}
