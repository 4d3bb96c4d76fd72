package softmax

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
)

// Evaluate implements trainer.Model. Nonzeros in unknown columns are ignored, and counted.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	var seen metric.MulticlassRows
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		_, _, unknown := m.margins(s.margins, rows, i, weights)
		into.Unknown += int64(unknown)
		y, best := m.class(label), linalg.Largest(s.margins)
		loss, log := m.loss.Measure(s.margins, y)
		seen.Add(rows, i, y, best, loss, s.margins)
		seen.Logs = append(seen.Logs, log)
	}
	into.AddClasses(seen)
}

// PredictClasses appends the index of each row's most probable class to dst. A tie goes to the lower index. Weights are
// as in Evaluate.
func (m *Model) PredictClasses(dst []int, rows *batch.CSR, weights []float32) []int {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	for i := range rows.Rows() {
		m.margins(s.margins, rows, i, weights)
		dst = append(dst, linalg.Largest(s.margins))
	}
	return dst
}

// Probabilities appends the probabilities of the K classes for each row to dst.
// Weights are as in Evaluate.
func (m *Model) Probabilities(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	const blockMargins = 512 // so many exponentials are computed together
	classes := len(m.labels)
	block := max(1, blockMargins/classes)
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	s.block = buffer.Resize(s.block, block*classes)
	margins := s.block
	for first := 0; first < rows.Rows(); first += block {
		n := min(block, rows.Rows()-first)
		for i := range n {
			m.margins(margins[i*classes:][:classes], rows, first+i, weights)
		}
		m.loss.Probabilities(margins[:n*classes], classes)
		dst = linalg.AppendSingles(dst, margins[:n*classes])
	}
	return dst
}
