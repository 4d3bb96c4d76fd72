package artifact

import (
	"errors"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/job/kind"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// TensorsOf returns the tensors in the parameter file of a model with the given layout.
func TensorsOf(l *kind.Layout) []Tensor {
	return buffer.Map(l.Stored(), func(t kind.Tensor) Tensor { return Tensor{t.Name, Float32, t.Shape} })
}

// Sizes returns the dimensions of the model, from the shapes of its tensors.
func (m *Model) Sizes() kind.ModelSizes {
	s := kind.ModelSizes{Columns: m.Columns, Classes: len(m.Labels), Layers: []int{int(m.Columns)}}
	for _, t := range m.Tensors {
		s.Read(kind.Of(m.Kind), t.Name, t.Shape)
	}
	if len(s.Layers) < 2 {
		s.Layers = nil
	}
	return s
}

// Layout returns the mapping from the model's tensors to the parameter keys that servers and trainers use.
func (m *Model) Layout() *kind.Layout { return kind.Of(m.Kind).Layout(m.Sizes()) }

// TellsClasses reports whether the model is a multiclass classifier, with an output for each class.
func (m *Model) TellsClasses() bool {
	l := m.Sizes().Layers
	return kind.Of(m.Kind).Loss("").Labels == objective.Classes || m.Sizes().Outputs > 0 || l != nil && l[len(l)-1] > 1
}

// Fields returns the feature fields of a model with embeddings.
func (m *Model) Fields() ([]batch.Field, error) {
	t, err := m.Transform()
	if err != nil {
		return nil, err
	}
	if t == nil {
		return batch.FieldsOrOne(nil), nil
	}
	return batch.FieldsOrOne(t.Fields()), nil
}

// Transform returns the feature transform that turns raw rows into the model's columns, or nil if rows need none.
func (m *Model) Transform() (*feature.Transform, error) {
	text, err := m.Read(TransformFile)
	if text == nil || err != nil {
		return nil, err
	}
	t, err := feature.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", m.Dir(), TransformFile, err)
	}
	t.BuildIndexes()
	return t, nil
}

// checkKind returns an error if the labels or tensors do not suit the model's kind. It accepts kinds that this version
// does not know.
func (m *Model) checkKind() error {
	k := kind.Of(m.Kind)
	if k.Name == "" {
		return nil
	}
	if err := m.checkLabels(k.Loss("")); err != nil {
		return err
	}
	if n := len(m.Clip); n != 0 && (n != 2 || !(m.Clip[0] <= m.Clip[1])) {
		return fmt.Errorf("clip: %v is not a minimum and a maximum prediction", m.Clip)
	}
	if want := TensorsOf(m.Layout()); !slices.EqualFunc(m.Tensors, want, Tensor.equal) {
		return fmt.Errorf("tensors: a %s model of %d columns has %v, not %v", m.Kind, m.Columns, want, m.Tensors)
	}
	return nil
}

// checkLabels reports labels from which no prediction could be made.
func (m *Model) checkLabels(l objective.Loss) error {
	classes, names := len(m.Labels), len(m.LabelNames)
	switch layers := m.Sizes().Layers; {
	case l.Margins && (classes != 2 || names != 0 && names != 2):
		return fmt.Errorf("labels: a %s model has 2 of them, not %d, and names of both or none", m.Kind, classes)
	case l.Labels == objective.Classes && (classes < 2 || names > 0 && names != classes):
		return fmt.Errorf("labels: a %s model has %d, and %d names of them", m.Kind, classes, names)
	case m.Sizes().Outputs > 0 && (classes != m.Sizes().Outputs || names > 0 && names != classes):
		return fmt.Errorf("labels: there are %d, and %d names of them, for %d outputs", classes, names, m.Sizes().Outputs)
	case layers != nil && classes > 0:
		if outputs := layers[len(layers)-1]; classes != outputs && (classes != 2 || outputs != 1) {
			return fmt.Errorf("labels: there are %d for %d outputs", classes, outputs)
		}
	}
	return nil
}

// Keys returns all parameters in the order of their keys, as trainers have them.
func (m *Model) Keys() ([]float32, error) {
	file, err := m.Params()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	l := m.Layout()
	keys := make([]float32, l.Keys())
	columns, tail := keys[:len(keys)-l.Tail], keys[len(keys)-l.Tail:]
	for _, t := range l.Stored() {
		if t.Width == 0 {
			err = errors.Join(err, file.ReadFloat32(tail[t.First:t.First+t.Elements()], t.Name, 0))
		} else {
			err = errors.Join(err, readColumns(file, columns, l.Width, &t))
		}
	}
	return keys, err
}

// readColumns reads tensor t from the file into its place in columns, which holds width parameters for each column.
func readColumns(file *TensorFile, columns []float32, width int, t *kind.Tensor) error {
	if t.Width == width && !t.Across {
		return file.ReadFloat32(columns, t.Name, 0)
	}
	// The tensor is read in pieces, so that no second copy of it is in memory.
	all := len(columns) / width
	const pieceValues = 200_000 // large enough for efficient reads even if a piece takes hundreds of them
	size := max(1, min(all, pieceValues/t.Width))
	runs, keys := 1, t.Width // the file goes through all columns runs times, with keys parameters of each column every time
	if t.Across {
		runs, keys = t.Width, 1
	}
	piece := make([]float32, size*t.Width)
	for at := 0; at < all; at += size {
		n := min(size, all-at) * keys
		for run := range runs {
			if err := file.ReadFloat32(piece[run*n:][:n], t.Name, int64((run*all+at)*keys)); err != nil {
				return err
			}
		}
		if !t.Across {
			scatter(columns[at*width:], width, t.First, piece[:n], keys)
			continue
		}
		for i := range n {
			column := columns[(at+i)*width+t.First:][:runs]
			for run := range column {
				column[run] = piece[run*n+i]
			}
		}
	}
	return nil
}

// scatter copies n values into each column of width parameters, starting at the column's parameter first.
func scatter(columns []float32, width, first int, values []float32, n int) {
	for at := first; len(values) > 0; at += width {
		copy(columns[at:at+n], values)
		values = values[n:]
	}
}

// Gather appends n consecutive parameters of each column to dst, starting at the column's parameter first. Each column
// has width parameters.
func Gather(dst, columns []float32, width, first, n int) []float32 {
	for ; len(columns) > 0; columns = columns[width:] {
		dst = append(dst, columns[first:first+n]...)
	}
	return dst
}
