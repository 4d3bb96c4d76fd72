package additive

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// ChunkRows is the most rows that a BlockLocator locates at a time. Fewer would keep their places in a faster cache,
// but would make less use of each pair's table while that is in the cache. A table has up to 65,536 cells, so a chunk
// needs about as many rows to read each of its cache lines several times.
const ChunkRows = 32768

// expandedRows is the most rows that an evaluation expands into sparse rows at a time, which bounds their memory.
const expandedRows = 8192

// BlockLocator finds the places of the rows of coded blocks. It is not safe for concurrent use.
type BlockLocator struct {
	axes   map[int]*coded.Mapping[basis.Place] // only those that some term has
	places [][]basis.Place
}

// NewBlockLocator returns a locator for the terms of a basis. With clamp, the last node replaces basis.Nowhere.
func NewBlockLocator(l *basis.Locator, clamp bool) *BlockLocator {
	x := &BlockLocator{axes: map[int]*coded.Mapping[basis.Place]{}, places: make([][]basis.Place, len(l.Axes))}
	for i, a := range l.Axes {
		if !slices.ContainsFunc(l.Terms, func(t basis.Term) bool { return slices.Contains(t.Axes, i) }) {
			continue
		}
		of := func(column uint32, value float32) basis.Place {
			p := l.PlaceOfEntry(i, column, value)
			if clamp && p == basis.Nowhere {
				return basis.Place(a.Nodes()-1) << 24
			}
			return p
		}
		x.axes[i] = &coded.Mapping[basis.Place]{First: a.First, End: a.End, Of: of, Absent: of(a.First, 0)}
	}
	return x
}

// EachChunk calls visit for consecutive runs of a block's rows. places[axis][i] is the place of row first+i.
func (x *BlockLocator) EachChunk(b *coded.Block, visit func(first, end int, places [][]basis.Place)) {
	for _, m := range x.axes {
		m.Begin(b)
	}
	for first := 0; first < b.Rows(); first += ChunkRows {
		end := min(b.Rows(), first+ChunkRows)
		for axis, m := range x.axes {
			x.places[axis] = buffer.Resize(x.places[axis], end-first)
			m.Fill(x.places[axis], first)
		}
		visit(first, end, x.places)
	}
}

// EvaluateBlock implements trainer.BlockEvaluator.
func (m *Model) EvaluateBlock(b *coded.Block, keep func(i int) bool, weights []float32, into *metric.Summary) {
	if m.Classes != nil { // the kernels for sparse rows take several classes at a time
		var expander coded.Expander
		var rows batch.CSR
		for first := 0; first < b.Rows(); first += expandedRows {
			expander.Expand(&rows, b, first, min(b.Rows(), first+expandedRows))
			m.Evaluate(&rows, func(i int) bool { return keep(first + i) }, weights, into)
		}
		return
	}
	locator, _ := m.locators.Get().(*BlockLocator)
	if locator == nil {
		locator = NewBlockLocator(m.Locator, false)
	}
	defer m.locators.Put(locator)
	margins := make([]float64, b.Rows())
	kept := make([]int, 0, min(b.Rows(), ChunkRows))
	locator.EachChunk(b, func(first, end int, places [][]basis.Place) {
		kept = kept[:0]
		for i := first; i < end; i++ {
			if keep(i) {
				kept = append(kept, i-first)
			}
		}
		for term := range m.Locator.Terms {
			m.addTerm(margins[first:end], kept, term, places, weights)
		}
	})
	m.Single.EvaluateBlockFrom(margins, b, keep, weights, into)
}

// addTerm adds the value of a term to the margins of the listed rows.
func (m *Model) addTerm(margins []float64, rows []int, term int, places [][]basis.Place, weights []float32) {
	l, axes := m.Locator, m.Locator.Terms[term].Axes
	outer, inner, width := places[axes[0]], places[axes[len(axes)-1]], 0
	if len(axes) == 2 {
		width = l.Axes[axes[1]].Nodes()
	}
	// The bias follows the effects, so even the last node has a next one, whose share is 0.
	effects := weights[int(l.Columns)+l.First(term):]
	between := func(a, b, share float64) float64 { return a + float64(share*(b-a)) }
	for _, i := range rows {
		u, v := outer[i], inner[i]
		if u == basis.Nowhere || v == basis.Nowhere {
			continue
		}
		at := u.Node()*width + v.Node()
		x := between(float64(effects[at]), float64(effects[at+1]), v.Next())
		if width > 0 && u.Next() > 0 {
			x = between(x, between(float64(effects[at+width]), float64(effects[at+width+1]), v.Next()), u.Next())
		}
		margins[i] += x
	}
}
