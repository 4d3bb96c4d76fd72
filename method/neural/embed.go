package neural

import (
	"fmt"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/rows/batch"
)

// Embedding is the first layer of wide_deep (Cheng et al., "Wide & deep learning for recommender systems", DLRS 2016).
// Each column c has K+dim parameters: a weight w_c of the linear wide part for each of the network's K outputs, and an
// embedding E_c. Columns are grouped into fields, such as the categories of one feature. The input x of the hidden
// layers is the concatenation of each field's weighted sum of embeddings, plus a bias:
//
//	x_f = Σ_{c in f} value·E_c + b_f        outputs = layers(x) + Σ value·w_c
//
// A numeric field has a single unit instead, which is its value plus a bias. With pairs, the single output also gets
// the interactions of a factorization machine between all columns (Guo et al., "DeepFM", IJCAI 2017):
//
//	Σ_{c<d} value_c·value_d·⟨E_c, E_d⟩
type Embedding struct {
	dim    int
	wide   int // the number of wide weights per column, K
	pairs  bool
	fields []batch.Field
	starts []int // the first unit of each field, followed by the total number of units
}

// newEmbedding returns the embedding layer of a network.
func newEmbedding(s *Settings) (*Embedding, error) {
	e := &Embedding{dim: s.Dim, wide: s.Layers[s.Layers.Count()], pairs: s.Pairs, fields: s.Fields, starts: []int{0}}
	units := 0
	for i, f := range s.Fields {
		if i == 0 && f.First != 0 || i > 0 && f.First <= s.Fields[i-1].First {
			return nil, fmt.Errorf("the fields of wide_deep start at columns %v: these must be ascending and start at 0", s.Fields)
		}
		if f.Number {
			units++
		} else {
			units += s.Dim
		}
		e.starts = append(e.starts, units)
	}
	if len(s.Fields) == 0 || s.Layers[1] != units {
		return nil, fmt.Errorf("wide_deep has fields of %d units and a second layer of %d", units, s.Layers[1])
	}
	if e.pairs && e.wide > 1 {
		return nil, fmt.Errorf("wide_deep with pairwise interactions must have one output, not %d", e.wide)
	}
	return e, nil
}

// Outputs returns the number of units.
func (e *Embedding) Outputs() int { return e.starts[len(e.fields)] }

// The forward pass works on embedRows rows at a time, and the backward pass on embedColumns columns, field by field.
const embedRows, embedColumns = 64, 1024

// Forward computes the layer's units x [rows, outputs] and the wide part's outputs wide [rows, K], from the embeddings
// [columns, K+dim]. With pairs, it also sets sums [rows, dim] to each row's sum of embeddings, unless sums is nil.
func (e *Embedding) Forward(x, wide, sums []float32, in *LayerInput, embeddings, bias []float32) {
	table, units := linalg.Strided{Data: embeddings, Stride: e.wide + e.dim}, linalg.Strided{Data: x, Stride: e.Outputs()}
	parallel.Spans(in.rows.rows(), embedRows, len(in.rows.values)*(1+e.dim/16), func(lo, hi int) {
		totals := wide[lo*e.wide : hi*e.wide]
		ofField := make([]float32, len(totals))
		clear(totals)
		for f, field := range e.fields {
			rows, to := in.field(f, lo, hi), units.From(lo, e.starts[f])
			linalg.MulRows(linalg.Strided{Data: ofField, Stride: e.wide}, rows, table, e.wide)
			linalg.AddTo(totals, ofField)
			if field.Number {
				sumValues(to, rows)
			} else {
				linalg.MulRows(to, rows, table.From(0, e.wide), e.dim)
			}
		}
		addBias(x[lo*units.Stride:hi*units.Stride], bias)
		if e.pairs {
			e.addPairs(wide, sums, &in.rows, lo, hi, embeddings)
		}
	})
}

// sumValues sets the first column of dst to the sums of the rows' values.
func sumValues(dst linalg.Strided, rows linalg.SparseRows) {
	for r := range rows.N {
		sum := float32(0)
		for _, v := range rows.Values[rows.Bounds[r*rows.Step]:rows.Bounds[r*rows.Step+1]] {
			sum += v
		}
		dst.Data[r*dst.Stride] = sum
	}
}

