// Package lsi has the model that finds topics: latent semantic indexing (Deerwester et
// al., "Indexing by latent semantic analysis", 1990). It is the truncated singular value
// decomposition A ≈ U·Σ·Vᵀ of the matrix A of all rows, with a row for each document and
// a column for each term. Package method/lsi/lanczos finds V and Σ.
// This package uses the result: it finds the topics of documents.
//
// The weights of a model are V, with the K topics of a column next to each other. Behind
// the last column come the K singular values and the K residuals. In topic space a
// document x is the vector Vᵀ·x. If x is a row of A, this is its row of U·Σ.
package lsi

import (
	"slices"

	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/metric"
	"parley/internal/param"
)

// MaxTopics bounds K.
const MaxTopics = 2000

// Model evaluates and transforms. It holds no parameters, and is safe for concurrent use.
type Model struct{ topics int }

// New returns a model of K topics. The error is Invalid.
func New(topics int) (*Model, error) {
	if topics < 1 || topics > MaxTopics {
		return nil, param.Errorf(param.Invalid, "model lsi needs 1 to %d topics, not %d", MaxTopics, topics)
	}
	return &Model{topics}, nil
}

// Evaluate adds the squared norms of the kept rows and of their projections to a summary. Values in unknown
// columns count only in the row's norm.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	y := make([]float64, m.topics)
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
