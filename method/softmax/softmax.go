// Package softmax has multiclass logistic regression. For each of the K classes
// a row has a margin: the dot product of its values and the weights of the class, plus
// the bias of the class. All K classes have weights, as in scikit-learn's LogisticRegression. The loss is
// objective.Multinomial, or with model.multi_class ovr objective.OneVsRest.
//
// The weight of column j and class k is at j*K + k, and the biases come behind the last
// column. So the weights that a nonzero needs are contiguous.
//
// Package trainer gives a Model blocks to learn from, and data shards to evaluate.
// Full-batch methods call Accumulate. Prediction calls Predict and Probabilities. Margins
// are float64, added up nonzero by nonzero. Weights and values are float32.
package softmax

import (
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Stepper is the interface to an update rule such as SGD or AdaGrad. Its state has several floats (slots) for each of n
// keys: slot s of key i is state[s*n+i], and slot 0 is the weight itself.
type Stepper interface {
	// Local reports whether workers take steps on their own copy. Otherwise they contribute the gradient.
	Local() bool
	// Pulled returns the number of slots in the state that Learn gets. It is 1 unless steps are local.
	Pulled() int
	// StepRows takes one step for a sparse row. gradients has the derivative of the row's loss with respect to each
	// class's margin, and each column has one key per class.
	StepRows(state []float32, n int, index []uint32, values, gradients []float32)
}

// ScheduledStepper is a Stepper whose steps change from round to round.
type ScheduledStepper interface {
	StepRowsIn(round int64) func(state []float32, n int, index []uint32, values, gradients []float32)
}

// Model learns and predicts. It holds no parameters; any number of goroutines
// may use it at once.
type Model struct {
	labels  []float32 // the label value of each class, ascending
	loss    objective.Multiclass
	step    Stepper   // nil if workers contribute gradients instead of local steps
	scratch sync.Pool // of *scratch
}

// scratch is the reusable memory of one call.
type scratch struct {
	before    []float32 // the state as it was pulled
	margins   []float64 // a row's margins, which are overwritten by its gradient
	gradients []float32
	block     []float64 // the margins of several rows
}

// Settings are the classes and the loss of a model.
type Settings struct {
	Labels         []float32 // the label value of each class: two or more, ascending
	OneAgainstRest bool
	// Shares has each class's share of the rows if one-vs-rest balances each class against the others. Otherwise it is
	// nil.
	Shares []float64
	// Absent are the classes of an earlier model that no training row has.
	Absent []int
}

// New returns a model. Learn takes local steps with the rule, or computes gradients if the rule is nil or not local.
// Any error is a param.Invalid.
func New(s Settings, rule Stepper) (*Model, error) {
	labels := s.Labels
	if len(labels) < 2 {
		return nil, param.Errorf(param.Invalid, "model softmax needs two classes or more, not %d", len(labels))
	}
	for i, l := range labels[1:] {
		if !(labels[i] < l) {
			return nil, param.Errorf(param.Invalid, "the class labels of softmax are not ascending: %g after %g", l, labels[i])
		}
	}
	m := &Model{labels: slices.Clone(labels), loss: objective.Multinomial(s.Absent)}
	if s.OneAgainstRest {
		m.loss = objective.OneVsRest(s.Shares, s.Absent)
	}
	if rule != nil && rule.Local() {
		m.step = rule
	}
	m.scratch.New = func() any {
		return &scratch{margins: make([]float64, len(labels)), gradients: make([]float32, len(labels))}
	}
	return m, nil
}

// class returns the number of the class with a label. Jobs whose data has other
// labels are rejected before training.
func (m *Model) class(label float32) int {
	if k := int(label); 0 <= k && k < len(m.labels) && m.labels[k] == label { // as for all classes with names
		return k
	}
	k, ok := slices.BinarySearch(m.labels, label)
	if !ok {
		panic("softmax: the label is not one of the classes")
	}
	return k
}

// Learn implements trainer.Learner. With local steps it takes one step per row, and contributes the change of the
// state. Otherwise it contributes the gradient. The loss is progressive: each row's is measured before its own step.
func (m *Model) Learn(b *batch.Block, state []float32) (contribution []float32, loss float64) {
	n, pulled := len(b.Columns)*len(m.labels), 1
	if m.step != nil {
		pulled = m.step.Pulled()
	}
	if len(state) != n*pulled {
		panic("softmax: the state does not fit the block")
	}
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	if cap(s.before) < len(state) { // the next batch is often slightly larger
		s.before = make([]float32, 0, len(state)+len(state)/16)
	}
	s.before = append(s.before[:0], state...)
	if m.step == nil {
		clear(state)
		// An SGD step with the rate -1 adds gradient·x exactly.
		add := func(sums []float32, _ int, index []uint32, values, gradients []float32) {
			linalg.ScatterRowsSGD(sums, index, values, gradients, -1)
		}
		return state, m.eachRow(s, b, s.before, state, add)
	}
	loss = m.takeSteps(s, b, state)
	linalg.SubFrom(state, s.before)
	return state, loss
}

// TakeSteps takes one local step for each row of a block, in place, and returns the progressive loss.
func (m *Model) TakeSteps(b *batch.Block, state []float32) (loss float64) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	return m.takeSteps(s, b, state)
}

