package job

import (
	"slices"

	"parley/internal/kind"
)

// The values of Job.AutoLoss.
const (
	AnyLoss   = "any"     // the labels may be classes or numbers
	ClassLoss = "classes" // other keys of the job say that they are classes
)

// Search says that run.epochs is tuned by trials on a validation split of the training rows, and which
// other hyperparameters are tuned with it. It is not a key of the job file. Package choice runs the
// search.
type Search struct {
	L2       bool `json:"l2,omitempty"`
	Batch    bool `json:"batch,omitempty"`
	Workers  bool `json:"workers,omitempty"`
	Rate     bool `json:"rate,omitempty"`
	Schedule bool `json:"schedule,omitempty"`
	// Baseline says that the linear model is a candidate too: the job says nothing about the network
	// or its training.
	Baseline bool `json:"baseline,omitempty"`
}

// TrialFold names the training rows that a trial is scored on and does not learn from: the rows are
// divided into Folds parts, and these are those of part Fold, from 0.
type TrialFold struct {
	Folds int `json:"folds"`
	Fold  int `json:"fold"`
}

// stoppedEpochs is the default of run.epochs for networks with run.stop, which is to end them.
const stoppedEpochs = 1000

// IsNetwork reports whether the model has layers.
func (m *Model) IsNetwork() bool {
	_, has := m.About().Key("layers")
	return has
}

// defaultNetwork records which settings of a neural network are chosen from the data.
func (d *decoder) defaultNetwork(j *Job) {
	if !j.Model.IsNetwork() {
		return
	}
	d.defaultNetworkLoss(j)
	if d.given("run.epochs") {
		return
	}
	if j.Run.Stop != nil {
		if j.Optimizer.Schedule != "cosine" { // whose rates depend on the last epoch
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
		Baseline: d.methodKey(j) == "" && !slices.ContainsFunc(networkKeys, d.given),
	}
}

// networkKeys are the keys with which a job asks for a certain network.
var networkKeys = []string{"model.layers", "model.hidden", "model.dim", "model.fm", "model.activation", "model.initial", "model.init_scale", "model.init",
	"model.dropout", "model.l2", "model.weight_decay", "model.penalize_bias", "model.min_count", "model.ttl"}

// defaultNetworkLoss leaves the loss to the labels, unless other keys say which it is. Several outputs
// in model.layers are those of softmax.
func (d *decoder) defaultNetworkLoss(j *Job) {
	m := &j.Model
	if n := len(m.Layers); d.given("model.loss") || m.Loss == "poisson" || m.Dim == 0 && n > 0 && m.Layers[n-1] != 1 {
		return
	}
	has := func(loss string) bool {
		return d.given("run.stop.metric") && j.Run.Stop != nil && slices.Contains(kind.Of("mlp").Loss(loss).Metrics, j.Run.Stop.Metric)
	}
	switch {
	case has("mse"):
		m.Loss = "mse"
	case has("softmax") || m.ClassWeight != "":
		j.AutoLoss = ClassLoss
	case has("logistic"):
		m.Loss = "logistic"
	default:
		j.AutoLoss = AnyLoss
	}
}

// SetNetworkLoss settles the loss of a network that has left it open, and with it the default metric
// of run.stop.
func (j *Job) SetNetworkLoss(loss string) {
	j.Model.Loss = loss
	if j.Run.Stop != nil && j.AutoLoss == AnyLoss {
		stop := *j.Run.Stop
		stop.Metric = j.Model.RowLoss().Metrics[0]
		j.Run.Stop = &stop
	}
	j.AutoLoss = ""
}

// ContinueNetwork takes the loss and the hidden layers that a job leaves open from the model that it
// continues: the new data may lack classes, or have so many columns that other layers would be chosen.
func (j *Job) ContinueNetwork(earlier *Model) {
	if j.AutoLoss == AnyLoss || j.AutoLoss == ClassLoss && earlier.RowLoss().Labels != kind.Numbers && earlier.Loss != "poisson" {
		j.SetNetworkLoss(earlier.Loss)
	}
	if m, n := &j.Model, len(earlier.Layers); m.Layers == nil && m.Hidden == nil && n > 2 {
		m.Hidden = slices.Clone(earlier.Layers[1 : n-1])
	}
}
