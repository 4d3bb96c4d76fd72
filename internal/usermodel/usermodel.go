// Package usermodel describes a model that its user has written, which the kind custom trains (docs/guides/own-models.md).
// The user's program runs in a model process, and Parley knows only the Module: which columns the program reads, and
// which parameters and outputs it has.
//
// A Module is completed in three steps. The model process gives the arguments, tables and tensors before any data is
// read. Fitting the features gives the Encoding of the rows. A probe batch then gives the outputs.
//
// The packages below this one have the user's files (code), the messages to a model process (message), and the
// processes themselves (modelprocess). All values here are plain data, and are not changed once they are shared.
package usermodel

import (
	"fmt"
	"math"
	"slices"
)

// Module is what Parley knows of a user's model.
type Module struct {
	// Arguments are the columns that the model reads, in the order in which its functions name them.
	Arguments []Argument `json:"arguments"`
	// Tables are the embeddings that model.tables names, sorted by name.
	Tables []Table `json:"tables,omitempty"`
	// Tensors are all other parameters and buffers, in the order in which messages have them.
	Tensors []Tensor `json:"tensors,omitempty"`
	// Encoding is nil until the features are fitted.
	Encoding *Encoding `json:"encoding,omitempty"`
	// Outputs are what the model predicts for each row. They are nil until the probe batch has run.
	Outputs []Output `json:"outputs,omitempty"`
	// Retrieval is nil without model.retrieval, and until the probe batch has run.
	Retrieval *Retrieval `json:"retrieval,omitempty"`
}

// Argument is a column that a function of the model names.
type Argument struct {
	Name string `json:"name"`
	// LossOnly says that only the loss reads the column, as it does a label. Prediction does not need it.
	LossOnly bool `json:"loss_only,omitempty"`
	// Optional says that the argument has a default value, which applies if the training data has no such column.
	Optional bool `json:"optional,omitempty"`
}

// Table is an embedding table that Parley sizes and stores. A model process sees only the rows of one batch.
type Table struct {
	Name  string `json:"name"`  // of the embedding within the model, as in model.tables
	Width int    `json:"width"` // the number of values in a row
	// Column is set if model.tables names the table by its ModuleDict. It is the table's key there, and its column.
	Column string `json:"column,omitempty"`
	// Mean and Spread are the mean and the standard deviation with which the rows are drawn.
	Mean   float64 `json:"mean,omitempty"`
	Spread float64 `json:"spread"`
	// Scaling says how the spread falls with the number of rows, which the model does not know. See SpreadAt.
	Scaling Scaling `json:"scaling,omitempty"`
	// Normal says that the distribution is normal, and not uniform.
	Normal bool `json:"normal,omitempty"`
	// Bounds truncate a normal distribution, in units of its spread from its mean. They may be nil.
	Bounds *[2]float64 `json:"bounds,omitempty"`
	// Padded says that PaddingRow is 0 and is never trained, as with padding_idx=0 in PyTorch.
	Padded bool `json:"padded,omitempty"`
}

// Scaling names the divisor of a table's Spread. The empty one is 1.
type Scaling string

// The divisors of initializers.
const (
	BySqrtRows         Scaling = "sqrt_rows"           // TorchRec's, and Kaiming's by fan-out
	BySqrtRowsAndWidth Scaling = "sqrt_rows_and_width" // Xavier's, which has the root of their sum
	ByRows             Scaling = "rows"
)

// SpreadAt returns the standard deviation with which the table is drawn if it has so many rows.
func (t *Table) SpreadAt(rows int64) float64 {
	n := float64(max(1, rows))
	switch t.Scaling {
	case BySqrtRows:
		return t.Spread / math.Sqrt(n)
	case BySqrtRowsAndWidth:
		return t.Spread / math.Sqrt(n+float64(t.Width))
	case ByRows:
		return t.Spread / n
	}
	return t.Spread
}