func (m *Model) takeSteps(s *scratch, b *batch.Block, state []float32) (loss float64) {
	step := m.step.StepRows
	if scheduled, ok := m.step.(ScheduledStepper); ok {
		step = scheduled.StepRowsIn(b.Round)
	}
	return m.eachRow(s, b, state[:len(state)/m.step.Pulled()], state, step)
}

// eachRow has step apply the gradient of each row at the weights to the state, and returns the sum of the losses.
func (m *Model) eachRow(s *scratch, b *batch.Block, weights, state []float32,
	step func(state []float32, n int, index []uint32, values, gradients []float32)) (loss float64) {
	for i, label := range b.Labels {
		lo, hi := b.Offsets[i], b.Offsets[i+1]
		index, values := b.Index[lo:hi], b.Values[lo:hi]
		clear(s.margins)
		linalg.AddRows(s.margins, index, values, weights)
		loss += m.derive(s, label, batch.Weight(b.Weights, i))
		step(state, len(weights), index, values, s.gradients)
	}
	return loss
}

// derive replaces a row's margins by its gradient, and returns its loss. Both are weighted.
func (m *Model) derive(s *scratch, label float32, weight float64) (loss float64) {
	loss = m.loss.Gradient(s.margins, m.class(label))
	for k, g := range s.margins {
		s.margins[k] = float64(g * weight)
		s.gradients[k] = float32(s.margins[k])
	}
	return float64(loss * weight)
}

// Accumulate implements trainer.GradientAccumulator.
func (m *Model) Accumulate(rows *batch.CSR, keep func(i int) bool, weights []float32, gradient, diagonal, rowHessians []float64) (n int64, loss float64) {
	if len(gradient) != len(weights) {
		panic("softmax: the gradient does not fit the weights")
	}
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	bias := len(weights) - len(m.labels)
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		n++
		index, values, _ := m.margins(s.margins, rows, i, weights)
		if rowHessians != nil {
			p := rowHessians[i*len(m.labels):][:len(m.labels)]
			copy(p, s.margins)
			m.loss.PrepareHessian(p, m.class(label))
		}
		weight := batch.Weight(rows.Weights, i)
		loss += m.derive(s, label, weight)
		linalg.ScatterRows(gradient, index, values, s.margins)
		for k, g := range s.margins {
			gradient[bias+k] += g
		}
		if diagonal != nil {
			m.hessianDiagonal(s.margins, label, weight)
			linalg.ScatterRowsSquares(diagonal, index, values, s.margins)
			for k, c := range s.margins {
				diagonal[bias+k] += c
			}
		}
	}
	return n, loss
}

// margins sets dst to the margins of row i. It returns the row's nonzeros in known columns, and the number of those in
// columns that the model does not know.
func (m *Model) margins(dst []float64, rows *batch.CSR, i int, weights []float32) (index []uint32, values []float32, unknown int) {
	d := len(weights)/len(m.labels) - 1
	index, values, unknown = rows.Known(i, d)
	clear(dst)
	linalg.AddRows(dst, index, values, weights)
	for k, b := range weights[d*len(m.labels):] {
		dst[k] += float64(b)
	}
	return index, values, unknown
}

// hessianDiagonal replaces a row's weighted gradient by the diagonal of its weighted Hessian.
func (m *Model) hessianDiagonal(derivatives []float64, label float32, weight float64) {
	if !(weight > 0) { // the weighted derivatives are already all 0
		return
	}
	for k := range derivatives {
		derivatives[k] /= weight
	}
	m.loss.HessianDiagonal(derivatives, m.class(label))
	for k := range derivatives {
		derivatives[k] *= weight
	}
}

// DeriveAll is Derive for many rows.
func (m *Model) DeriveAll(losses, margins, diagonals []float64, labels []float32) {
	n := len(m.labels)
	for i, label := range labels {
		losses[i] = m.Derive(margins[i*n:][:n], diagonals[i*n:][:n], label)
	}
}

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
