// Package irls is the training method of model.inference: Newton's method for a generalized linear model (iteratively
// reweighted least squares), with all sums and solves in float64.
//
// A single range has all parameters. A round is one pass, in which workers sum the gradient and a matrix XᵀWX over
// their rows. A matrix that is too large for one message takes several rounds, each for a band of its rows. The first
// Hessian also reveals which columns are collinear. After convergence, one more pass sums the Fisher information if
// that differs from the Hessian, and a last one sums the outer products of the scores for the sandwich estimator. The
// null model is fitted in the same passes.
//
// Package method constructs a Method for the servers and trainers. The node that saves the model calls Fit. A Method is
// immutable.
package irls

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/trainer"
)

// Method has the settings of a job.
type Method struct {
	ps.DenseMethod
	family
	l2    float64
	roles string // the param.ColumnRole of each column, one byte each
	n     int    // the number of parameters: one per column, followed by the bias
	bands []int  // the first row of each band of a matrix, followed by n
}

// bandSize limits the number of float64 values in a band, to a message of 16 MB.
const bandSize = 1 << 21

// New returns the method of a completed job whose model has the given number of columns. The error is param.Invalid.
func New(j *job.Job, columns int) (*Method, error) {
	if j.Run.Solver == nil || len(j.Run.Solver.Roles) != columns {
		return nil, param.Errorf(param.Invalid, "model.inference: the job does not describe its %d columns: check that some training rows have a positive weight",
			columns)
	}
	m := &Method{family: familyOf(&j.Model), l2: j.Model.L2, roles: j.Run.Solver.Roles, n: columns + 1}
	m.cut(bandSize)
	return m, nil
}

// cut divides the rows of a matrix into bands of at most size elements.
func (m *Method) cut(size int) {
	m.bands = []int{0}
	for i := range m.n {
		if packed(i+1)-packed(m.bands[len(m.bands)-1]) > size {
			m.bands = append(m.bands, i)
		}
	}
	m.bands = append(m.bands, m.n)
}

// task says what the next rounds compute, or why the method has ended. Each of the first three values names the matrix
// that is summed.
type task int

const (
	hessian task = iota
	information
	scores
	converged
	collinear // order.step has the coefficients of the linear dependence
	separated // order.step is a direction in which the likelihood has no maximum
)

// matrixTasks returns the matrices that the solver stores, in the order of its checkpoints.
func (m *Method) matrixTasks() []task {
	if m.canonical {
		return []task{hessian, scores}
	}
	return []task{hessian, scores, information}
}

// order is the solver's instruction for the next round, which workers pull.
type order struct {
	task        task
	band        int
	nullBias    float64 // the only parameter of the null model
	dispersion  float64 // the estimate with which the last pass computes the likelihood
	point, step []float64
}

func (m *Method) newOrder() order { return order{point: m.vector(), step: m.vector()} }

func (m *Method) vector() []float64 { return make([]float64, m.n) }

func (o *order) fields() record.Fields {
	return record.Fields{&o.task, &o.band, &o.nullBias, &o.dispersion, o.point, o.step}
}

// totals are the scalar sums of a pass. Losses are half deviances. All sums are weighted, except the counts of rows.
type totals struct {
	loss, pearson float64
	likelihood    float64 // the log-likelihood; summed only in the pass for the scores
	weight        float64
	rows          float64 // the number of rows with a positive weight
	runaways      float64 // the rows that the last step moved towards a perfect prediction by over runaway

	nullLoss, nullGradient, nullHessian float64
}

func (t *totals) fields() record.Fields {
	return record.Fields{&t.loss, &t.pearson, &t.likelihood, &t.weight, &t.rows, &t.runaways,
		&t.nullLoss, &t.nullGradient, &t.nullHessian}
}

// sums is what workers push.
type sums struct {
	totals          totals
	gradient        []float64
	counts, squares []float64 // the number of nonzeros in each column, and the sum of their squares
	band            []float64
}

func (m *Method) newSums(band []float64) sums {
	return sums{gradient: m.vector(), counts: m.vector(), squares: m.vector(), band: band}
}

func (s *sums) fields() record.Fields {
	return record.Fields{s.totals.fields(), s.gradient, s.counts, s.squares, s.band}
}

// bandBounds returns where a band starts and ends in a packed triangle.
func (m *Method) bandBounds(band int) (from, to int) {
	return packed(m.bands[band]), packed(m.bands[band+1])
}

// Server returns the part of the method that runs on the parameter server, which is m itself.
func (m *Method) Server(param.Span) ps.Method { return m }

// Worker returns the part of the method that runs on a trainer.
func (m *Method) Worker(h *trainer.Host) trainer.FullBatch {
	return &workers{Method: m, DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, order: m.newOrder()}
}

// Bytes implements ps.FullBatch. It counts the matrices, a Cholesky factor and the vectors.
func (m *Method) Bytes(ps.Spec) int64 { return 8 * int64((len(m.matrixTasks())+1)*packed(m.n)+8*m.n) }

// Check implements ps.FullBatch.
func (m *Method) Check(spec ps.Spec) error {
	if spec.Span.Lo != 0 || spec.Span.Len() != m.n {
		return fmt.Errorf("parameters %v are not all %d", spec.Span, m.n)
	}
	return nil
}

// family is the distribution of the labels, with its link. Binary labels are 0 and 1.
type family struct {
	objective.Family
	binary          bool
	normal          bool
	canonical       bool    // the link is canonical, so the Hessian equals the Fisher information
	fixedDispersion bool    // the dispersion is 1
	separable       bool    // the data can be separated, so that the likelihood has no maximum
	power           float64 // the variance is proportional to mean^power; for families with the log link
}

func familyOf(m *job.Model) family {
	loss := m.Objective([]float32{0, 1})
	_, canonical := loss.Function.(objective.Canonical)
	return family{
		Family:          loss.Function.(objective.Family),
		binary:          loss.Labels == objective.TwoClasses,
		normal:          loss.IsLeastSquares(),
		canonical:       canonical,
		fixedDispersion: loss.FixedDispersion,
		// A label of 0 is fitted perfectly only by the margin -∞.
		separable: loss.Link != objective.Identity && loss.Accepts(0),
		power:     m.VariancePower(),
	}
}
