// Package nmf is non-negative matrix factorization: X ≈ W·H, where X has a row for each document and a column for each
// term, and W and H have no negative element. The model is H, which package method/nmf/hals trains. A document's row of
// W is the solution of a non-negative least squares problem.
//
// For K topics, the parameters are the K elements of each term's column of H, followed by the K column sums of W.
package nmf

import (
	"cmp"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// Model evaluates and transforms. It is safe for concurrent use.
type Model struct {
	topics  int
	l1, l2  float64
	refines bool
	terms   int // the number of all terms if gram is from WithSums, and otherwise 0
	mu      sync.Mutex
	of      *float32         // identifies the weights for which gram is cached; they must not change
	gram    []float64        // H·Hᵀ
	exact   func() []float64 // returns the same from ExactGram, which few models need
}

// New returns a model with the given number of topics, and the job's penalties l1 and l2. Without refines it
// never uses an ExactSolver, which preserves the predictions of models from before release 0.6.0.
func New(topics int, l1, l2 float64, refines bool) *Model {
	return &Model{topics: topics, l1: l1, l2: l2, refines: refines}
}

// CloseFit is the share of the data's squared norm below which a squared error is too small for coordinate descent and
// float32 sums. Their errors are about 1e-7 of that norm, which is then the default tolerance of 1e-5.
const CloseFit = 0.01

// AddGram adds AᵀA to gram, for a row-major matrix A with k columns.
func AddGram(gram []float64, a []float32, k int) {
	const rows = trainer.ScanAlignment // only this many rows are summed in float32, to limit rounding errors
	product := make([]float32, k*k)
	for some := range slices.Chunk(a, rows*k) {
		gemm.Float32(gemm.Transposed, gemm.AsIs, k, k, len(some)/k, some, k, some, k, product, k)
		for i, x := range product {
			gram[i] += float64(x)
		}
	}
}

// WithSums implements trainer.ColumnSummer. The sums are H·Hᵀ and the number of terms, which scales the penalties.
func (m *Model) WithSums(scan trainer.ColumnScan) (trainer.Model, error) {
	summed := New(m.topics, m.l1, m.l2, m.refines)
	summed.gram = make([]float64, m.topics*m.topics)
	exact := make([]float64, len(summed.gram)) // summed now, since a scan on demand could not report its error
	if m.refines {
		summed.exact = func() []float64 { return exact }
	}
	return summed, scan(func(columns []float32) {
		if m.refines {
			addExactGram(exact, columns, m.topics)
		}
		AddGram(summed.gram, columns, m.topics)
		summed.terms += len(columns) / m.topics
	})
}

// solver finds rows of W.
type solver struct {
	weights     []float32
	gram        []float64
	exact       func() []float64 // nil unless the model refines
	refiner     ExactSolver
	terms       int
	l1, l2      float64
	b, w, slack []float64 // for a document x: b = H·x, its row w of W, and slack = b - gram·w
}

func (m *Model) solver(weights []float32) *solver {
	k := m.topics
	terms := len(weights)/k - 1
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.terms == 0 && m.of != &weights[0] {
		m.of, m.gram = &weights[0], make([]float64, k*k)
		AddGram(m.gram, weights[:terms*k], k)
		if m.refines {
			m.exact = sync.OnceValue(func() []float64 { return ExactGram(weights[:terms*k], k) })
		}
	}
	all := float64(cmp.Or(m.terms, terms))
	return &solver{weights: weights, gram: m.gram, exact: m.exact, terms: terms,
		l1: float64(m.l1 * all), l2: float64(m.l2 * all),
		b: make([]float64, k), w: make([]float64, k), slack: make([]float64, k)}
}

// solve sets s.w to the topic weights of row i, by coordinate descent. It returns the number of the row's nonzeros in
// unknown columns.
func (s *solver) solve(rows *batch.CSR, i int) (unknown int) {
	const sweeps, tolerance = 500, 1e-5
	index, values, unknown := rows.Known(i, s.terms)
	clear(s.b)
	clear(s.w)
	linalg.AddRows(s.b, index, values, s.weights)
	copy(s.slack, s.b)
	converged := false
	for sweep := 0; sweep < sweeps && !converged; sweep++ {
		change, largest := 0.0, 0.0
		for k, old := range s.w {
			row := s.gram[k*len(s.w):][:len(s.w)]
			if row[k] == 0 {
				continue
			}
			s.w[k] = max(0, (s.slack[k]+float64(row[k]*old)-s.l1)/(row[k]+s.l2))
			if step := s.w[k] - old; step != 0 {
				linalg.AddScaled(s.slack, row, -step)
				change = max(change, step, -step)
			}
			largest = max(largest, s.w[k])
		}
		converged = change <= tolerance*largest
	}
	explained := linalg.Dot(s.w, s.b) + linalg.Dot(s.w, s.slack)
	if s.exact != nil && (!converged || explained > (1-CloseFit)*linalg.SumSquares(values)) {
		s.refine()
	}
	return unknown
}

// refine makes s.w and s.slack exact.
func (s *solver) refine() {
	gram, k := s.exact(), len(s.w)
	for i, b := range s.b {
		s.slack[i] = b - s.l1
	}
	s.refiner.Gram, s.refiner.L2 = gram, s.l2
	s.refiner.Solve(s.w, s.slack)
	for i, b := range s.b {
		s.slack[i] = b - linalg.Dot(gram[i*k:][:k], s.w)
	}
}

// Evaluate adds the squared norm and the squared reconstruction error of each row for which keep is true to a summary.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	s := m.solver(weights)
	for i := range rows.Rows() {
		if !keep(i) {
			continue
		}
		into.Unknown += int64(s.solve(rows, i))
		length := linalg.SumSquares(rows.Values[rows.Offsets[i]:rows.Offsets[i+1]])
		rest, penalty := length, 0.0
		for k, w := range s.w {
			rest -= float64(w * (s.b[k] + s.slack[k]))
			penalty += float64(w * (s.l1 + float64(s.l2/2*w)))
		}
		into.AddReconstructed(length, max(rest, 0), penalty, batch.Weight(rows.Weights, i))
	}
}

// Dim returns the number of topics.
func (m *Model) Dim() int { return m.topics }

// Transform appends each document's topic weights, its row of W, to dst.
func (m *Model) Transform(dst []float64, rows *batch.CSR, weights []float32) []float64 {
	s := m.solver(weights)
	for i := range rows.Rows() {
		s.solve(rows, i)
		dst = append(dst, s.w...)
	}
	return dst
}
