package gbdt

import (
	"math/bits"
	"slices"
	"sync"

	"parley/internal/rows/batch"
)

// scorer predicts with a forest. It has a walker for single rows and a blockScorer for many, which give identical
// results. Each is built when it is first needed.
type scorer struct {
	*Forest
	encoder      *encoder
	walker       func() *walker
	blocks       func() *blockScorer
	quadrature   func() []point
	depth        int
	minBlockRows int // the number of rows from which blocks is faster than walker
}

func newScorer(f *Forest) (*scorer, error) {
	e, err := newEncoder(f)
	if err != nil {
		return nil, err
	}
	depth := f.Depth()
	return &scorer{Forest: f, encoder: e, depth: depth, minBlockRows: minBlockRows(f, e),
		walker:     sync.OnceValue(func() *walker { return newWalker(f, e) }),
		blocks:     sync.OnceValue(func() *blockScorer { return newBlockScorer(f, e) }),
		quadrature: sync.OnceValue(func() []point { return gaussLegendre((min(depth, len(f.Features)) + 1) / 2) }),
	}, nil
}

// minBlockRows estimates the number of rows from which scoring a block is faster than walking each row. It divides the
// fixed cost of a block by the cost of one walk. The constants are CPU cycles, except withoutSIMD, which is a factor;
// BenchmarkMargins measures both paths.
func minBlockRows(f *Forest, e *encoder) int {
	const perCode, perTree, perSplit, perCategory, perLevel, withoutSIMD = 25, 300, 12, 3, 24, 3
	block, row := 0, 1
	for n := range f.Splits {
		block += perSplit + perCategory*len(n.Categories)
	}
	if !useSIMD {
		block *= withoutSIMD
	}
	for _, t := range f.Trees {
		row += perLevel * bits.Len(uint(len(t)))
	}
	return 2 + (block+perCode*e.codes()+perTree*len(f.Trees))/row
}

// inputRows are rows to be scored. statistics is nil, or as in Model.MarginsWith.
type inputRows struct {
	*batch.CSR
	statistics []float32
}

// encode returns the codes of row i. It reuses the memory of dst.
func (r inputRows) encode(dst []uint32, e *encoder, i int) []uint32 {
	columns, values, _ := r.Known(i, len(e.targets))
	if r.statistics == nil {
		return e.encode(dst, columns, values, nil)
	}
	n := len(e.absent) - len(e.statistics)
	return e.encode(dst, columns, values, r.statistics[i*n:][:n])
}

// addMargins adds the trees' leaf values to margins, which has Outputs consecutive elements for each row.
func (s *scorer) addMargins(margins []float64, rows inputRows) {
	var codes []uint32
	next := 0
	for block := range slices.Chunk(margins, blockRows*s.Outputs) {
		if len(block) >= s.minBlockRows*s.Outputs {
			s.blocks().addMargins(block, rows, next)
			next += blockRows
			continue
		}
		for row := range slices.Chunk(block, s.Outputs) {
			codes = rows.encode(codes, s.encoder, next)
			s.walker().addMargins(row, codes)
			next++
		}
	}
}
