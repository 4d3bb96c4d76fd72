package plan

import (
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// Layers are the sizes of a network's layers: layer i has Layers[i] inputs and Layers[i+1] outputs.
//
// The first layer's weights are stored by column, so that a batch needs only those of its columns. The tail has
// the other layers' weights, each [out, in], and then all biases. Positions in the tail count from its first key.
type Layers []int

// LayersFor returns the layers of a network, or nil. The first layer of wide_deep is the embedding, with model.dim
// outputs for each categorical field and one for each numeric field.
func LayersFor(j *job.Job, train *Manifest) Layers {
	// A warm start adds the earlier model's columns to those of the data, so the job's input size is replaced.
	if j.Model.Dim == 0 && train.Earlier != nil && len(j.Model.Layers) > 0 {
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
	if m.RowLoss().Labels == objective.Classes {
		return max(1, len(train.Labels))
	}
	return 1
}

// wholeKeys is the size up to which every round updates an mlp's whole first layer. Larger layers update only the
// batch's columns.
const wholeKeys = 1 << 20

// whole reports whether every round updates all parameters. l may be nil.
func (l Layers) whole(m *job.Model) bool {
	return l != nil && m.Dim == 0 && l[0]*l[1] <= wholeKeys
}

// ClipsSums reports whether the server clips the summed gradient, which needs a single range. Otherwise workers clip theirs.
func (l Layers) ClipsSums(j *job.Job) bool {
	return l.whole(&j.Model) && j.Optimizer.ClipNorm > 0 && j.Run.Consistency == "bsp"
}

// LacksLinearPart reports whether columns reach the outputs only through hidden layers. Such a network has no weight for
// the column of data.offset, which is added to its output instead. dim is as in Width.
func (l Layers) LacksLinearPart(dim int) bool { return dim == 0 && l.Count() > 1 }

// Count returns the number of layers.
func (l Layers) Count() int { return len(l) - 1 }

// Width returns the keys of a column. With dim > 0 these are a wide weight for each output, and then the embedding.
func (l Layers) Width(dim int) int {
	if dim > 0 {
		return l[l.Count()] + dim
	}
	return l[1]
}

// Weights returns the position in the tail of the weights of layer i > 0.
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
