package artifact

import (
	"bytes"
	"path/filepath"
	"slices"
	"strconv"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/param"
)

// Linear is the open parameter file of a model that has only weights and biases. It has one output, or one for each
// class. It is not safe for concurrent use.
type Linear struct {
	// Bias has an element for each output. It is for raw rows: the model's centers and label offset are folded in.
	Bias    []float64
	params  *TensorFile
	columns int64
}

// IsLinear reports whether the tensors of m are weights [columns] with bias [1], or
// weights [classes, columns] with bias [classes], all F32.
func (m *Model) IsLinear() bool {
	if len(m.Tensors) != 2 {
		return false
	}
	bias, weights := m.Tensors[0], m.Tensors[1]
	if bias.Name != "bias" || weights.Name != "weights" || bias.DType != Float32 || weights.DType != Float32 || len(bias.Shape) != 1 {
		return false
	}
	outputs := bias.Shape[0]
	return outputs == 1 && slices.Equal(weights.Shape, []int64{m.Columns}) ||
		outputs > 0 && slices.Equal(weights.Shape, []int64{outputs, m.Columns})
}

// IsAdditive reports whether m has the effects of curves and pairs, beside its weights.
func (m *Model) IsAdditive() bool { return m.Sizes().Effects > 0 }

// RefuseAdditive returns a param.Invalid error if the model is additive. The message begins with what, which says what
// the operation needs, and ends with the advice in instead.
func (m *Model) RefuseAdditive(what, instead string) error {
	if !m.IsAdditive() {
		return nil
	}
	return param.Errorf(param.Invalid, "%s, and this is an additive model, with curves: %s", what, instead)
}

// additive verifies and reads an additive model with the transform t, for a warm start. It is nil for other models.
func (m *Model) additive(t *feature.Transform) (*feature.AdditiveModel, error) {
	if !m.IsAdditive() || t == nil || t.TakesSparse() {
		return nil, m.RefuseAdditive("a warm start on sparse rows needs a linear model", "train anew on all rows")
	}
	if _, err := VerifyPresent(m.dir, func(string) {}); err != nil {
		return nil, err
	}
	return m.AdditiveParameters()
}

// AdditiveParameters returns the basis and the tensors of a model that was trained with the penalties of a basis.
func (m *Model) AdditiveParameters() (*feature.AdditiveModel, error) {
	j, err := m.MadeBy()
	if err != nil {
		return nil, err
	}
	params, err := m.Params()
	if err != nil {
		return nil, err
	}
	defer params.Close() // it was only read
	a := &feature.AdditiveModel{Basis: j.Model.Basis, Centers: map[uint32]float64{}}
	for _, c := range m.Centers {
		a.Centers[c.Column] = c.Value
	}
	for name, values := range map[string]*[]float32{"weights": &a.Weights, "effects": &a.Effects, "bias": &a.Bias} {
		if name == "effects" && !a.Basis.HasTerms() {
			continue
		}
		if *values, err = params.Float32(name); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// Linear opens the parameters. The error is param.Invalid where IsLinear does not
// hold, param.Corrupt for a corrupt file. The caller closes what is returned.
func (m *Model) Linear() (*Linear, error) {
	if !m.IsLinear() {
		return nil, param.Errorf(param.Invalid, "%s: a %s model of the tensors %v is not a linear model, with only weights and a bias", m.dir, m.Kind, m.Tensors)
	}
	params, err := m.Params()
	if err != nil {
		return nil, err
	}
	bias, err := params.Float32("bias")
	l := &Linear{Bias: linalg.Doubles(bias), params: params, columns: m.Columns}
	if err == nil {
		err = l.foldCenters(m.Centers)
	}
	if err != nil {
		params.Close()
		return nil, err
	}
	if m.LabelOffset != 0 {
		l.Bias[0] += m.LabelOffset
	}
	return l, nil
}

// Close closes the parameter file.
func (l *Linear) Close() error { return l.params.Close() }

// Each calls visit for each column in ascending order, with the column's weight for each output. The weights are valid
// until visit returns. Each stops at the first error of visit, and reads the file in pieces.
func (l *Linear) Each(visit func(column int64, weights []float32) error) error {
	outputs := int64(len(l.Bias))
	size := max(1, min(l.columns, pieceBytes/4/outputs))
	pieces := make([]float32, outputs*size) // [outputs, size]
	weights := make([]float32, outputs)
	for at := int64(0); at < l.columns; at += size {
		n := min(size, l.columns-at)
		for k := range outputs {
			if err := l.params.ReadFloat32(pieces[k*size:k*size+n], "weights", k*l.columns+at); err != nil {
				return err
			}
		}
		for j := range n {
			for k := range weights {
				weights[k] = pieces[int64(k)*size+j]
			}
			if err := visit(at+j, weights); err != nil {
				return err
			}
		}
	}
	return nil
}

// EachStored is Each without the columns that a sparse model leaves out, whose weights are 0.
func (l *Linear) EachStored(visit func(column int64, weights []float32) error) error {
	if l.params.sparse == nil {
		return l.Each(visit)
	}
	return l.params.sparse.Each(0, l.columns, func(columns []uint32, rows []float32) (err error) {
		for i := 0; i < len(columns) && err == nil; i++ {
			err = visit(int64(columns[i]), rows[i*len(l.Bias):][:len(l.Bias)])
		}
		return err
	})
}

// Class returns the label of an output, or its number if model.json lacks a label for each.
func (m *Model) Class(output, outputs int) string {
	switch outputs {
	case len(m.LabelNames):
		return m.LabelNames[output]
	case len(m.Labels):
		return param.FormatLabel(m.Labels[output])
	}
	return strconv.Itoa(output)
}

// Classes returns the labels of the classes, formatted for output.
func (m *Model) Classes() []string {
	names := make([]string, len(m.Labels))
	for k := range names {
		names[k] = m.Class(k, len(names))
	}
	return names
}

// ColumnNames returns the names of the columns as the vocabulary has them, nil where
// columns have no names. The error is param.Corrupt where the file was changed.
func (m *Model) ColumnNames() (*Names, error) {
	text, err := m.vocabulary()
	if text == nil || err != nil {
		return nil, err
	}
	names := NamesIn(text)
	if int64(names.Len()) != m.Columns {
		return nil, param.Errorf(param.Corrupt, "%s: %d names for %d columns", filepath.Join(m.dir, VocabularyFile), names.Len(), m.Columns)
	}
	return names, nil
}

// FeatureName returns the name of a column, given the result of ColumnNames. If that is nil, it returns the column's
// feature id.
func (m *Model) FeatureName(names *Names, column int64) string {
	switch {
	case names != nil:
		return string(names.At(int(column)))
	case m.ZeroBased:
		return strconv.FormatInt(column, 10)
	}
	return strconv.FormatInt(column+1, 10)
}

// vocabulary returns the content of the vocabulary file, nil if there is none.
func (m *Model) vocabulary() ([]byte, error) {
	text, err := m.Read(VocabularyFile)
	if err == nil && text != nil && hexSHA256(text) != m.Files[VocabularyFile] {
		err = param.Errorf(param.Corrupt, "%s was changed: its SHA-256 is not that of %s", filepath.Join(m.dir, VocabularyFile), ModelFile)
	}
	return text, err
}

// lines splits a vocabulary.
func lines(text []byte) [][]byte {
	if len(text) == 0 {
		return nil
	}
	return bytes.Split(bytes.TrimSuffix(text, []byte("\n")), []byte("\n"))
}
