package neural

import (
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// predictBatchRows is how many rows are predicted at a time.
const predictBatchRows = 256

// outputs runs the network on every row for which keep is true, and calls each with some of these rows and their
// outputs. parameters has all keys of the model. Nonzeros in unknown columns are ignored, and their number is returned.
func (m *Model) outputs(rows *batch.CSR, keep func(i int) bool, parameters []float32,
	each func(some []int, z []float32)) (unknown int64) {
	pass := passes.Get().(*forwardPass)
	defer passes.Put(pass)
	pass.kept = pass.kept[:0]
	for i := range rows.Rows() {
		if keep(i) {
			pass.kept = append(pass.kept, i)
		}
	}
	in := &pass.in.rows
	in.columns = (len(parameters) - m.settings.Layers.Tail()) / m.settings.Width()
	for some := range slices.Chunk(pass.kept, predictBatchRows) {
		unknown += in.setRows(rows, some)
		m.forward(pass, rows.Names, parameters)
		each(some, pass.z)
	}
	return unknown
}

// setRows sets the matrix to some ascending rows. It leaves out the nonzeros in unknown columns, and counts them.
func (s *csrMatrix) setRows(rows *batch.CSR, some []int) (unknown int64) {
	s.offsets, s.index, s.values = append(s.offsets[:0], 0), s.index[:0], s.values[:0]
	var lo, hi uint32 // consecutive nonzeros are copied at once
	flush := func() {
		s.index = append(s.index, rows.Columns[lo:hi]...)
		s.values = append(s.values, rows.Values[lo:hi]...)
	}
	for _, i := range some {
		if rows.Offsets[i] != hi {
			flush()
			lo = rows.Offsets[i]
		}
		known, _, beyond := rows.Known(i, s.columns)
		unknown += int64(beyond)
		hi = rows.Offsets[i] + uint32(len(known))
		s.offsets = append(s.offsets, uint32(len(s.index))+hi-lo)
	}
	flush()
	return unknown
}

var passes = sync.Pool{New: func() any { return new(forwardPass) }}

// forwardPass is the working memory for predicting a batch.
type forwardPass struct {
	kept       []int // the rows to predict
	in         LayerInput
	x, z, wide []float32 // the inputs and outputs of a layer, and the outputs of the wide part
}

// forward sets p.z to the network's outputs for the rows in p.in. names maps their columns to the model's, as in
// batch.CSR.
func (m *Model) forward(p *forwardPass, names []uint32, parameters []float32) {
	layers, e := m.settings.Layers, m.embedding
	rows := p.in.rows.rows()
	first := parameters[:p.in.rows.columns*m.settings.Width()]
	tail := parameters[len(first):]
	for i := range layers.Count() {
		from, to := layers.Biases(i)
		p.z = buffer.Resize(p.z, rows*layers[i+1])
		switch {
		case i > 0:
			lo, hi := layers.Weights(i)
			Forward(p.z, p.x, tail[lo:hi], tail[from:to])
		case e != nil:
			p.wide = buffer.Resize(p.wide, rows*e.wide)
			p.in.fields.build(e, &p.in.rows, names)
			e.Forward(p.z, p.wide, nil, &p.in, first, tail[from:to])
			p.x, p.z = p.z, p.x // embeddings have no activation
		default:
			p.in.prepare(false)
			p.in.Forward(p.z, first, tail[from:to])
		}
		if m.settings.Activated(i) {
			p.x = buffer.Resize(p.x, len(p.z))
			m.settings.Activate(p.x, p.z)
		}
	}
	if e != nil {
		linalg.AddTo(p.z, p.wide)
	}
}

func all(int) bool { return true }

// Evaluate implements trainer.Model. Nonzeros in unknown columns are ignored, and counted.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, parameters []float32, into *metric.Summary) {
	if m.settings.Loss.Labels == objective.Classes {
		m.evaluateClasses(rows, keep, parameters, into)
		return
	}
	scored := objective.NewScored(rows.Rows())
	into.Unknown += m.outputs(rows, keep, parameters, func(some []int, z []float32) {
		for k, i := range some {
			scored.Add(rows, i, m.margin(rows, i, z[k]))
		}
	})
	m.settings.Loss.Observe(into, scored)
}

func (m *Model) evaluateClasses(rows *batch.CSR, keep func(i int) bool, parameters []float32, into *metric.Summary) {
	var seen metric.MulticlassRows
	p := make([]float64, m.Classes())
	into.Unknown += m.outputs(rows, keep, parameters, func(some []int, all []float32) {
		for k, i := range some {
			y, z := m.settings.classOf(rows.Labels[i]), all[k*len(p):][:len(p)]
			linalg.AppendDoubles(p[:0], z)
			loss := objective.CrossEntropy(p, y)
			seen.Add(rows, i, y, linalg.Largest(z), loss, p)
		}
	})
	into.AddClasses(seen)
}

// margin returns the margin of row i, given the single output of the last layer. It adds the row's offset and exposure.
func (m *Model) margin(rows *batch.CSR, i int, output float32) float64 {
	margin := float64(output)
	if s := &m.settings; s.Offset && s.Layers.LacksLinearPart(s.Dim) {
		margin += float64(rows.LastValue(i, uint32(s.Layers[0]-1)))
	}
	if m.settings.usesExposure() {
		return linalg.WithExposure(margin, rows.Exposure, i)
	}
	return margin
}

// Predict appends the prediction for each row to dst, for a loss of one margin. Parameters are as in Evaluate.
func (m *Model) Predict(dst []float32, rows *batch.CSR, parameters []float32) []float32 {
	margins := make([]float64, min(rows.Rows(), predictBatchRows))
	m.outputs(rows, all, parameters, func(some []int, z []float32) {
		for k, i := range some {
			margins[k] = m.margin(rows, i, z[k])
		}
		dst = m.settings.Loss.Link.AppendInverses(dst, margins[:len(some)])
	})
	return dst
}

// PredictClasses appends the index of each row's most probable class to dst. A tie goes to the lower index. Parameters
// are as in Evaluate.
func (m *Model) PredictClasses(dst []int, rows *batch.CSR, parameters []float32) []int {
	m.outputs(rows, all, parameters, func(_ []int, z []float32) {
		for row := range slices.Chunk(z, m.Classes()) {
			dst = append(dst, linalg.Largest(row))
		}
	})
	return dst
}

// Probabilities appends the probabilities of the classes for each row to dst.
// Parameters are as in Evaluate.
func (m *Model) Probabilities(dst []float32, rows *batch.CSR, parameters []float32) []float32 {
	var p []float64
	m.outputs(rows, all, parameters, func(_ []int, z []float32) {
		p = linalg.AppendDoubles(p[:0], z)
		linalg.SoftmaxRows(p, m.Classes())
		dst = linalg.AppendSingles(dst, p)
	})
	return dst
}
