// Package fm has factorization machines of degree two (Rendle, "Factorization machines", ICDM 2010). Besides its weight
// w, every column has a vector v of k factors. The margin (raw score) of a row is
//
//	bias + Σ w_j·x_j + Σ over pairs i < j of ⟨v_i, v_j⟩·x_i·x_j
//
// which takes k·n operations for n nonzeros (linalg.Pairs). With the softmax loss there is a margin for each class. The
// objective is the mean loss plus l2/2·(‖w‖² + ‖V‖²). It is not convex, so the result depends on the random initial
// factors, which the parameter servers draw.
//
// A column has 1+k consecutive keys: its weight, and then its factors. The bias is the weight of an extra column after
// the last one, whose factors are always 0. With C classes a column has C weights, and then the k factors of each
// class.
//
// Package trainer gives a Model blocks to learn from, and data shards to evaluate. Prediction calls Predict. Sums of
// factors are in float32, and the rest of a margin is in float64.
package fm

import (
	"sync"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Stepper is the interface to an update rule such as SGD or AdaGrad. Its state has several floats (slots) for each of n
// keys: slot s of key i is state[s*n+i], and slot 0 is the parameter itself.
type Stepper interface {
	// Local reports whether workers take steps on their own copy. Otherwise they contribute the gradient.
	Local() bool
	// Pulled returns the number of slots in the state that Learn gets. It is 1 unless steps are local.
	Pulled() int
	// Step takes one step for the keys in index. The derivative for index[j] is gradient·values[j].
	Step(state []float32, n int, index []uint32, values []float32, gradient float32)
	// StepFactors takes one step for the weights and factors of a row's columns.
	StepFactors(state []float32, n int, index []uint32, values, sums []float32, gradient float32)
}

// AdaptiveStepper is a Stepper whose step sizes depend on the whole mini-batch.
type AdaptiveStepper interface {
	// BeginFactors starts a mini-batch, and returns a function that takes the step of its row i, given the derivative
	// of the row's loss with respect to its margin. offsets, index and values are those of the round's batch.Block, and
	// typical is the size of a typical squared gradient.
	BeginFactors(state []float32, n, rank int, offsets, index []uint32, values []float32, round int64,
		typical float64) (step func(i int, sums []float32, gradient float32))
}

// scheduledStepper is a Stepper whose learning rate depends on the round.
type scheduledStepper interface {
	StepRowsIn(round int64) func(state []float32, n int, index []uint32, values, gradients []float32)
}

// initialSquaredGradient is the squared gradient that AdaGrad assumes for a new column. It is the largest that the
// logistic loss can have, so that rare columns take small steps.
const initialSquaredGradient = 1

// Settings are the hyperparameters and labels of a factorization machine.
type Settings struct {
	Loss *objective.Objective
	Rank int // the number of factors per column, k
	// Labels has the label value of each class in ascending order, for softmax.
	Labels []float32
	// Absent lists the classes of a warm start's earlier model that no training row has. The softmax loss leaves them
	// out.
	Absent []int
	// Clip is the lowest and the highest prediction under the squared loss, or nil for no bounds. With a classification
	// loss it is the range of the numeric labels, and makes the model predict the expected label. It does not affect
	// training.
	Clip []float32
}

// Model learns and predicts. It holds no parameters; any number of goroutines
// may use it at once.
type Model struct {
	settings  Settings
	smooth    objective.Function  // the loss, smoothed if necessary, for full-batch sums
	canonical objective.Canonical // the loss, if it has a canonical link; otherwise nil
	outputs   int                 // the number of margins per row
	width     int                 // the number of keys per column
	step      Stepper             // nil if workers contribute gradients instead of local steps
	scratch   sync.Pool           // of *scratch
}

// scratch is the reusable memory of one call.
type scratch struct {
	before                       []float32 // the state as it was pulled
	sums, squares                []float32 // for each key of a column but the first: Σ x·v and Σ (x·v)² over a row
	margins, gradients, hessians []float64 // the current row's values, one for each output
	keys                         []uint32
	values                       []float32 // one for each of keys
}

// New returns a model. Learn takes local steps with the rule, or computes gradients if the rule is nil or not local.
// Any error is a param.Invalid.
func New(s Settings, rule Stepper) (*Model, error) {
	switch {
	case s.Loss.Labels == objective.Classes && len(s.Labels) < 2:
		return nil, param.Errorf(param.Invalid, "model fm with the softmax loss needs two classes or more, not %d", len(s.Labels))
	case s.Rank < 1:
		return nil, param.Errorf(param.Invalid, "model fm needs a rank of 1 or more, not %d", s.Rank)
	case len(s.Clip) != 0 && len(s.Clip) != 2:
		return nil, param.Errorf(param.Invalid, "predictions of model fm with the %s loss cannot be clipped to %v", s.Loss.Name, s.Clip)
	}
	return newUnchecked(s, rule), nil
}

func newUnchecked(s Settings, rule Stepper) *Model {
	if len(s.Clip) == 0 {
		s.Clip = nil
	}
	m := &Model{settings: s, smooth: s.Loss.Function, outputs: 1}
	m.canonical, _ = s.Loss.Function.(objective.Canonical)
	if s.Loss.Labels == objective.Classes {
		m.outputs = len(s.Labels)
	}
	m.width = m.outputs * (1 + s.Rank)
	if rule != nil && rule.Local() {
		m.step = rule
	}
	m.scratch.New = func() any {
		return &scratch{sums: make([]float32, m.width-1), squares: make([]float32, m.width-1),
			margins: make([]float64, m.outputs), gradients: make([]float64, m.outputs), hessians: make([]float64, m.outputs)}
	}
	return m
}

// Learn implements trainer.Learner. With local steps it takes one step per row, and contributes the change of the
// state. Otherwise it contributes the gradient. The loss is progressive: each row's is measured before its own step.
func (m *Model) Learn(b *batch.Block, state []float32) (contribution []float32, loss float64) {
	n, pulled := len(b.Columns)*m.width, 1
	if m.step != nil {
		pulled = m.step.Pulled()
	}
	if len(state) != n*pulled {
		panic("fm: the state does not fit the block")
	}
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	s.before = append(s.before[:0], state...)
	if m.step == nil {
		clear(state)
	}
	if m.outputs > 1 {
		for i := range b.Labels {
			loss += m.learnClasses(b, i, state, n, s)
		}
	} else {
		take := m.stepFunc(b, state, n, s)
		for i := range b.Labels {
			loss += m.learn(b, i, state, n, s, take)
		}
	}
	if m.step != nil {
		linalg.SubFrom(state, s.before)
	}
	return state, loss
}

// one is the value of the bias column in every row.
var one = []float32{1}

// stepFunc returns a function that takes the step of a row, or adds its gradient to the state.
func (m *Model) stepFunc(b *batch.Block, state []float32, n int, s *scratch) (take func(i int, sums []float32, gradient float32)) {
	if a, ok := m.step.(AdaptiveStepper); ok {
		return a.BeginFactors(state, n, m.settings.Rank, b.Offsets, b.Index, b.Values, b.Round, initialSquaredGradient)
	}
	return func(i int, sums []float32, gradient float32) {
		index, values, bias := m.row(b, i)
		if m.step != nil {
			m.step.StepFactors(state, n, index, values, sums, gradient)
			m.step.Step(state, n, []uint32{bias}, one, gradient)
		} else {
			linalg.FactorsGradient(state, s.before, index, values, sums, gradient)
			state[bias] += gradient
		}
	}
}

// row returns a row's nonzeros and the key of the bias, which is the last nonzero.
func (m *Model) row(b *batch.Block, i int) (index []uint32, values []float32, bias uint32) {
	lo, hi := b.Offsets[i], b.Offsets[i+1]-1
	return b.Index[lo:hi], b.Values[lo:hi], b.Index[hi] * uint32(m.width)
}

// learn computes the loss and the derivative of row i, and passes the latter to take.
func (m *Model) learn(b *batch.Block, i int, state []float32, n int, s *scratch, take func(i int, sums []float32, gradient float32)) (loss float64) {
	index, values, bias := m.row(b, i)
	parameters := s.before
	if m.step != nil {
		parameters = state[:n]
	}
	margin := linalg.FactorSums(s.sums, s.squares, index, values, parameters) + float64(parameters[bias])
	loss, gradient := m.settings.Loss.Gradient(b.Margin(i, margin+linalg.Pairs(s.sums, s.squares)), b.Labels[i])
	if b.Weights != nil {
		w := float64(b.Weights[i])
		loss, gradient = float64(loss*w), float64(gradient*w)
	}
	take(i, s.sums, float32(gradient))
	return loss
}

// Evaluate implements trainer.Model. Nonzeros in unknown columns are ignored, and counted.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, parameters []float32, into *metric.Summary) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	if m.outputs > 1 {
		m.evaluateClasses(s, rows, keep, parameters, into)
		return
	}
	scored := objective.NewScored(rows.Rows())
	for i := range rows.Labels {
		if keep(i) {
			margin, unknown := m.margin(s, rows, i, parameters)
			into.Unknown += int64(unknown)
			scored.Add(rows, i, margin)
		}
	}
	switch loss := m.settings.Loss; {
	case m.settings.Clip == nil:
		loss.Observe(into, scored)
	case loss.Labels.AreClasses():
		loss.Observe(into, scored)
		into.AddExpected(scored.Predictions(m.prediction), scored.Labels, scored.Weights)
	default:
		scored.Margins = scored.Predictions(m.prediction)
		loss.Observe(into, scored)
	}
}