// addPairs adds the pairwise interactions of rows lo to hi-1 to their only output.
func (e *Embedding) addPairs(wide, sums []float32, rows *csrMatrix, lo, hi int, embeddings []float32) {
	all, squares := make([]float32, e.dim), make([]float32, e.dim)
	for r := lo; r < hi; r++ {
		from, to := rows.offsets[r], rows.offsets[r+1]
		linalg.FactorSums(all, squares, rows.index[from:to], rows.values[from:to], embeddings)
		wide[r] += float32(linalg.Pairs(all, squares))
		if sums != nil {
			copy(sums[r*e.dim:], all)
		}
	}
}

// Gradient overwrites the embeddings in d [columns, K+dim] with their gradient, given the gradients dx and dwide of
// Forward's outputs, and Forward's sums. It returns scratch, for reuse in the next call.
func (e *Embedding) Gradient(d, dx, dwide, sums []float32, in *LayerInput, scratch []float32) []float32 {
	transposed := &in.transposed
	table, gradients := linalg.Strided{Data: d, Stride: e.wide + e.dim}, linalg.Strided{Data: dx, Stride: e.Outputs()}
	if e.pairs {
		gradients.Stride = len(e.fields) * e.dim
		scratch = buffer.Resize(scratch, len(d)+len(dwide)*gradients.Stride)
		gradients.Data = scratch[copy(scratch, d):]
		e.pairGradients(gradients.Data, dx, dwide, sums)
	}
	parallel.Spans(transposed.rows(), embedColumns, len(transposed.values)*(1+e.dim/16), func(lo, hi int) {
		linalg.MulRows(table.From(lo, 0), transposed.part(lo, hi), linalg.Strided{Data: dwide, Stride: e.wide}, e.wide)
		for f, field := range e.fields {
			switch first, end := max(lo, int(in.fields.columns[f])), min(hi, int(in.fields.columns[f+1])); {
			case first >= end:
			case e.pairs:
				linalg.MulRows(table.From(first, e.wide), transposed.part(first, end), gradients.From(0, f*e.dim), e.dim)
			case !field.Number:
				linalg.MulRows(table.From(first, e.wide), transposed.part(first, end), gradients.From(0, e.starts[f]), e.dim)
			default:
				for c := first; c < end; c++ {
					clear(table.From(c, e.wide).Data[:e.dim])
				}
			}
		}
		if e.pairs {
			e.subtractSelfPairs(d, scratch, dwide, transposed, lo, hi)
		}
	})
	return scratch
}

// pairGradients sets gradients [rows, fields, dim] to the derivative with respect to each field's sum of embeddings,
// both through the layers and through the pairs.
func (e *Embedding) pairGradients(gradients, dx, dwide, sums []float32) {
	ofPairs := make([]float32, e.dim)
	for r, gradient := range dwide {
		for k, s := range sums[r*e.dim:][:e.dim] {
			ofPairs[k] = gradient * s
		}
		for f, field := range e.fields {
			to := gradients[(r*len(e.fields)+f)*e.dim:][:e.dim]
			if field.Number {
				linalg.BeginSum(to, ofPairs)
			} else {
				linalg.Add(to, dx[r*e.Outputs()+e.starts[f]:][:e.dim], ofPairs)
			}
		}
	}
}

// subtractSelfPairs corrects the derivatives of columns lo to hi-1, since a column is not paired with itself.
func (e *Embedding) subtractSelfPairs(d, embeddings, dwide []float32, transposed *csrMatrix, lo, hi int) {
	for c := lo; c < hi; c++ {
		var share float32
		for q := transposed.offsets[c]; q < transposed.offsets[c+1]; q++ {
			v := transposed.values[q]
			share += float32(dwide[transposed.index[q]] * float32(v*v))
		}
		at := c*(1+e.dim) + 1
		to := d[at:][:e.dim]
		for k, w := range embeddings[at:][:e.dim] {
			to[k] -= float32(share * w)
		}
	}
}
