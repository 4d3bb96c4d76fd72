package scaling

import (
	"fmt"

	"parley/internal/job/kind"
	"parley/internal/rows/batch"
)

// Shape describes the roles of a model's parameters, as far as a change of units affects them. Each column has Width
// parameters. The first Direct of them are multiplied by the column's value and added to the outputs. The others are
// factors of pairwise products, or weights of the first hidden layer, or both. Positions count from the start of the
// tail, the parameters that follow the last column.
type Shape struct {
	Width, Tail     int
	Outputs, Direct int
	OutputBias      int // the position of the output biases
	Pairs           bool
	OwnFactors      bool // each output has its own factors, which are stored output by output
	// Units is the size of the first hidden layer, or 0 without one, and HiddenBias is the position of its biases.
	// Second and Last locate the weights of the next layer and of the output layer. In an additive model, Last locates
	// the effects of the curves and pairs.
	Units, HiddenBias int
	Second, Last      ColumnSpan
	// Layers is the number of layers of a network, including the embeddings and the output layer.
	Layers int `json:",omitempty"`
	// Fields says which columns feed which units of an embedding layer. It is nil if all columns feed all units.
	Fields []batch.Field
}

// ShapeOf returns the shape of a model with the given layout and feature fields. pairs says that its embeddings are
// also the factors of pairwise products.
func ShapeOf(l *kind.Layout, fields []batch.Field, pairs bool) Shape {
	s := Shape{Width: l.Width, Tail: l.Tail, Pairs: pairs}
	tensors := map[string]*kind.Tensor{}
	for i := range l.Tensors {
		tensors[l.Tensors[i].Name] = &l.Tensors[i]
	}
	if t := tensors["effects"]; t != nil {
		s.Last = ColumnSpan{uint32(t.First), uint32(t.First + t.Elements())}
	}
	output := tensors["bias"]
	for i := 0; tensors[fmt.Sprintf("layer%d.bias", i)] != nil; i++ {
		output = tensors[fmt.Sprintf("layer%d.bias", i)]
		s.Layers++
		if i == 0 {
			continue
		}
		w := tensors[fmt.Sprintf("layer%d.weight", i)]
		s.Last = (ColumnSpan{uint32(w.First), uint32(w.First + w.Elements())})
		if i == 1 {
			first := tensors["layer0.bias"]
			s.Second, s.Units, s.HiddenBias = s.Last, first.Elements(), first.First
		}
	}
	if output == nil {
		return s
	}
	s.Outputs, s.OutputBias = output.Elements(), output.First
	if tensors["embeddings"] != nil {
		s.Fields = batch.FieldsOrOne(fields)
	}
	if s.Units == 0 || s.Fields != nil {
		s.Direct = s.Outputs
	}
	s.OwnFactors = tensors["factors"] != nil
	s.Pairs = s.Pairs || s.OwnFactors
	return s
}

// eachField calls visit with each field's columns and the first of its hidden units.
func (s *Shape) eachField(visit func(columns ColumnSpan, number bool, unit int)) {
	if s.Fields == nil {
		visit(ColumnSpan{0, ^uint32(0)}, false, 0)
	}
	unit := 0
	for i, f := range s.Fields {
		columns := ColumnSpan{f.First, ^uint32(0)}
		if i+1 < len(s.Fields) {
			columns.End = s.Fields[i+1].First
		}
		visit(columns, f.Number, unit)
		if f.Number {
			unit++
		} else {
			unit += s.Width - s.Direct
		}
	}
}
