package artifact

import (
	"fmt"
	"runtime"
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
	return batch.FieldsOrOne(t.Layout().Fields()), nil
}

// Transform returns the feature transform that turns raw rows into the model's columns, or nil if rows need none.
func (m *Model) Transform() (*feature.Transform, error) {
	t, err := m.UnindexedTransform()
	if t != nil {
		t.BuildIndexes()
	}
	return t, err
}

// UnindexedTransform is a faster Transform for callers that describe the features, and transform no rows.
func (m *Model) UnindexedTransform() (*feature.Transform, error) {
	text, memory, err := m.ReadLarge(TransformFile)
	defer runtime.KeepAlive(memory)
	if text == nil || err != nil {
		return nil, err
	}
	t, err := feature.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", m.Dir(), TransformFile, err)
	}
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
	const pieceValues = 200_000 // large enough for efficient reads even if a piece takes hundreds of them
	r, err := m.openKeys(pieceValues)
	if err != nil {
		return nil, err
	}
	defer r.file.Close()
	l := r.layout
	keys := make([]float32, l.Keys())
	for first := 0; first < int(l.Columns); first += r.step {
		end := min(first+r.step, int(l.Columns))
		if err := r.readColumns(keys[first*l.Width:end*l.Width], first); err != nil {
			return nil, err
		}
	}
	return keys, r.file.ReadTail(keys[l.TailKey():], l)
}

// keyReader reads parameters in the order of their keys. It reads in pieces, so that no second copy is in memory.
type keyReader struct {
	file   *TensorFile
	layout *kind.Layout
	step   int       // the columns of a piece
	piece  []float32 // in the order of the file
}

// openKeys returns a reader for pieces of about so many values. The caller closes its file.
func (m *Model) openKeys(values int) (*keyReader, error) {
	file, err := m.Params()
	l := m.Layout()
	return &keyReader{file: file, layout: l, step: max(1, min(int(l.Columns), values/max(1, l.Width)))}, err
}

// ReadTail reads the parameters behind the last column.
func (f *TensorFile) ReadTail(tail []float32, l *kind.Layout) (err error) {
	for _, t := range l.Stored() {
		if t.Width == 0 && err == nil {
			err = f.ReadFloat32(tail[t.First:][:t.Elements()], t.Name, 0)
		}
	}
	return err
}

// readColumns fills columns with the parameters of whole columns, from first on.
func (r *keyReader) readColumns(columns []float32, first int) (err error) {
	for _, t := range r.layout.Stored() {
		if t.Width > 0 && err == nil {
			err = r.readTensor(columns, int64(first), &t)
		}
	}
	return err
}

// readTensor is readColumns for the parameters of one tensor.
func (r *keyReader) readTensor(columns []float32, first int64, t *kind.Tensor) error {
	width := r.layout.Width
	if t.Width == width && !t.Across {
		return r.file.ReadFloat32(columns, t.Name, first*int64(width))
	}
	n := len(columns) / width
	r.piece = slices.Grow(r.piece[:0], n*t.Width)[:n*t.Width]
	if !t.Across {
		err := r.file.ReadFloat32(r.piece, t.Name, first*int64(t.Width))
		scatter(columns, width, t.First, r.piece, t.Width)
		return err
	}
	for row := range t.Width {
		if err := r.file.ReadFloat32(r.piece[row*n:][:n], t.Name, int64(row)*r.layout.Columns+first); err != nil {
			return err
		}
	}
	transpose(columns[t.First:], width, r.piece, n)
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
