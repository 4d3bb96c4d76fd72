package predict

import (
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/rows/batch"
)

// parameters gives access to a model's parameters, which are in memory or, for a large model, in memory-mapped files.
type parameters struct {
	all     []float32 // in the order of their keys; nil if they are mapped
	mapped  *artifact.Mapped
	columns int64
	width   int
}

func openParameters(stored *artifact.Model) (p parameters, err error) {
	p.columns, p.width = stored.Columns, stored.Layout().Width
	if stored.IsLarge() {
		p.mapped, err = stored.Map()
	} else {
		p.all, err = stored.Keys()
	}
	return p, err
}

// gathered is the scratch memory for scoring a batch with a memory-mapped model. It holds a copy of the rows, whose
// columns are renumbered from 0, and the parameters of only those columns.
type gathered struct {
	rows    batch.CSR
	columns []uint32
	weights []float32
}

var gatheredPool = sync.Pool{New: func() any { return new(gathered) }}

// with calls use with the parameters that the rows need, and with rows whose column numbers index those parameters.
// Both are valid until use returns. The error is param.Corrupt if the model's files have been changed.
func (p *parameters) with(rows *batch.CSR, use func(rows *batch.CSR, weights []float32)) error {
	if p.mapped == nil {
		use(rows, p.all)
		return nil
	}
	g := gatheredPool.Get().(*gathered)
	defer gatheredPool.Put(g)
	g.columns = append(g.columns[:0], rows.Columns...)
	g.rows = *rows
	g.rows.Columns = g.columns
	g.rows.Own(p.columns)
	n := len(g.rows.Names) * p.width
	g.weights = append(slices.Grow(g.weights[:0], n+len(p.mapped.Tail))[:n], p.mapped.Tail...)
	err := p.mapped.Gather(g.weights[:n], g.rows.Names)
	if err == nil {
		use(&g.rows, g.weights)
	}
	g.rows = batch.CSR{}
	return err
}
