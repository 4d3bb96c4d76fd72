// Package irls is the training method of model.inference: Newton's method for a generalized linear model
// (iteratively reweighted least squares), with all sums and solves in float64.
//
// One range has all parameters. A round is a pass, in which workers sum the gradient and a matrix XᵀWX over
// their rows. A matrix that is too large for a message takes several rounds, each for a band of its rows.
// The first matrix tells which columns are collinear. After convergence, one more has the Fisher information
// where that differs from the Hessian, and a last one the squared scores for the sandwich estimator. The
// null model is fitted in the same passes.
//
// Package method constructs a Method for the servers and trainers. The node that saves the model calls Fit.
// A Method is immutable.
package irls

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/param"
	"parley/ps"
	"parley/trainer"
)

// Method has the settings of a job.
type Method struct {
	family
	l2    float64
	roles string // of the columns
	n     int    // parameters: the columns, and then the bias
	bands []int  // the first row of each band of a matrix, and n
}

// bandSize bounds the float64s of a band, which is 16 MB.
const bandSize = 1 << 21

// New returns the method of a completed job whose model has so many columns. The error is param.Invalid.
func New(j *job.Job, columns int) (*Method, error) {
	if j.Run.Solver == nil || len(j.Run.Solver.Roles) != columns {
		return nil, param.Errorf(param.Invalid, "model.inference: the job does not describe its %d columns: check that some training rows have a positive weight", columns)
	}
	m := &Method{family: familyOf(&j.Model), l2: j.Model.L2, roles: j.Run.Solver.Roles, n: columns + 1}
	m.cut(bandSize)
	return m, nil
}

// cut divides the rows of a matrix into bands of at most so many elements.
func (m *Method) cut(size int) {
	m.bands = []int{0}
	for i := range m.n {
		if packed(i+1)-packed(m.bands[len(m.bands)-1]) > size {
			m.bands = append(m.bands, i)
		}
	}
	m.bands = append(m.bands, m.n)
}

// What the next rounds are for. The first three name their matrix.
const (
	hessian = iota
	information
	scores
	converged
	collinear // and the step has the coefficients of the linear dependence
	separated // and the step is a direction in which the likelihood has no maximum
)

// The head of an order.
const (
	task = iota
	band
	nullBias
	dispersion // for the likelihood
	orderHead
)

// order is a view of what workers pull.
type order struct{ head, point, step []float64 }

func (m *Method) orderSize() int { return orderHead + 2*m.n }

func (m *Method) orderOf(x []float64) order {
	return order{x[:orderHead], x[orderHead:][:m.n], x[orderHead+m.n:][:m.n]}
}

// The totals of a pass. Losses are half deviances, and all are weighted sums unless they count rows.
const (
	loss = iota
	pearson
	likelihood // in the pass for the scores
	weight
	rows     // with a weight
	runaways // rows whose margin the last step has moved far towards a perfect prediction
	nullLoss
	nullSlope
	nullCurvature
	totalCount
)

// sums is a view of what workers push. Counts are the rows in which each column has a value.
type sums struct{ totals, gradient, counts, squares, band []float64 }

// bandOf returns where the band of an order is in a packed matrix.
func (m *Method) bandOf(o order) (from, to int) {
	b := int(o.head[band])
	return packed(m.bands[b]), packed(m.bands[b+1])
}

func (m *Method) sumsSize(o order) int {
	from, to := m.bandOf(o)
	return totalCount + 3*m.n + to - from
}

func (m *Method) sumsOf(x []float64) sums {
	rest := x[totalCount:]
	return sums{x[:totalCount], rest[:m.n], rest[m.n : 2*m.n], rest[2*m.n : 3*m.n], rest[3*m.n:]}
}

// Server returns the server half.
func (m *Method) Server(param.Span) ps.Method { return m }

// Worker returns the worker half for a host.
func (m *Method) Worker(h *trainer.Host) trainer.FullBatch {
	return &workers{Method: m, plan: h.Plan(), none: h.Partitioner().None()}
}

// Slots is 1: the parameters, rounded to float32.
func (*Method) Slots() int { return 1 }

// Pulled is 1, although pulls name no parameters: the order is in their tail.
func (*Method) Pulled() int { return 1 }

// Memory implements ps.FullBatch.
func (m *Method) Memory(ps.Spec) int { return m.memorySize() }

// Bytes implements ps.FullBatch. It includes the Cholesky factor.
func (m *Method) Bytes(ps.Spec) int64 { return 8 * int64(m.memorySize()+packed(m.n)) }

// CheckSnapshot implements ps.FullBatch.
func (*Method) CheckSnapshot(s *ps.Snapshot) error {
	if s.Offsets != nil {
		return fmt.Errorf("the state has only %d of the parameters", len(s.Offsets))
	}
	return nil
}

// Check implements ps.FullBatch.
func (m *Method) Check(spec ps.Spec) error {
	if spec.Span.Lo != 0 || spec.Span.Len() != m.n {
		return fmt.Errorf("parameters %v are not all %d", spec.Span, m.n)
	}
	return nil
}
