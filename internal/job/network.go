package job

import (
	"slices"

	"parley/internal/numeric/objective"
)

// NetworkOptions holds the keys of mlp and wide_deep. Streams of other kinds take MinCount and TTL too.
type NetworkOptions struct {
	Layers []int `json:"layers,omitempty" jsonschema:"minItems=1,maxItems=11,minimum=1,maximum=4294967295" jsonschema_description:"Layer sizes. For mlp: the inputs, the hidden layers, and the outputs (the number of classes, or 1 for losses other than softmax); inferred from the data and model.hidden by default. For wide_deep: the hidden layers, [64, 32] by default."`
	// The Shape hook turns Hidden into Layers once the data is known.
	Hidden     []int   `json:"hidden,omitempty" jsonschema:"minItems=1,maxItems=9,minimum=1,maximum=1000000" jsonschema_description:"Hidden layer sizes of an mlp whose inputs and outputs are inferred from the data; [64] by default, smaller for very many features."`
	Dim        int     `json:"dim,omitempty" jsonschema:"minimum=1,maximum=256" jsonschema_description:"Embedding dimension, for wide_deep; 8 by default."`
	FM         bool    `json:"fm,omitempty" jsonschema_description:"Whether wide_deep adds the pairwise interactions of a factorization machine (DeepFM); false by default."`
	MinCount   int     `json:"min_count,omitempty" jsonschema:"minimum=1,maximum=1000000" jsonschema_description:"Number of batches that a feature must occur in before it is trained and takes memory, for wide_deep and for streams; 1 by default."`
	TTL        int     `json:"ttl,omitempty" jsonschema:"minimum=1,maximum=1000000000" jsonschema_description:"Number of rounds after which an unused feature is evicted, for wide_deep and for streams; never by default."`
	Activation string  `json:"activation,omitempty" jsonschema:"enum=relu,enum=tanh,enum=gelu" jsonschema_description:"Activation function of the hidden layers, for mlp and wide_deep; relu by default."`
	Dropout    float64 `json:"dropout,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Dropout rate of the hidden units, for mlp and wide_deep; 0 by default."`
	// WeightDecay shrinks each weight, but no bias, by the fraction rate · weight_decay in every round.
	WeightDecay float64 `json:"weight_decay,omitempty" jsonschema:"minimum=0,maximum=1e6" jsonschema_description:"Decoupled weight decay, as in AdamW, for mlp and wide_deep; 0 by default."`
	Initial     string  `json:"initial,omitempty" jsonschema:"enum=he,enum=xavier" jsonschema_description:"Uniform weight initialization of mlp and wide_deep: he, ±√(6/in), or xavier, ±√(6/(in+out)); by default he for relu and gelu, xavier for tanh."`
}

// stoppedEpochs is the default of run.epochs for networks with early stopping.
const stoppedEpochs = 1000

// streamNetworkRate is the default learning rate of adam on a stream. It is high because there is only one pass, and
// averaging the weights over time removes the noise of large steps.
const streamNetworkRate = 0.01

func (o *NetworkOptions) applyDefaults(d *decoder, j *Job) {
	if !d.given("model.initial") {
		o.Initial = "he"
		if o.Activation == "tanh" {
			o.Initial = "xavier"
		}
	}
	if n := len(o.Layers); o.Dim != 0 || n == 0 || o.Layers[n-1] == 1 { // several outputs are those of softmax
		d.defaultAutoLoss(j)
	}
	switch {
	case j.IsStream() && j.Optimizer.Kind == "adam" && !d.given("optimizer.rate"):
		j.Optimizer.Rate = streamNetworkRate
	case !j.IsStream() && !d.given("run.epochs"):
		d.defaultNetworkEpochs(j)
	}
	j.AutoRounds = !j.IsStream() && !d.givenAny(roundKeys...)
}

// roundKeys are the keys that determine a network's rounds, or whose effect depends on the number of rounds. A warm start
// needs the small default rate.
var roundKeys = []string{"run.batch", "run.workers", "run.wire", "run.consistency", "optimizer", "model.init", "model.weight_decay",
	"model.min_count", "model.ttl"}

// defaultNetworkEpochs leaves the number of epochs to early stopping, or else to a Search.
func (d *decoder) defaultNetworkEpochs(j *Job) {
	if j.Run.Stop != nil {
		if j.Optimizer.Schedule != "cosine" { // the cosine schedule depends on run.epochs, so that must stay
			j.Run.Epochs = stoppedEpochs
		}
		return
	}
	m := &j.Model
	j.Search = &Search{
		L2:       !d.given("model.l2") && !d.given("model.weight_decay") && m.MinCount <= 1 && m.TTL == 0,
		Batch:    !d.given("run.batch"),
		Workers:  !d.given("run.workers"),
		Rate:     !d.given("optimizer.rate") && j.Optimizer.Kind == "adam",
		Schedule: !d.given("optimizer.schedule"),
		Baseline: !d.tunesNetwork(j) && !d.givenAny(networkKeys...),
	}
}

// tunesNetwork reports whether a job says more about its training than the name of the optimizer and the batch size.
// These two alone do not show that the user knows a network to suit the data.
func (d *decoder) tunesNetwork(j *Job) bool {
	return d.tunesOptimizer() || d.given("run.tolerance") || j.Model.L1 != 0 || j.Run.Consistency != "bsp" ||
		j.Run.Wire != "f32"
}

// networkKeys are the keys that specify a network, so that the linear baseline may not replace it.
var networkKeys = []string{"model.layers", "model.hidden", "model.dim", "model.fm", "model.activation", "model.initial", "model.init_scale", "model.init",
	"model.dropout", "model.l2", "model.weight_decay", "model.penalize_bias", "model.min_count", "model.ttl"}

// continueLayers takes the hidden layers of an earlier model, unless the job has its own.
func (o *NetworkOptions) continueLayers(earlier *Model) {
	if n := len(earlier.Layers); o.Layers == nil && o.Hidden == nil && n > 2 {
		o.Hidden = slices.Clone(earlier.Layers[1 : n-1])
	}
}

func (o *NetworkOptions) check(c *checker, j *Job) {
	if c.isBad("optimizer.kind") {
		return
	}
	m, n := &j.Model, len(o.Layers)
	_, embeds := m.About().Key("dim")
	const maxUnits = 1_000_000 // except in the input layer
	for i, units := range o.Layers {
		if units > maxUnits && (i > 0 || embeds) {
			c.fault(itemOf("model.layers", i), "must be at most %d, not %d", maxUnits, units)
		}
	}
	if n > 0 && len(o.Hidden) > 0 {
		c.fault("model.hidden", "cannot be used together with model.layers, which has the hidden layers too; keep one of them")
	}
	switch {
	// With embedding and output, 8 hidden layers make 10. Tensors are sorted by name, so their numbers must have one
	// digit.
	case embeds && n > 8:
		c.fault("model.layers", "must have at most 8 items for model.kind %s, the hidden layers, not %d", m.Kind, n)
	case embeds || n == 0:
	case n == 1:
		c.fault("model.layers", "must have at least 2 items for model.kind %s, the columns and the outputs, not 1", m.Kind)
	case m.RowLoss().Labels != objective.Classes && o.Layers[n-1] != 1 && !c.isBad(itemOf("model.layers", n-1)):
		c.fault("model.layers", "must end with 1 for model.loss %s, which has one output, not with %d", m.Loss, o.Layers[n-1])
	}
}
