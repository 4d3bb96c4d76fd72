package usermodel

import "slices"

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
