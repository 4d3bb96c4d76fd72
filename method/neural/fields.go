package neural

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// fieldBounds says which columns of a batch, and which nonzeros of each row, belong to each field.
type fieldBounds struct {
	columns []uint32 // field f has the columns from columns[f] to columns[f+1]
	// With F fields, the nonzeros of field f in row r start at nonzeros[r*F+f], and end at the next element.
	nonzeros []uint32
}

// build finds the fields in a batch. names maps the batch's columns to the model's, or is nil if they are the same.
func (p *fieldBounds) build(e *Embedding, rows *csrMatrix, names []uint32) {
	p.columns = p.columns[:0]
	for _, f := range e.fields {
		first := int(f.First)
		if names != nil {
			first, _ = slices.BinarySearch(names, f.First)
		}
		p.columns = append(p.columns, uint32(min(first, rows.columns)))
	}
	p.columns = append(p.columns, uint32(rows.columns))
	p.nonzeros = buffer.Resize(p.nonzeros, 1+rows.rows()*len(e.fields))
	p.nonzeros[0] = 0
	for r := range rows.rows() {
		at, index, ends := int(rows.offsets[r]), rows.index[:rows.offsets[r+1]], p.nonzeros[1+r*len(e.fields):]
		for f, next := range p.columns[1:] {
			for at < len(index) && index[at] < next {
				at++
			}
			ends[f] = uint32(at)
		}
	}
}

// field returns the nonzeros of a field in rows lo to hi-1.
func (in *LayerInput) field(f, lo, hi int) linalg.SparseRows {
	step := len(in.fields.columns) - 1
	return linalg.SparseRows{N: hi - lo, Step: step, Bounds: in.fields.nonzeros[lo*step+f:], Index: in.rows.index, Values: in.rows.values}
}
