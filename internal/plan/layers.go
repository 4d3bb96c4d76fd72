package plan

import (
	"parley/internal/batch"
	"parley/internal/job"
)

// Layers are the numbers of units of a multilayer perceptron, from its inputs to its
// outputs. Layer i, counted from 0, has Layers[i] inputs and Layers[i+1] outputs.
//
// Of its parameters the keys are: for each column, the weights of the first layer to
// each of its outputs, so that a batch needs those of its own columns alone; then,
// behind them, the weights of the other layers, [out, in] each; then the biases of
// all layers. Places in this tail are counted from its first key.
type Layers []int

// LayersFor returns the layers of a job's model, nil of one without. Those of wide_deep
// have what embeds the columns in front, with an embedding's length of outputs for each
// field, and one for a number.
func LayersFor(j *job.Job, train *Manifest) Layers {
	if j.Model.Dim == 0 && train.Earlier != nil && len(j.Model.Layers) > 0 { // the job cannot count the columns that are kept
		return append(Layers{int(train.Columns)}, j.Model.Layers[1:]...)
	}
	if j.Model.Dim == 0 {
		return j.Model.Layers
	}
	l := Layers{int(train.Columns), 0}
	for _, f := range batch.FieldsOrOne(train.Fields) {
		if f.Number {
			l[1]++
		} else {
			l[1] += j.Model.Dim
		}
	}
	return append(append(l, j.Model.Layers...), Outputs(&j.Model, train))
}

// Outputs returns the units of a network's last layer: one for each class with the softmax loss, else one.
func Outputs(m *job.Model, train *Manifest) int {
	if m.Loss == "softmax" {
		return max(1, len(train.Labels))
	}
	return 1
}

// wholeKeys is the size of a first layer of mlp up to which rounds are of all its
// weights. Those of a larger one are taken by the batch's columns, and those of others
// rest.
const wholeKeys = 1 << 20

// whole reports whether the rounds of a model with the layers, which may be nil, are of
// all its parameters.
func (l Layers) whole(m *job.Model) bool {
	return l != nil && m.Dim == 0 && l[0]*l[1] <= wholeKeys
}

// ClipsSums reports whether the server bounds the norm of a round's gradient, for which
// it has all parameters in one range. Else each worker bounds that of its own.
func (l Layers) ClipsSums(j *job.Job) bool {
	return l.whole(&j.Model) && j.Optimizer.ClipNorm > 0 && j.Run.Consistency == "bsp"
}

// Count returns the number of layers.
func (l Layers) Count() int { return len(l) - 1 }

// Width returns the number of keys of a column: of mlp, or of wide_deep with embeddings
// of a length above 0, which have a weight for each output in front.
func (l Layers) Width(dim int) int {
	if dim > 0 {
		return l[l.Count()] + dim
	}
	return l[1]
}

// Weights returns where in the tail the weights of layer i are, which is not the
// first one.
func (l Layers) Weights(i int) (from, to int) {
	for k := 1; k < i; k++ {
		from += l[k] * l[k+1]
	}
	return from, from + l[i]*l[i+1]
}

// Biases returns where in the tail the biases of layer i are.
func (l Layers) Biases(i int) (from, to int) {
	from = l.TailWeights()
	for k := range i {
		from += l[k+1]
	}
	return from, from + l[i+1]
}

// TailWeights returns the length of the tail's part in front of the biases.
func (l Layers) TailWeights() (n int) {
	for k := 1; k < l.Count(); k++ {
		n += l[k] * l[k+1]
	}
	return n
}

// Tail returns the length of the tail.
func (l Layers) Tail() int {
	_, n := l.Biases(l.Count() - 1)
	return n
}
