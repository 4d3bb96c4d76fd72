// Package lsi has the model that finds topics: latent semantic indexing (Deerwester et
// al., "Indexing by latent semantic analysis", 1990). It is the truncated singular value
// decomposition A ≈ U·Σ·Vᵀ of the matrix A of all rows, with a row for each document and
// a column for each term. Package method/lanczos finds V and Σ.
// This package uses the result: it finds the topics of documents.
//
// The weights of a model are V, with the K topics of a column next to each other. Behind
// the last column come the K singular values and the K residuals. In topic space a
// document x is the vector Vᵀ·x. If x is a row of A, this is its row of U·Σ.
package lsi

import (
	"slices"
	"sync"

	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/metric"
	"parley/internal/param"
)

// MaxTopics bounds K.
const MaxTopics = 2000

// Model evaluates and transforms. It holds no parameters; any number of
// goroutines may use it at once.
type Model struct {
	topics  int
	scratch sync.Pool // of *[]float64
}

// New returns a model of K topics. The error is Invalid.
func New(topics int) (*Model, error) {
	if topics < 1 || topics > MaxTopics {
		return nil, param.Errorf(param.Invalid, "model lsi needs 1 to %d topics, not %d", MaxTopics, topics)
	}
	m := &Model{topics: topics}
	m.scratch.New = func() any { return new([]float64) }
	return m, nil
}

// Evaluate adds the rows for which keep holds to a summary: the squares of their
// lengths, and of those in topic space. Weights are of all keys; nonzeros in columns
// that they do not have are counted as Unknown and in the length of the row alone.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	y, done := m.vector(m.topics)
	defer done()
	for i := range rows.Rows() {
		if !keep(i) {
			continue
		}
		unknown := m.transform(y, rows, i, weights)
		into.Unknown += int64(unknown)
		all := rows.Values[rows.Offsets[i]:rows.Offsets[i+1]]
		into.AddProjected(linalg.SumSquares(all), linalg.Dot(y, y))
	}
}

// Dim returns K, the number of topics.
func (m *Model) Dim() int { return m.topics }

// Transform appends the vectors of the rows in topic space to dst, K elements each.
// Weights are as in Evaluate.
func (m *Model) Transform(dst []float64, rows *batch.CSR, weights []float32) []float64 {
	for i := range rows.Rows() {
		dst = slices.Grow(dst, m.topics)[:len(dst)+m.topics]
		m.transform(dst[len(dst)-m.topics:], rows, i, weights)
	}
	return dst
}

// transform sets y to Vᵀ·x of a row and returns its nonzeros of unknown columns.
func (m *Model) transform(y []float64, rows *batch.CSR, i int, weights []float32) (unknown int) {
	index, values, unknown := rows.Known(i, len(weights)/m.topics-2)
	clear(y)
	linalg.AddRows(y, index, values, weights)
	return unknown
}

// vector returns memory for n float64s, and what gives it back.
func (m *Model) vector(n int) (y []float64, done func()) {
	s := m.scratch.Get().(*[]float64)
	if cap(*s) < n {
		*s = make([]float64, n)
	}
	return (*s)[:n], func() { m.scratch.Put(s) }
}
