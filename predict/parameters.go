package predict

import (
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/rows/batch"
)

// parameters are those of a model: in memory or, of a large one, in its mapped files.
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

// gathered is some rows over their own columns, with the parameters of these.
type gathered struct {
	rows    batch.CSR
	columns []uint32
	weights []float32
}

var gatheredPool = sync.Pool{New: func() any { return new(gathered) }}

// with calls use with the parameters that some rows need, and the rows as they refer to them. Both are valid until
// it returns. The error is param.Corrupt if the model's files have been changed.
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
