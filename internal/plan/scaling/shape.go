package scaling

import (
	"fmt"

	"parley/internal/job/kind"
	"parley/internal/rows/batch"
)

// Shape says what a model's parameters do, as far as a change of units affects them. A column has
// Width keys. The first Direct of them are multiplied by its value and added to the outputs. The
// others are factors of pairs, or feed the first hidden layer, or both. Positions are in the tail.
type Shape struct {
	Width, Tail     int
	Outputs, Direct int
	OutputBias      int // position
	Pairs           bool
	OwnFactors      bool // each output has factors of its own, those of one after those of the other
	// Units is the size of the first hidden layer, 0 without one. HiddenBias is the position of its
	// biases. Second and Last are the weights of the layer above it and of the output layer.
	// The effects of an additive model are Last too.
	Units, HiddenBias int
	Second, Last      ColumnSpan
	// Layers is the number of layers of a network, including the embeddings and the output layer.
	Layers int `json:",omitempty"`
	// Fields divide the units of an embedding layer; nil if all columns feed all units.
	Fields []batch.Field
}

// ShapeOf returns the shape of a model. fields are those of its columns, and pairs says that its
// embeddings are factors too.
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
