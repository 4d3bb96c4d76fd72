package neural

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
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

// Shape sets the loss and the layer sizes that a job leaves to its data.
func (Hooks) Shape(given *job.Job, train *plan.Manifest) (*job.Job, []choice.Decision) {
	var all []choice.Decision
	if len(train.Statistics.Withheld(&given.Model)) > 0 {
		all = append(all, choice.Decide("trend", "unused", "the trend of a datetime feature hardly correlates with the label, and hidden layers would overfit one-off events with it; make the column a numeric feature to use it anyway"))
	}
	sized := given.Model.Layers != nil
	if given.AutoLoss == "" && sized {
		return given, all
	}
	j := *given
	if j.AutoLoss != "" {
		all = append(all, choice.Loss(&j, train, j.Model.Dim == 0 && sized || j.Model.FM))
	}
	if !sized {
		all = append(all, networkLayers(&j.Model, train))
	}
	return &j, all
}

// networkLayers sets the layers of an mlp. The default hidden layer is narrower where columns are many,
// since each of its units has a weight for every column.
func networkLayers(m *job.Model, train *plan.Manifest) choice.Decision {
	const widest, narrowest, firstWeights = 64, 16, 1 << 18
	outputs := plan.Outputs(m, train)
	hidden, source := m.Hidden, "model.hidden"
	if hidden == nil {
		units := widest
		for units/2 >= max(narrowest, outputs) && train.Columns*int64(units) > firstWeights {
			units /= 2
		}
		hidden, source = []int{units}, "one hidden layer (set model.hidden for others)"
	}
	m.Layers, m.Hidden = slices.Concat([]int{int(train.Columns)}, hidden, []int{outputs}), nil
	return choice.Decide("model.layers", m.Layers, fmt.Sprintf("the columns of the data, %s, and the outputs of the loss", source))
}

const (
	// An epoch keeps at least leastRounds rounds, below which it would learn less than with small batches.
	leastRounds = 240
	// A batch grows to at most mostGrowth times the kind's default. Computing then takes longer than sending.
	mostGrowth = 16
)

// Defaults chooses the rounds of a network that has no search. A search calls saveTraffic itself.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	if j.Search != nil || p.TrainRows <= kind.FewNetworkRows {
		return j, nil
	}
	return j, append(GrowBatch(j, p), saveTraffic(j, p)...)
}

// GrowBatch gives a network on large data larger batches, if the plan's job leaves its rounds open. Every round sends the
// dense layers, so with the usual small batches a cluster would spend most of its time on sending them.
func GrowBatch(j *job.Job, p *plan.Plan) []choice.Decision {
	rows := p.TrainRows
	batch := min(mostGrowth*j.Run.Batch, int(rows/int64(leastRounds*j.Run.Workers)))
	if !p.Job.AutoRounds || rows <= kind.FewNetworkRows || batch <= j.Run.Batch {
		return nil
	}
	// With k times the batch, Adam follows the same path at √k times the rate (Malladi et al., NeurIPS 2022). The cooldown
	// removes the noise of the larger last steps. The rate is rounded, so that a job with the printed value is the same.
	j.Optimizer.Rate = math.Round(1e4*j.Optimizer.Rate*math.Sqrt(float64(batch)/float64(j.Run.Batch))) / 1e4
	j.Run.Batch, j.Optimizer.Schedule = batch, "cooldown"
	return []choice.Decision{
		choice.Decide("run.batch", batch, fmt.Sprintf("rounds of %d rows suit %d training rows", batch*j.Run.Workers, rows)),
		choice.Decide("optimizer.rate", j.Optimizer.Rate, "it grows with the square root of the batch size"),
		choice.Decide("optimizer.schedule", "cooldown", "a learning rate that decays to 0 removes the noise of the last batches"),
	}
}

// saveTraffic lowers the traffic that grows with the rows whatever the batch size: that of the rows and of the embeddings.
func saveTraffic(j *job.Job, p *plan.Plan) []choice.Decision {
	// If a round only averages the gradients of all workers, it does not matter which of them has which rows, even if these
	// are sorted. With consecutive rows, a trainer keeps those that it has decoded.
	averages := j.Run.Consistency == "bsp" && j.Optimizer.ClipNorm == 0 && j.Model.MinCount <= 1
	j.Run.Consecutive = averages && p.HasEvenRuns(j.Run.Workers)
	// The servers keep float32, and the rounding to bf16 is far below the noise of class labels. A regression may have less noise.
	if !p.Job.AutoRounds || j.Model.Dim == 0 || !j.Model.RowLoss().Labels.AreClasses() {
		return nil
	}
	j.Run.Wire = "bf16"
	return []choice.Decision{choice.Decide("run.wire", j.Run.Wire, "it halves the traffic of the embeddings")}
}