// Predict appends one prediction per row to dst: the probability of the positive class, the expected label, or the
// clipped mean. Parameters are as in Evaluate.
func (m *Model) Predict(dst []float32, rows *batch.CSR, parameters []float32) []float32 {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	for i := range rows.Rows() {
		m.margins(s, rows, i, parameters)
		if m.outputs > 1 {
			linalg.Softmax(s.margins, s.margins)
			dst = append(dst, float32(m.expected(s.margins)))
		} else {
			dst = append(dst, float32(m.prediction(s.margins[0])))
		}
	}
	return dst
}

// prediction converts the margin of a model with one output to its prediction.
func (m *Model) prediction(margin float64) float64 {
	mean := m.settings.Loss.Link.Inverse(margin)
	if m.settings.Clip == nil {
		return mean
	}
	least, greatest := float64(m.settings.Clip[0]), float64(m.settings.Clip[1])
	if m.settings.Loss.Labels.AreClasses() {
		return least + float64(mean*(greatest-least))
	}
	return min(max(mean, least), greatest)
}

// margin returns the margin of row i for a model with one output, and the number of the row's nonzeros in columns that
// the model does not know.
func (m *Model) margin(s *scratch, rows *batch.CSR, i int, parameters []float32) (margin float64, unknown int) {
	_, _, unknown = m.margins(s, rows, i, parameters)
	return s.margins[0], unknown
}
