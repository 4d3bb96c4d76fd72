package kind

import (
	"fmt"
	"strings"

	"parley/internal/linalg/buffer"
)

// ModelSizes are the dimensions that determine the shapes of a model's tensors.
type ModelSizes struct {
	Columns    int64 // the number of feature columns
	Classes    int   // the number of distinct labels
	Factors    int   // the length of a column's factor vector or embedding: model.rank or model.dim
	Outputs    int   // classes of fm or gbdt with the softmax loss, else 0
	Components int   // see Kind.Component
	Centered   bool  // the components are those of centered rows
	Effects    int   // the number of parameters of an additive model's curves and pairs, for each output
	Words      int   // the length of the encoded model in 32-bit words, if the kind has VariableSize
	Layers     []int // units from the inputs, which are the columns, to the outputs

	Named []Tensor // all tensors of a kind with RunsCode
}

// Tensor is a tensor of the parameter file, with the keys of its values.
type Tensor struct {
	// Name is what the file calls it. Keys without a name are in no file, and 0 in a finished model.
	Name string
	// Shape is as in the file, whose elements are in row-major order.
	Shape []int64
	// Width is the number of its keys in each column. It is 0 in the tail, where keys are in element order.
	Width int
	// Across reports that the shape is [Width, columns], not [columns, Width].
	Across bool
	// First is the offset of the tensor's first key: within each column if Width > 0, and otherwise within the tail.
	First int
	// Untrained says that the optimizer does not change the tensor, so it is not regularized either.
	Untrained bool
}

// Elements returns the number of values.
func (t *Tensor) Elements() int {
	n := 1
	for _, d := range t.Shape {
		n *= int(d)
	}
	return n
}

// columnWeights returns a tensor with one value for each column.
func columnWeights(name string, columns int64) Tensor {
	return Tensor{Name: name, Shape: []int64{columns}, Width: 1}
}

// columnRows is a tensor with a row of n values for each column.
func columnRows(name string, columns int64, n int) Tensor {
	return Tensor{Name: name, Shape: []int64{columns, int64(n)}, Width: n}
}

// across returns a tensor of the shape [n, columns].
func across(name string, n int, columns int64) Tensor {
	return Tensor{Name: name, Shape: []int64{int64(n), columns}, Width: n, Across: true}
}

// behind returns a tensor in the tail, after the last column. A matrix there counts as weights, which are regularized,
// and a vector as biases.
func behind(name string, shape ...int) Tensor {
	return Tensor{Name: name, Shape: buffer.Map(shape, func(n int) int64 { return int64(n) })}
}

func linearTensors(s ModelSizes) []Tensor {
	return s.withEffects(columnWeights("weights", s.Columns), 1)
}

func classTensors(s ModelSizes) []Tensor {
	return s.withEffects(across("weights", s.Classes, s.Columns), s.Classes)
}

// withEffects returns the tensors of a linear kind: weights, the effects of an additive model if it has any, and
// biases. Effects are laid out like the weights of further columns, with one key per output.
func (s ModelSizes) withEffects(weights Tensor, outputs int) []Tensor {
	if s.Effects == 0 {
		return []Tensor{weights, behind("bias", outputs)}
	}
	effects := behind("effects", s.Effects, outputs)
	return []Tensor{weights, effects, behind("bias", outputs)}
}

// factorTensors returns the tensors of a factorization machine. The bias is stored as the weight of one more column,
// whose factors are 0. With several outputs, a column has the weights for all outputs, and then the factors for each.
func factorTensors(s ModelSizes) []Tensor {
	if n := s.Outputs; n > 0 {
		factors := Tensor{Name: "factors", Shape: []int64{s.Columns, int64(n), int64(s.Factors)}, Width: n * s.Factors}
		return []Tensor{across("weights", n, s.Columns), factors, behind("bias", n), behind("", n*s.Factors)}
	}
	return []Tensor{columnWeights("weights", s.Columns), columnRows("factors", s.Columns, s.Factors), behind("bias", 1), behind("", s.Factors)}
}

