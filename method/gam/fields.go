package gam

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/method/gam/additive"
)

// fieldPass is the working memory of a pass over coded blocks.
type fieldPass struct {
	locator    *additive.BlockLocator
	multiplier coded.Multiplier
	chunk      design
	trains     []uint8
	// These have the elements of a block's rows for one output after another. Gradients replace the margins.
	margins, hessians []float64
}

// addCoded adds the rows of a coded block to the sums. The columns with ordinary weights are multiplied for the whole
// block, and the terms for one chunk of rows at a time. b has the worker's places in place of the original's columns.
func (p *pass) addCoded(original, b *coded.Block) {
	if p.coded == nil {
		p.coded = &fieldPass{locator: additive.NewBlockLocator(p.Locator, true)}
	}
	f, n := p.coded, b.Rows()
	var plain []coded.Field
	for i, field := range original.Fields {
		if !p.curved[field.Columns[0]] {
			plain = append(plain, b.Fields[i])
		}
	}
	f.margins, f.hessians = buffer.Zeros(f.margins, n*p.outputs), buffer.Resize(f.hessians, n*p.outputs)
	for k := range p.outputs {
		f.multiplier.AddMargins(f.margins[k*n:][:n], plain, coded.Vector[float32]{Data: p.point[k*p.each:], Stride: 1})
	}
	f.trains = buffer.Resize(f.trains, n)
	p.trained += int64(p.Plan.TrainingParts(f.trains, &b.CSR, 0, false))
	f.locator.EachChunk(original, func(first, end int, places [][]basis.Place) {
		p.margins = p.margins[:0]
		for k := range p.outputs {
			p.margins = append(p.margins, f.margins[k*n:][first:end]...)
		}
		p.add(f.designOf(&b.CSR, first, end, places))
		for k := range p.outputs {
			copy(f.margins[k*n:][first:end], p.margins[k*(end-first):])
			copy(f.hessians[k*n:][first:end], p.hessians[k*(end-first):])
		}
	})
	var none coded.Vector[float64]
	for k := range p.outputs {
		own := func(all []float64) coded.Vector[float64] {
			return coded.Vector[float64]{Data: p.output(all, k), Stride: 1}
		}
		f.multiplier.AddSums(own(p.gradient), none, plain, f.margins[k*n:][:n])
		if p.measures() {
			f.multiplier.AddSums(own(p.columnSums), own(p.diagonal), plain, f.hessians[k*n:][:n])
		}
	}
}

// designOf returns the rows of a block from first up to end, without its fields. Those that are not trained on get the
// weight 0.
func (f *fieldPass) designOf(rows *batch.CSR, first, end int, places [][]basis.Place) *design {
	d := &f.chunk
	d.labels, d.places = rows.Labels[first:end], places
	d.plain = batch.CSR{Offsets: rows.Offsets[first : end+1], Columns: rows.Columns, Values: rows.Values}
	d.weights, d.offsets = buffer.Zeros(d.weights, end-first), buffer.Zeros(d.offsets, end-first)
	for i, trains := range f.trains[first:end] {
		if weight := batch.Weight(rows.Weights, first+i); trains != 0 && weight != 0 {
			d.weights[i], d.offsets[i] = weight, linalg.WithExposure(0, rows.Exposure, first+i)
		}
	}
	return d
}
