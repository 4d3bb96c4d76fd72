package predict

import (
	"fmt"
	"runtime/debug"
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// MemoryLimit returns the bytes that the process may use, or 0 if that is unknown. By default it is the limit of the Go
// runtime. A program that knows better replaces it before it opens a model. It never changes a prediction.
var MemoryLimit = func() int64 { return debug.SetMemoryLimit(-1) }

// parameters gives access to a model's parameters. Exactly one of all, mapped and copied has them.
type parameters struct {
	all     []float32            // in the order of their keys
	mapped  *artifact.Mapped     // the files of a large model
	copied  *artifact.ColumnFile // of a transposed model that the memory has no room for
	inParts bool                 // memory is short, so batches are scored in parts
	columns int64
	width   int
}

func openParameters(stored *artifact.Model) (p parameters, err error) {
	p.columns, p.width = stored.Columns, stored.Layout().Width
	p.inParts = !p.fitsInto(0.5)
	if stored.IsLarge() {
		// If a column's parameters are far apart, each row would read a mapping that does not fit again from the disk.
		apart := slices.ContainsFunc(stored.Layout().Tensors, func(t kind.Tensor) bool { return t.Across && t.Width > 1 })
		if apart && stored.Sparse == nil && !p.fitsInto(0.8) {
			if p.copied, err = stored.CopyColumns(""); err == nil { // otherwise the mapping has to do
				return p, nil
			}
		}
		p.mapped, err = stored.Map()
		return p, err
	}
	if kind.Of(stored.Kind).InParts && p.inParts {
		if p.copied, err = stored.CopyColumns(""); err == nil {
			return p, nil
		}
		if !p.fitsInto(1) { // otherwise it is worth trying without the disk
			return p, fmt.Errorf("%s is too large for the memory, and copying it to a temporary file failed: %w: "+
				"set TMPDIR to a disk with room for the model", stored.Dir(), err)
		}
	}
	p.all, err = stored.Keys()
	return p, err
}

// fitsInto reports whether all parameters can be held in a share of the memory.
func (p *parameters) fitsInto(share float64) bool {
	keys, limit := p.columns*int64(p.width), MemoryLimit()
	return keys <= plan.MaxHeldKeys && (limit == 0 || float64(4*keys) <= share*float64(limit))
}

// adapt returns the model that works on what with provides.
func (p *parameters) adapt(model trainer.Model) (trainer.Model, error) {
	summer, ok := model.(trainer.ColumnSummer)
	if !ok || p.copied == nil {
		return model, nil
	}
	var g gathered
	return summer.WithSums(trainer.ScanColumns(p.columns, p.width, func(columns []uint32) ([]float32, error) {
		err := p.gather(&g, columns)
		return g.weights, err
	}))
}

// gathered is the scratch memory for scoring a batch with a model on the disk. It holds a copy of the rows, whose
// columns are renumbered from 0, and the parameters of only those columns.
type gathered struct {
	rows    batch.CSR
	columns []uint32
	weights []float32
}

var gatheredPool = sync.Pool{New: func() any { return new(gathered) }}

// with calls use with the parameters that the rows need, and with rows whose column numbers index those parameters.
// Both are valid until use returns. The error is param.Corrupt if the model's files have been changed. If memory is
// short, use may be called several times, for consecutive parts of the rows.
func (p *parameters) with(rows *batch.CSR, use func(rows *batch.CSR, weights []float32)) error {
	if p.mapped == nil && p.copied == nil {
		use(rows, p.all)
		return nil
	}
	g := gatheredPool.Get().(*gathered)
	defer gatheredPool.Put(g)
	const partKeys = 1 << 20 // few, since every core has a part
	if p.inParts && len(rows.Columns)*p.width > partKeys {
		return rows.OwnParts(p.columns, partKeys/p.width, func(part *batch.CSR) error {
			err := p.gather(g, part.Names)
			if err == nil {
				use(part, g.weights)
			}
			return err
		})
	}
	g.columns = append(g.columns[:0], rows.Columns...)
	g.rows = *rows
	g.rows.Columns = g.columns
	g.rows.Own(p.columns)
	err := p.gather(g, g.rows.Names)
	if err == nil {
		use(&g.rows, g.weights)
	}
	g.rows = batch.CSR{}
	return err
}

// gather sets g.weights to the parameters of some columns, followed by the tail.
func (p *parameters) gather(g *gathered, columns []uint32) error {
	n := len(columns) * p.width
	g.weights = slices.Grow(g.weights[:0], n)[:n]
	if p.copied != nil {
		g.weights = append(g.weights, p.copied.Tail...)
		return p.copied.Gather(g.weights[:n], columns)
	}
	g.weights = append(g.weights, p.mapped.Tail...)
	return p.mapped.Gather(g.weights[:n], columns)
}
