// Package neural has neural networks with fully connected layers. An activation function follows each layer but the
// last:
//
//	z_i = x_i·W_iᵀ + b_i        x_{i+1} = activation(z_i)
//
// The outputs of the last layer are the margins (raw scores) of the loss in package objective: one, or one for each
// class. With an embedding layer in front, the model is wide_deep (embed.go).
//
// layer.go has the layers' computations. They are in float32 with a fixed order of summation, so the results are
// bit-identical on every machine and with any number of cores. Package mlp computes the gradients. It is separate so
// that programs that only predict do not link gorgonia.
//
// Rows are sparse. The first layer multiplies only their nonzeros, unless more than half of the values are nonzero.
// plan.Layers gives the keys of the parameters. Package trainer gives a Model data shards to evaluate, and prediction
// calls Predict and Probabilities.
package neural

import (
	"slices"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// Settings are the architecture, loss and labels of a network.
type Settings struct {
	Layers     plan.Layers // the number of units in each layer, inputs first
	Activation string      // relu, tanh or gelu
	Loss       *objective.Objective
	Dropout    float64   // the rate for the hidden units, in [0, 1)
	Labels     []float32 // for softmax: the label value of each class, ascending
	Absent     []int     // for softmax in a warm start: classes without training rows, which the loss omits
	// Offset says that the last column is data.offset (see scaling.RowOffset).
	Offset bool
	// Dim is the embedding dimension of wide_deep, and 0 for mlp. Layers[1] then has Dim units for each of
	// Fields, or one for a numeric field. Pairs adds the interactions of a factorization machine.
	Dim    int
	Fields []batch.Field
	Pairs  bool
}

// Width returns the number of first-layer parameters per input column.
func (s *Settings) Width() int { return s.Layers.Width(s.Dim) }

// Activated reports whether a layer has an activation. The last one and the embedding layer have none.
func (s *Settings) Activated(i int) bool { return i+1 < s.Layers.Count() && (i > 0 || s.Dim == 0) }

// Model evaluates and predicts. It holds no parameters; any number of goroutines may use
// it at once.
type Model struct {
	settings  Settings
	embedding *Embedding // nil unless the model is wide_deep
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

// Settings returns the settings that were passed to New. The caller must not change them.
func (m *Model) Settings() *Settings { return &m.settings }

// Embedding returns the first layer of wide_deep, and nil for other networks.
func (m *Model) Embedding() *Embedding { return m.embedding }

// Classes returns the number of classes of the softmax loss.
func (m *Model) Classes() int { return len(m.settings.Labels) }

// Prepare converts a block to the first layer's input, and stores that in b.Ready.
func (m *Model) Prepare(b *batch.Block) {
	in, ok := b.Ready.(*LayerInput)
	if !ok {
		in = new(LayerInput)
		b.Ready = in
	}
	columns := len(b.Columns) - 1 // the last column is the bias, which the first layer does not use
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

// Locate returns the name of the last layer whose gradient has a NaN or an infinity, or "" if all are finite.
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

// RowLoss returns the loss of row i, and sets gradient to its derivative with respect to the row's outputs, both
// multiplied by the row's weight. p is working memory with one element per output.
func (s *Settings) RowLoss(gradient, outputs []float32, p []float64, b *batch.Block, i int) (loss float64) {
	label := b.Labels[i]
	weight := batch.Weight(b.Weights, i)
	if s.Loss.Labels == objective.Classes {
		linalg.AppendDoubles(p[:0], outputs)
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