// TensorName returns the name of the table in a saved model, which is that of PyTorch's state_dict.
func (t *Table) TensorName() string { return t.Name + ".weight" }

// The rows of a table. The ids of its dictionary follow from FirstIDRow on, in bytewise order.
const (
	PaddingRow = iota // pads lists, and stands for a missing id
	UnseenRow         // is shared by the ids that are not in the dictionary
	FirstIDRow
)

// Tensor is a dense parameter or buffer. Its values are float32.
type Tensor struct {
	Name  string  `json:"name"`
	Shape []int64 `json:"shape"` // empty for a scalar
	Role  Role    `json:"role"`
}

// Role says how training changes a Tensor.
type Role string

// The roles of tensors.
const (
	Parameter Role = "parameter" // the optimizer follows its gradient
	Buffer    Role = "buffer"    // the model changes it itself, and the changes are averaged over the workers
	Frozen    Role = "frozen"    // it never changes
)

// Output is a named prediction of the model.
type Output struct {
	Name  string  `json:"name"`
	Shape []int64 `json:"shape"` // for one row; empty for a single number
}

// Elements returns the number of values in an array of the given shape.
func Elements(shape []int64) int {
	n := 1
	for _, length := range shape {
		n *= int(length)
	}
	return n
}

// Shapes returns the shapes of the tables and tensors by their names in a saved model. Those of tables lack the number
// of rows, which depends on the data.
func (m *Module) Shapes() map[string]string {
	shapes := map[string]string{}
	for i := range m.Tables {
		shapes[m.Tables[i].TensorName()] = fmt.Sprintf("[ids %d]", m.Tables[i].Width)
	}
	for _, t := range m.Tensors {
		shapes[t.Name] = fmt.Sprint(t.Shape)
	}
	return shapes
}

// DictionaryOf returns the position in Encoding.Dictionaries of the dictionary of a table, or -1 if there is none.
func (m *Module) DictionaryOf(table string) int {
	if m.Encoding == nil {
		return -1
	}
	return slices.IndexFunc(m.Encoding.Dictionaries, func(d Dictionary) bool { return slices.Contains(d.Tables, table) })
}

// TableRows returns the number of rows of a table, or 0 while the features are not fitted.
func (m *Module) TableRows(table string) int64 {
	if i := m.DictionaryOf(table); i >= 0 {
		return FirstIDRow + m.Encoding.Dictionaries[i].IDs
	}
	return 0
}

// Method is a method of a PyTorch module whose arguments name columns, as those of forward do.
type Method struct {
	Name string `json:"name"`
	// Arguments are the columns that it reads. None is LossOnly.
	Arguments []Argument `json:"arguments"`
	// Outputs are what it returns for each row. They are nil until it has computed a batch.
	Outputs []Output `json:"outputs,omitempty"`
}

// Forward returns the method that predicts. It has no name, since a model that is not a PyTorch module has no others.
func (m *Module) Forward() *Method {
	isLossOnly := func(a Argument) bool { return a.LossOnly }
	return &Method{Arguments: slices.DeleteFunc(slices.Clone(m.Arguments), isLossOnly), Outputs: m.Outputs}
}

// Reads reports whether the method has an argument for a column.
func (m *Method) Reads(column string) bool {
	return slices.ContainsFunc(m.Arguments, func(a Argument) bool { return a.Name == column })
}

// View returns an input as the method sees it: LossOnly unless the method reads it.
func (m *Method) View(in Input) Input {
	in.LossOnly = !m.Reads(in.Name)
	in.Optional = in.Optional && slices.Contains(m.Arguments, Argument{Name: in.Name, Optional: true})
	return in
}

// Retrieval has the two methods of model.retrieval. Each has one output, which is a vector of the same length.
type Retrieval struct {
	Query Method `json:"query"`
	Item  Method `json:"item"`
}

// Dim returns the length of the vectors.
func (r *Retrieval) Dim() int { return Elements(r.Item.Outputs[0].Shape) }
