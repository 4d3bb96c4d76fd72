// Package lsi is the model of latent semantic indexing (Deerwester et al., "Indexing by latent semantic analysis",
// 1990). It is the truncated singular value decomposition A ≈ U·Σ·Vᵀ of the matrix A, which has a row for each document
// and a column for each term. Package method/lsi/lanczos finds V and Σ, and this package uses them to project documents
// onto the topics.
//
// The weights of a model are V, with the K topics of each term next to each other. After the last term come the K
// singular values and the K residuals, which say how far each topic is from convergence. In topic space, a document x
// is the vector Vᵀ·x. If x is a row of A, this is its row of U·Σ.
//
// With model.center the model is a principal component analysis. Each term's mean μ then follows its K topics, and the
// vector is computed as Vᵀ·x - Vᵀ·μ, so that x stays sparse.
//
// lsi.go has Model, which trainers call to evaluate rows, and package predict to transform them. It is safe for
// concurrent use. fit.go derives the training metric of a large model from its singular values.
package lsi

import (
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// MaxTopics is the largest supported number of topics, K.
const MaxTopics = 2000

// Model evaluates and transforms. It holds no parameters, and is safe for concurrent use.
type Model struct {
	// topics is the number of topics, K.
	topics int
	// stride is the number of parameters per column: K, or K+1 in a centered model.
	stride int
	// summed is the centering that WithSums has computed. It is nil in a model from New, which gets all parameters and
	// computes its centering from them.
	summed *centering
	// mu guards the cache of the last centering.
	mu struct {
		sync.Mutex
		// of is the first element of the weights for which center is cached. These weights must not change.
		of *float32
		// center is their centering, or nil before the first call.
		center *centering
	}
}

// New returns a model of K topics. The error is Invalid.
func New(topics int, centered bool) (*Model, error) {
	if topics < 1 || topics > MaxTopics {
		return nil, param.Errorf(param.Invalid, "model lsi needs 1 to %d topics, not %d", MaxTopics, topics)
	}
	m := &Model{topics: topics, stride: topics}
	if centered {
		m.stride++
	}
	return m, nil
}

// centering is what a centered model needs to know of all its columns.
type centering struct {
	// sums has the K elements of Vᵀ·μ, followed by ‖μ‖².
	sums []float64
	// mean is μ, with an element for each column.
	mean []float32
}

// add takes the parameters of the next columns.
func (c *centering) add(columns []float32) {
	for column := range slices.Chunk(columns, len(c.sums)) {
		// The mean is the last of a column's K+1 parameters, so the last sum becomes ‖μ‖².
		mean := column[len(column)-1]
		for i, v := range column {
			c.sums[i] += float64(float64(v) * float64(mean))
		}
		c.mean = append(c.mean, mean)
	}
}

// WithSums implements trainer.ColumnSummer. It lets a trainer evaluate with the parameters of only those columns that
// its rows use. A centered model also depends on all other columns, so scan passes their parameters to it once, in
// order. A model without centering needs no such sums.
func (m *Model) WithSums(scan trainer.ColumnScan) (trainer.Model, error) {
	if m.stride == m.topics {
		return m, nil
	}
	c := &centering{sums: make([]float64, m.stride)}
	return &Model{topics: m.topics, stride: m.stride, summed: c}, scan(c.add)
}

// center returns the centering of the weights, or nil if the model is not centered. It takes a pass over all columns,
// so the result is cached.
func (m *Model) center(weights []float32) *centering {
	if m.stride == m.topics || m.summed != nil {
		return m.summed
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.of != &weights[0] {
		m.mu.of = &weights[0]
		m.mu.center = &centering{sums: make([]float64, m.stride)}
		// The last two rows are the singular values and the residuals.
		m.mu.center.add(weights[:len(weights)-2*m.stride])
	}
	return m.mu.center
}

// Evaluate adds the squared norms of the rows that keep selects, and those of their projections, to a summary. weights
// has the layout of the package comment. Values in unknown columns, which are those beyond the model's last one, count
// only in the row's norm.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	k := m.topics
	p := m.newProjector(rows, weights)
	center := p.center
	for i := range rows.Rows() {
		if !keep(i) {
			continue
		}
		y, unknown := p.project(rows, i)
		into.Unknown += int64(unknown)
		length := linalg.SumSquares(rows.Values[rows.Offsets[i]:rows.Offsets[i+1]])
		if center != nil { // ‖x - μ‖² = ‖x‖² - ‖μ‖² - 2·μᵀ(x - μ)
			length -= center.sums[k] + float64(2*y[k])
			// If the terms have cancelled to a millionth, too few digits are left, so the distance is computed
			// directly.
			if length < 1e-6*center.sums[k] {
				length = center.distance(rows, i, m.summed != nil)
			}
		}
		// The ratio of the two squared norms is the share of the row that the topics explain.
		into.AddProjected(length, linalg.Dot(y[:k], y[:k]), batch.Weight(rows.Weights, i))
	}
}

// distance returns ‖x - μ‖² of a row, by a sum over all columns. renumbered says that rows.Columns holds indexes into
// rows.Names, which has the model's column for each. The rows of a model from WithSums are like that.
func (c *centering) distance(rows *batch.CSR, i int, renumbered bool) (sum float64) {
	next, end := rows.Offsets[i], rows.Offsets[i+1]
	isNext := func(column int) bool {
		at := int(rows.Columns[next])
		if renumbered {
			return at < len(rows.Names) && int(rows.Names[at]) == column
		}
		return at == column
	}
	for column, mean := range c.mean {
		d := float64(mean)
		if next < end && isNext(column) {
			d -= float64(rows.Values[next])
			next++
		}
		sum += float64(d * d)
	}
	// The values that are left are in unknown columns, which have no mean.
	return sum + linalg.SumSquares(rows.Values[next:end])
}

// Dim returns K, the number of topics.
func (m *Model) Dim() int { return m.topics }

// Transform appends the vectors of the rows in topic space to dst, K elements each.
// Weights are as in Evaluate.
func (m *Model) Transform(dst []float64, rows *batch.CSR, weights []float32) []float64 {
	p := m.newProjector(rows, weights)
	dst = slices.Grow(dst, rows.Rows()*m.topics)
	for first := 0; first < rows.Rows(); {
		projected := p.projectSome(rows, first)
		for y := range slices.Chunk(projected, len(p.y)) {
			dst = append(dst, y[:m.topics]...)
		}
		first += len(projected) / len(p.y)
	}
	return dst
}

// projector projects the rows of one batch.
type projector struct {
	// weights has a row of len(y) elements for each column.
	weights []float32
	// center is nil unless the model is centered.
	center *centering
	// y has the last result.
	y []float64
	// block has the last result of projectSome.
	block []float64
}

// newProjector returns the projector for some rows. If they have far more values than the model has weights, it pads
// each column's weights to the width of the fastest kernel. That changes no result.
func (m *Model) newProjector(rows *batch.CSR, weights []float32) *projector {
	const kernelWidth = 16
	// All rows of the weights but the last two belong to columns.
	p := &projector{weights: weights[:len(weights)-2*m.stride], center: m.center(weights)}
	width := m.stride
	if width%kernelWidth != 0 && 4*len(p.weights) <= len(rows.Values) {
		width += kernelWidth - width%kernelWidth
		padded := make([]float32, len(p.weights)/m.stride*width)
		for column := range len(p.weights) / m.stride {
			copy(padded[column*width:], p.weights[column*m.stride:][:m.stride])
		}
		p.weights = padded
	}
	p.y = make([]float64, width)
	return p
}

// projectSome is project for one or more rows from first on. Full rows are taken together, so that the sums of one need
// not wait for those of the one before.
func (p *projector) projectSome(rows *batch.CSR, first int) []float64 {
	const together, vectorWidth = 32, 4
	width := len(p.y)
	n, _ := rows.FullRows(first, min(first+together, rows.Rows()), len(p.weights)/width)
	if n == 0 || width%vectorWidth != 0 {
		y, _ := p.project(rows, first)
		return y
	}
	p.block = buffer.Zeros(p.block, n*width)
	linalg.NewRows(rows.Offsets[first:first+n+1], rows.Columns, rows.Values).AddProduct(p.block, 0, n, p.weights, width)
	for y := range slices.Chunk(p.block, width) {
		p.subtractCenter(y)
	}
	return p.block
}

// subtractCenter turns the projection of a row into that of the centered row, if the model is centered.
func (p *projector) subtractCenter(y []float64) {
	if p.center != nil {
		for j, x := range p.center.sums {
			y[j] -= x
		}
	}
}

// project returns Vᵀ·x for row i, which is valid until the next call. In a centered model it returns Vᵀ·(x - μ),
// followed by μᵀ(x - μ). unknown is the number of the row's nonzeros in unknown columns.
func (p *projector) project(rows *batch.CSR, i int) (y []float64, unknown int) {
	const cachedWeights = 1 << 16 // so many stay in the processor's cache
	y = p.y
	index, values, unknown := rows.Known(i, len(p.weights)/len(y))
	clear(y)
	if len(p.weights) > cachedWeights {
		linalg.PrefetchRows(p.weights, index, len(y))
	}
	// This adds each value times its column's row of the weights. In a centered model, y[K] thus becomes μᵀ·x.
	linalg.AddRows(y, index, values, p.weights)
	p.subtractCenter(y)
	return y, unknown
}
