package kind

import (
	"cmp"
	"slices"

	"parley/internal/param"
)

// Layout maps the tensors of a parameter file to the keys of the servers. Each column has Width consecutive keys.
// The Tail, such as the biases, follows the last column.
type Layout struct {
	Columns int64
	Width   int
	Tail    int
	// Weights is how many keys of the tail are weights. They come first; the rest are biases.
	Weights int
	// Tensors are in the order of their keys.
	Tensors []Tensor
}

// Layout returns where a model of the kind has its parameters.
func (k *Kind) Layout(s ModelSizes) *Layout {
	of := k.tensors
	if of == nil {
		of = linearTensors
	}
	if k.RunsCode { // see namedTensors
		s.Columns = 0
	}
	l := &Layout{Columns: s.Columns, Tensors: of(s)}
	for i := range l.Tensors {
		if t := &l.Tensors[i]; t.Width > 0 {
			t.First = l.Width
			l.Width += t.Width
		} else {
			t.First = l.Tail
			l.Tail += t.Elements()
			if len(t.Shape) > 1 && !t.Untrained {
				l.Weights = l.Tail
			}
		}
	}
	return l
}

// Keys returns the number of parameters.
func (l *Layout) Keys() uint64 { return uint64(l.Columns)*uint64(l.Width) + uint64(l.Tail) }

// Stored returns the tensors of the parameter file, in its order: by name.
func (l *Layout) Stored() []Tensor {
	stored := slices.DeleteFunc(slices.Clone(l.Tensors), func(t Tensor) bool { return t.Name == "" })
	slices.SortFunc(stored, func(a, b Tensor) int { return cmp.Compare(a.Name, b.Name) })
	return stored
}

// TailKey returns the first key behind those of the columns.
func (l *Layout) TailKey() param.Key { return param.Key(l.Columns) * param.Key(l.Width) }

// Tensor returns the tensor of a name, or nil.
func (l *Layout) Tensor(name string) *Tensor {
	if i := slices.IndexFunc(l.Tensors, func(t Tensor) bool { return t.Name == name }); i >= 0 {
		return &l.Tensors[i]
	}
	return nil
}
