// Package neural has neural networks with fully connected layers. There is an activation
// function after each layer but the last:
//
//	z_i = x_i·W_iᵀ + b_i        x_{i+1} = activation(z_i)
//
// The outputs of the last layer are the margins of the loss (package objective): one, or one for each
// class. With embeddings in front, the model is wide_deep (embed.go).
//
// layer.go has what a layer computes: in float32, with sums in one order. So the bits are
// the same on every machine and with any number of cores. Package mlp finds the gradients.
// It is separate, so that programs that only predict do not link gorgonia.
//
// Rows are sparse. The first layer multiplies only their nonzeros, unless more than half
// of the values are nonzero. plan.Layers says which keys the parameters have. Package
// trainer gives a Model data shards to evaluate. Prediction
// calls Predict and Probabilities.
package neural

import (
	"slices"
	"strconv"

	"parley/internal/batch"
	"parley/internal/linalg"
	"parley/internal/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// Settings are the architecture, loss and labels of a network.
type Settings struct {
	Layers     plan.Layers // units from the inputs to the outputs
	Activation string      // relu, tanh or gelu
	Loss       *objective.Objective
	Dropout    float64   // the rate for the hidden units, in [0, 1)
	Labels     []float32 // of softmax's classes, ascending
	Absent     []int     // softmax's classes that no training row has: a warm start leaves them out of its loss
	// Offset says that the last column is data.offset (see scaling.RowOffset).
	Offset bool
	// Dim is the embedding dimension of wide_deep, and 0 for mlp. Layers[1] then has Dim units for each of
	// Fields, or one for a numeric field. Pairs adds the interactions of a factorization machine.
	Dim    int
	Fields []batch.Field
	Pairs  bool
}

// Width returns the parameters of a column.
func (s *Settings) Width() int { return s.Layers.Width(s.Dim) }

// Activated reports whether a layer has an activation. The last one and the embedding layer have none.
func (s *Settings) Activated(i int) bool { return i+1 < s.Layers.Count() && (i > 0 || s.Dim == 0) }

// Model evaluates and predicts. It holds no parameters; any number of goroutines may use
// it at once.
type Model struct {
	settings  Settings
	embedding *Embedding // of wide_deep, else nil
}

// New returns a model. The error is Invalid.
func New(s Settings) (*Model, error) {
	outputs := 1
	if s.Loss.Labels == objective.Classes {
		outputs = len(s.Labels)
	}
	switch {
	case len(s.Layers) < 2 || slices.Min(s.Layers) < 1:
		return nil, param.Errorf(param.Invalid, "model mlp: invalid layers %v: there must be at least two, each with at least one unit", s.Layers)
	case s.Layers[len(s.Layers)-1] != outputs:
		return nil, param.Errorf(param.Invalid, "model mlp has %d output units, but the loss %s needs %d", s.Layers[len(s.Layers)-1], s.Loss.Name, outputs)
	case activations[s.Activation] == nil:
		return nil, param.Errorf(param.Invalid, "model mlp does not support the activation %q: use relu, tanh or gelu", s.Activation)
	case !(s.Dropout >= 0 && s.Dropout < 1):
		return nil, param.Errorf(param.Invalid, "model mlp: dropout %v: must be at least 0 and below 1", s.Dropout)
	}
	m := &Model{settings: s}
	if s.Dim > 0 {
		var err error
		if m.embedding, err = newEmbedding(&s); err != nil {
			return nil, param.Errorf(param.Invalid, "%w", err)
		}
	}
	return m, nil
}

// Settings returns those of New. The caller must not change them.
func (m *Model) Settings() *Settings { return &m.settings }

// Embedding returns the first layer of wide_deep, and nil for other networks.
func (m *Model) Embedding() *Embedding { return m.embedding }

// Classes returns the number of classes of the softmax loss.
func (m *Model) Classes() int { return len(m.settings.Labels) }

// Prepare makes the block's input of the first layer.
func (m *Model) Prepare(b *batch.Block) {
	in, ok := b.Ready.(*LayerInput)
	if !ok {
		in = new(LayerInput)
		b.Ready = in
	}
	columns := len(b.Columns) - 1 // without the bias's, which is the last one
	if b.Columns == nil {
		columns = m.settings.Layers[0]
	}
	if b.Rows() == 0 {
		return
	}
	e := m.embedding
	in.load(b, columns, e != nil)
	if e != nil {
		in.fields.build(e, &in.rows, b.Columns)
	}
}

// Locate names the layer of which a gradient holds NaN or an infinity, "" if none
// does.
func (m *Model) Locate(gradient []float32) string {
	if linalg.Finite(gradient) {
		return ""
	}
	layers := m.settings.Layers
	tail := len(gradient) - layers.Tail()
	last := "layer 0"
	for i := 1; i < layers.Count(); i++ {
		from, to := layers.Weights(i)
		if !linalg.Finite(gradient[tail+from : tail+to]) {
			last = "layer " + strconv.Itoa(i)
		}
	}
	return last
}

// classOf returns the number of the class with a label. Jobs whose data has other
// labels are rejected before training.
func (s *Settings) classOf(label float32) int {
	k, ok := slices.BinarySearch(s.Labels, label)
	if !ok {
		panic("mlp: the label is not one of the classes")
	}
	return k
}

// RowLoss sets gradient to the derivative of the loss of row i with respect to its
// outputs, and returns the loss; both times the row's weight. p is room for as many
// float64s as there are outputs.
func (s *Settings) RowLoss(gradient, outputs []float32, p []float64, b *batch.Block, i int) (loss float64) {
	label := b.Labels[i]
	weight := batch.Weight(b.Weights, i)
	if s.Loss.Labels == objective.Classes {
		widen(p, outputs)
		linalg.Exclude(p, s.Absent)
		y := s.classOf(label)
		loss = objective.CrossEntropy(p, y)
		p[y]--
	} else if s.usesExposure() {
		loss, p[0] = s.Loss.Gradient(b.Margin(i, float64(outputs[0])), label)
	} else {
		loss, p[0] = s.Loss.Gradient(float64(outputs[0]), label)
	}
	for k, g := range p {
		gradient[k] = float32(g * weight)
	}
	return float64(loss * weight)
}

// usesExposure reports whether the logarithm of a row's exposure is part of its margin.
func (s *Settings) usesExposure() bool { return s.Loss.Link == objective.Log || s.Offset }

// widen copies src to dst.
func widen(dst []float64, src []float32) {
	for i, x := range src {
		dst[i] = float64(x)
	}
}
