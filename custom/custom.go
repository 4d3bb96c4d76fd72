// Package custom lets Parley train a model that is written in Go (docs/guides/own-models.md).
//
// The model is a program whose main function calls [Serve] with a [Model]. A job names the program:
//
//	model:
//	  kind: custom
//	  command: [./my-model]
//	  tables: {item: [item]}
//
// The program computes the loss, the gradients and the outputs of one batch at a time. Parley does the rest: it reads the
// data, numbers the ids, stores the parameters and applies the optimizer. It runs one copy of the program for each core,
// and may replace a copy at any time. So a model must keep nothing from one batch to the next, and must take its random
// numbers from [Setup.Rand] and [Batch.Rand].
//
// The package [parley/custom/graph] derives the gradients from a gorgonia graph. This package needs only the standard
// library. It speaks the protocol of docs/formats/model-process.md.
package custom

import (
	"math/rand/v2"

	"parley/internal/usermodel"
)

// Model is what a program implements. Its methods are called one at a time. An error or a panic fails the job.
type Model interface {
	// Describe says what the model reads and learns. It is called once, before the other methods.
	Describe(s *Setup) (Description, error)
	// Loss returns the mean loss of a batch's rows. If b.Training is set, it also adds the gradient of that mean to the
	// Gradient of each table and parameter, and may change the Values of buffers.
	Loss(b *Batch) (float64, error)
	// Outputs returns the predictions for a batch, which has no labels.
	Outputs(b *Batch) ([]Output, error)
}

// Setup is what a model knows of its job before any data is read.
type Setup struct {
	// Rand gives the initial values. It is seeded with run.seed.
	Rand *rand.Rand
	// Tables are the keys of model.tables, sorted. The description must have exactly these.
	Tables []string
	// Columns are those that the job names in model.tables, model.lengths and data.features.
	Columns []string
}

// Normal returns a parameter whose initial values are drawn from a normal distribution with the mean 0.
func (s *Setup) Normal(name string, spread float64, shape ...int) Tensor {
	values := make([]float32, elements(shape))
	for i := range values {
		values[i] = float32(spread * s.Rand.NormFloat64())
	}
	return Tensor{Name: name, Shape: shape, Values: values}
}

// Description says which columns a model reads, and which parameters it has.
type Description struct {
	// Inputs are the columns that predictions need.
	Inputs []string
	// Labels are the columns that only the loss reads, such as labels and the weights of rows.
	Labels []string
	// Optional are those of the inputs and labels that the data may lack. [Batch.Has] tells whether it does.
	Optional []string

	Tables  []Table
	Tensors []Tensor

	// Runtime names what the bits of the results depend on, for the warning that two nodes compute different ones. By
	// default it is the version of Go and the processor's architecture.
	Runtime string
}

// Table is an embedding table, which has a row for each id of the columns that model.tables gives it. Parley sizes and
// stores it, so it may be larger than any node.
type Table struct {
	Name  string
	Width int // the number of values in a row
	// Mean and Spread are the mean and the standard deviation with which the initial rows are drawn.
	Mean, Spread float64
	// Padded keeps row 0, which pads lists and stands for a missing id, at zero.
	Padded bool
}

// Tensor is a dense array of the model.
type Tensor struct {
	// Name may have ASCII letters, digits and . _ -. The saved model has the tensor under it.
	Name  string
	Shape []int // empty for a scalar
	Role  Role  // Parameter by default
	// Values are the initial ones, in row-major order. They are zeros if it is nil.
	Values []float32
}

// Role says how training changes a Tensor.
type Role string

// The roles of tensors.
const (
	Parameter = Role(usermodel.Parameter) // the optimizer follows its gradient
	Buffer    = Role(usermodel.Buffer)    // the model changes its values in training, and Parley averages the changes
	Frozen    = Role(usermodel.Frozen)    // it never changes
)

// Output is a named prediction for all rows of a batch.
type Output struct {
	Name string
	// Shape is that of one row's prediction. It is empty for a single number.
	Shape []int
	// Values has those of the first row, then those of the second, and so on.
	Values []float32
}

func elements(shape []int) int {
	n := 1
	for _, length := range shape {
		n *= length
	}
	return n
}