// treeTensors returns the tensors of boosted trees. The keys of the columns hold nothing, and only let a job have
// several ranges.
func treeTensors(s ModelSizes) []Tensor {
	trees := behind("trees", s.Words)
	return []Tensor{columnWeights("", s.Columns), trees, behind("bias", max(1, s.Outputs))}
}

// itemTensors returns the tensors of als, whose columns are the items.
func itemTensors(s ModelSizes) []Tensor {
	factors := columnRows("factors", s.Columns, s.Factors)
	return []Tensor{factors}
}

// topicTensors returns the tensors of lsi. The tail has as many keys as two columns.
func topicTensors(s ModelSizes) []Tensor {
	components := across("components", s.Components, s.Columns)
	values, residuals := behind("singular_values", s.Components), behind("residuals", s.Components)
	if !s.Centered {
		return []Tensor{components, values, residuals}
	}
	mean := columnWeights("mean", s.Columns)
	return []Tensor{components, mean, values, behind("rows", 1), residuals, behind("", 1)}
}

// TrainingState is the number of parameters in which lda keeps its progress on the servers.
const TrainingState = 8

func dirichletTensors(s ModelSizes) []Tensor {
	return []Tensor{across("topics", s.Components, s.Columns), behind("alpha", s.Components),
		behind("topic_totals", s.Components), behind("eta", 1), behind("", TrainingState)}
}

func factorizationTensors(s ModelSizes) []Tensor {
	return []Tensor{across("topics", s.Components, s.Columns), behind("topic_totals", s.Components)}
}

// layerTensors returns the tensors of fully connected layers. The weights of the first layer are kept by column, so
// that a batch needs only the weights of the columns that it has.
func layerTensors(s ModelSizes) []Tensor {
	if len(s.Layers) < 2 { // of a damaged file
		return nil
	}
	return append([]Tensor{across("layer0.weight", s.Layers[1], s.Columns)}, laterLayers(s.Layers)...)
}

// embeddedTensors returns the tensors of wide_deep: a linear weight for each column and output, the embeddings, and
// the layers above them.
func embeddedTensors(s ModelSizes) []Tensor {
	if len(s.Layers) < 2 { // of a damaged file
		return nil
	}
	wide := columnWeights("wide", s.Columns)
	if outputs := s.Layers[len(s.Layers)-1]; outputs > 1 {
		wide = columnRows("wide", s.Columns, outputs)
	}
	return append([]Tensor{wide, columnRows("embeddings", s.Columns, s.Factors)}, laterLayers(s.Layers)...)
}

// laterLayers are the weights of all layers but the first, and then the biases of all.
func laterLayers(l []int) (tensors []Tensor) {
	for i := 1; i+1 < len(l); i++ {
		tensors = append(tensors, behind(fmt.Sprintf("layer%d.weight", i), l[i+1], l[i]))
	}
	for i, n := range l[1:] {
		tensors = append(tensors, behind(fmt.Sprintf("layer%d.bias", i), n))
	}
	return tensors
}

// Read recovers sizes from a tensor of a kind's parameter file. Layers must start with the inputs, and be read in order.
func (s *ModelSizes) Read(k *Kind, name string, shape []int64) {
	switch {
	case k.RunsCode:
		s.Named = append(s.Named, Tensor{Name: name, Shape: shape})
	case len(shape) == 2 && (name == "factors" || name == "embeddings"):
		s.Factors = int(shape[1])
	case len(shape) == 2 && name == "effects":
		s.Effects = int(shape[0])
	case len(shape) == 3 && name == "factors":
		s.Outputs, s.Factors = int(shape[1]), int(shape[2])
	case len(shape) == 2 && k.Component != "" && name == k.tensors(*s)[0].Name:
		s.Components = int(shape[0])
	case len(shape) == 1 && k.VariableSize && name != "bias":
		s.Words = int(shape[0])
	case len(shape) == 1 && k.VariableSize && shape[0] > 1:
		s.Outputs = int(shape[0])
	case name == "mean":
		s.Centered = true
	case len(shape) == 1 && strings.HasPrefix(name, "layer"):
		s.Layers = append(s.Layers, int(shape[0]))
	}
}
