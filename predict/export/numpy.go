package export

import (
	"archive/zip"
	"encoding/binary"
	"fmt"
	"io"
	"runtime"
	"unicode/utf8"

	"parley/datashard/format/npz"
	"parley/internal/artifact"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
	"parley/predict/recommend"
)

// maxText is the most bytes that an array of text may take in NumPy, where every
// element is as long as the longest.
const maxText = 2 << 30

// kinds are NumPy's names of the types of tensors.
var kinds = map[artifact.DType]string{artifact.Float32: "<f4", artifact.Float64: "<f8"}

// numpy writes .npz: an array for each tensor under its name, labels, label_names and
// label_offset where the model has such, and names, those of the columns, where they
// have some. The units of the columns and their recipe let the tensors be applied to raw
// values. Text is of NumPy's fixed width, so that no pickle is needed.
func numpy(w io.Writer, m *artifact.Model) error {
	names, err := m.ColumnNames()
	if err != nil {
		return err
	}
	params, err := m.Params()
	if err != nil {
		return err
	}
	defer params.Close()
	var arrays []npz.Array
	for _, t := range m.Tensors {
		arrays = append(arrays, npz.Array{Name: t.Name, Kind: kinds[t.DType], Shape: npz.Shape(t.Shape...),
			Data: func(w io.Writer) error { return params.CopyData(w, t) }})
	}
	if arrays, err = withCenters(arrays, m); err != nil {
		return err
	}
	if arrays, err = withFeatures(arrays, m, params); err != nil {
		return err
	}
	if n := len(m.Labels); n > 0 {
		arrays = append(arrays, numberArray("labels", "<f4", n, m.Labels))
	}
	if m.LabelOffset != 0 && !m.IsLinear() {
		arrays = append(arrays, numberArray("label_offset", "<f8", 1, m.LabelOffset))
	}
	labels := buffer.Map(m.LabelNames, func(name string) []byte { return []byte(name) })
	for _, t := range []struct {
		name  string
		texts [][]byte
	}{{"label_names", labels}, {"names", names.List()}} {
		if t.texts == nil {
			continue
		}
		a, err := textArray(t.name, t.texts)
		if err != nil {
			return err
		}
		arrays = append(arrays, a)
	}
	return writeArrays(w, arrays)
}

// withFeatures adds the arrays that describe how the columns of a model follow from raw rows.
func withFeatures(arrays []npz.Array, m *artifact.Model, params *artifact.TensorFile) ([]npz.Array, error) {
	t, err := m.UnindexedTransform()
	if err != nil {
		return nil, err
	}
	if t.Layout().NamesAllColumns() && t.Columns() != m.Columns {
		return nil, param.Errorf(param.Corrupt, "%s has %d columns, but the model has %d",
			artifact.TransformFile, t.Columns(), m.Columns)
	}
	if arrays, err = withUnits(arrays, unitsOf(t, m.Columns), params); err != nil {
		return nil, err
	}
	return withRecipe(arrays, m, t)
}

// numpyFactors writes .npz with user_ids, user_factors, item_ids and item_factors.
func numpyFactors(w io.Writer, stored *artifact.Model) error {
	m, err := recommend.Open(stored)
	if err != nil {
		return err
	}
	defer runtime.KeepAlive(m)
	userFactors, itemFactors := m.Factors()
	users, err := factorArrays("user", m.Users, userFactors)
	if err != nil {
		return err
	}
	items, err := factorArrays("item", m.Items, itemFactors)
	if err != nil {
		return err
	}
	return writeArrays(w, append(users, items...))
}

func factorArrays(name string, ids *dictionary.Frozen, factors []float32) ([]npz.Array, error) {
	texts := make([][]byte, ids.Len())
	for i := range texts {
		texts[i] = ids.Key(i)
	}
	names, err := textArray(name+"_ids", texts)
	matrix := npz.Array{Name: name + "_factors", Kind: "<f4", Shape: npz.Shape(int64(len(texts)), int64(len(factors)/len(texts))),
		Data: func(w io.Writer) error {
			_, err := w.Write(buffer.View[byte](factors))
			return err
		}}
	return []npz.Array{names, matrix}, err
}

func writeArrays(w io.Writer, arrays []npz.Array) error {
	z := zip.NewWriter(w)
	for _, a := range arrays {
		if err := a.Write(z); err != nil {
			return fmt.Errorf("array %s: %w", a.Name, err)
		}
	}
	return z.Close()
}

// withCenters folds a linear model's centers and label offset into a bias of float64. Other models get an array.
func withCenters(arrays []npz.Array, m *artifact.Model) ([]npz.Array, error) {
	switch centers := m.DenseCenters(); {
	case centers == nil && (m.LabelOffset == 0 || !m.IsLinear()):
		return arrays, nil
	case !m.IsLinear():
		return append(arrays, numberArray("centers", "<f4", len(centers), centers)), nil
	}
	l, err := m.Linear()
	if err != nil {
		return nil, err
	}
	defer l.Close()
	arrays[0] = numberArray("bias", "<f8", len(l.Bias), l.Bias)
	return arrays, nil
}

// numberArray is an array of n numbers. values is a slice of them, or a single one.
func numberArray(name, kind string, n int, values any) npz.Array {
	return npz.Array{Name: name, Kind: kind, Shape: npz.Shape(int64(n)), Data: func(w io.Writer) error { return binary.Write(w, binary.LittleEndian, values) }}
}

// textArray is an array of text: UTF-32, every element filled up with zeros to the
// length of the longest.
func textArray(name string, texts [][]byte) (npz.Array, error) {
	width := 1
	for _, text := range texts {
		width = max(width, utf8.RuneCount(text))
	}
	if size := 4 * float64(width) * float64(len(texts)); size > maxText {
		return npz.Array{}, param.Errorf(param.Invalid, "%s would take %.0f bytes in NumPy, since the longest of the %d has %d characters: choose csv",
			name, size, len(texts), width)
	}
	return npz.Array{Name: name, Kind: fmt.Sprintf("<U%d", width), Shape: npz.Shape(int64(len(texts))), Data: func(w io.Writer) error {
		element := make([]byte, 4*width)
		for _, text := range texts {
			clear(element)
			i := 0
			for _, r := range string(text) {
				binary.LittleEndian.PutUint32(element[4*i:], uint32(r))
				i++
			}
			if _, err := w.Write(element); err != nil {
				return err
			}
		}
		return nil
	}}, nil
}
