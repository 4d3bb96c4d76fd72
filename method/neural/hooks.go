package neural

import (
	"errors"
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// Hooks are the kind.Hooks of mlp and wide_deep, except for the one that package mlp adds.
type Hooks struct{}

// Check rejects layers that do not fit the columns or the classes of the data, or are too large.
func (Hooks) Check(p *plan.Plan) error {
	m, layers, train := &p.Job.Model, []int(p.Layers), p.Train
	multiclass := m.RowLoss().Labels == objective.Classes
	switch last, classes := layers[len(layers)-1], len(train.Labels); {
	case int64(layers[0]) != train.Columns:
		return fmt.Errorf("model.layers %v begin with %d units, but the data has %d columns: begin with %[3]d", layers, layers[0], train.Columns)
	case m.FM && multiclass:
		return errors.New("model.fm adds the same value to all outputs, which has no effect with model.loss softmax: remove it, or set another loss")
	case p.Keys > p.MaxKeys():
		return fmt.Errorf("model.layers %v would have %d parameters, but the limit is %d: use smaller layers (model.layers, model.dim) or fewer columns (data.hash.bits, data.text.max_terms)",
			layers, p.Keys, p.MaxKeys())
	// Other problems with the labels are reported by the checks that all kinds share.
	case multiclass && classes >= 2 && !train.MoreLabels && classes != last:
		return fmt.Errorf("model.layers %v end with %d units, but the data has %d classes, %s: end with %[3]d", layers, last, classes, train.DescribeLabels())
	}
	return nil
}

// Init draws the weights of each layer uniformly within its bound, and embeddings within model.init_scale. Biases and
// the wide weights are 0.
func (Hooks) Init(j *job.Job, l plan.Layers, _ param.Key) func(values []float32, lo param.Key) {
	m, drawn := &j.Model, plan.NewFactorInitializer(j.Run.Seed)
	width := param.Key(l.Width(m.Dim))
	tail := param.Key(l[0]) * width
	biases := tail + param.Key(l.TailWeights())
	return func(values []float32, lo param.Key) {
		layer, end, bound := 0, tail, m.InitScale
		if m.Dim == 0 {
			bound = initialBound(l, 0, m.Initial)
		}
		for i := range values {
			key := lo + param.Key(i)
			for key >= end && layer+1 < l.Count() {
				layer++
				_, to := l.Weights(layer)
				end, bound = tail+param.Key(to), initialBound(l, layer, m.Initial)
			}
			values[i] = 0
			if wide := m.Dim > 0 && key < tail && key%width < width-param.Key(m.Dim); key < biases && !wide {
				values[i] = drawn.At(key, bound)
			}
		}
	}
}

// initialBound returns the bound of the initial weights of layer i:
//
//	he      √(6/in)          (He et al., ICCV 2015)
//	xavier  √(6/(in+out))    (Glorot, Bengio, AISTATS 2010)
func initialBound(l plan.Layers, i int, initial string) float64 {
	if initial == "xavier" {
		return math.Sqrt(6 / float64(l[i]+l[i+1]))
	}
	return math.Sqrt(6 / float64(l[i]))
}

// FromLinear returns the parameters of a network that computes a given linear model, whose keys are the weights of each
// column followed by the biases. In wide_deep, the linear model becomes the wide part. An mlp must have one hidden
// layer with relu, and computes each output z as relu(z) - relu(-z). All other units keep their random weights but are
// not connected to the outputs, so that a warm start can still train them.
func (h Hooks) FromLinear(j *job.Job, l plan.Layers, linear []float32) []float32 {
	dim := j.Model.Dim
	last, width := l.Count()-1, l.Width(dim)
	keys := make([]float32, l[0]*width+l.Tail())
	h.Init(j, l, 0)(keys, 0)
	outputs, tail := l[last+1], keys[l[0]*width:]
	from, to := l.Weights(last)
	clear(tail[from:to])
	copy(tail[len(tail)-outputs:], linear[l[0]*outputs:])
	for k := range outputs {
		for c := range l[0] {
			if w := linear[c*outputs+k]; dim > 0 {
				keys[c*width+k] = w
			} else {
				keys[c*width+2*k], keys[c*width+2*k+1] = w, -w
			}
		}
		if dim == 0 {
			tail[from+k*width+2*k], tail[from+k*width+2*k+1] = 1, -1
		}
	}
	return keys
}
