package columnar

import (
	"encoding/json"
	"strconv"

	"parley/internal/rows/batch"
)

// The metadata of a sparse file.
const (
	zeroBasedKey = "parley.zero_based"
	columnsKey   = "parley.columns"
)

// indexKey is the metadata of a table that names the columns with Field.Index or Field.Categorical.
const indexKey = "parley.index"

// cellsKey is the metadata of a table that has Schema.Cells.
const cellsKey = "parley.cells"

// sparseColumns are the positions of a sparse file's columns, -1 for absent ones.
type sparseColumns struct{ label, weight, exposure, indices, values int }

// The types of a sparse file's columns.
const (
	float32Type = iota
	float64Type // of labels alone
	uint32ListType
	float32ListType
	otherType
)

// sparseLayout finds the columns of a sparse file by name and type; ok is false
// if the file is a table.
func sparseLayout(fields []Field, types []int) (at sparseColumns, ok bool) {
	at = sparseColumns{-1, -1, -1, -1, -1}
	for i, field := range fields {
		place, want := &at.label, float32Type
		switch field.Name {
		case "label":
			if types[i] == float64Type {
				want = float64Type
			}
		case "weight":
			place = &at.weight
		case "exposure":
			place = &at.exposure
		case "indices":
			place, want = &at.indices, uint32ListType
		case "values":
			place, want = &at.values, float32ListType
		default:
			return at, false
		}
		if *place >= 0 || types[i] != want {
			return at, false
		}
		*place = i
	}
	return at, at.label >= 0 && at.indices >= 0 && at.values >= 0
}

// finish completes the schema once its fields are known: it detects a sparse file, makes the column names unique, and
// applies the file's key-value metadata.
func (f *File) finish(types []int, metadata func(key string) (string, bool)) {
	f.layout, f.schema.Sparse = sparseLayout(f.schema.Fields, types)
	f.nameAll()
	base, _ := metadata(zeroBasedKey)
	f.schema.ZeroBased = base != "false"
	if pandas, ok := metadata("pandas"); ok {
		f.applyPandasMetadata(pandas)
	}
	text, _ := metadata(columnsKey)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n > 0 {
		f.schema.Columns = n
	}
	if index, ok := metadata(indexKey); ok {
		f.applyPandasMetadata(index)
	}
	if cells, ok := metadata(cellsKey); ok && json.Unmarshal([]byte(cells), &f.schema.Cells) != nil {
		f.schema.Cells = nil // malformed metadata is ignored
	}
	if truths, ok := metadata(truthsKey); ok && json.Unmarshal([]byte(truths), &f.schema.Truths) != nil {
		f.schema.Truths = nil
	}
}

// sparseRow is a row of a sparse file, with its indices as they are stored.
type sparseRow struct {
	label, weight, exposure float32
	exact                   float64 // the label before rounding, if it is stored with more bits; else 0
	indices                 []uint32
	values                  []float32
}

// ExactLabel returns the unrounded label of a row of the last NextSparse batch, if the file stores labels as float64.
// It returns false otherwise, and for the label 0, which needs no rounding.
func (f *File) ExactLabel(row int) (float64, bool) { return f.exact[row], f.exact[row] != 0 }

// add checks a row and appends it to dst.
func (f *File) add(dst *batch.CSR, r sparseRow) error {
	row := f.next + int64(dst.Rows())
	for _, x := range []struct {
		name string
		v    float32
	}{{"label", r.label}, {"weight", r.weight}, {"exposure", r.exposure}} {
		if !finite(x.v) {
			return f.invalid(row, "the %s %v is not finite: remove the row", x.name, x.v)
		}
	}
	if len(r.indices) != len(r.values) {
		return f.invalid(row, "%d indices, but %d values: give one value for each index", len(r.indices), len(r.values))
	}
	if err := f.addColumns(dst, row, r); err != nil {
		return err
	}
	dst.Labels, f.exact = append(dst.Labels, r.label), append(f.exact[:dst.Rows()], r.exact)
	if f.layout.weight >= 0 {
		dst.Weights = append(dst.Weights, r.weight)
	}
	if f.layout.exposure >= 0 {
		dst.Exposure = append(dst.Exposure, r.exposure)
	}
	dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
	return nil
}

func (f *File) addColumns(dst *batch.CSR, row int64, r sparseRow) error {
	base := uint32(1)
	if f.schema.ZeroBased {
		base = 0
	}
	last := int64(-1)
	for i, index := range r.indices {
		switch at := int64(index); {
		case index < base:
			return f.invalid(row, "index 0, but the file is one-based (%s is false): renumber the columns", zeroBasedKey)
		case at == last:
			return f.invalid(row, "index %d is repeated: a column may occur only once per row, so merge the two", index)
		case at < last:
			return f.invalid(row, "index %d comes after %d: sort the indices of a row", index, last)
		case f.schema.Columns > 0 && at-int64(base) >= f.schema.Columns:
			return f.invalid(row, "index %d exceeds the %d columns of the file: correct %s", index, f.schema.Columns, columnsKey)
		case !finite(r.values[i]):
			return f.invalid(row, "the value %v at index %d is not finite: remove it or the row", r.values[i], index)
		default:
			last = at
		}
		dst.Columns = append(dst.Columns, index-base)
	}
	dst.Values = append(dst.Values, r.values...)
	return nil
}

// full reports whether a sparse batch has reached its limit of rows or nonzeros.
func full(dst *batch.CSR) bool { return dst.Rows() >= maxRows || len(dst.Columns) >= maxValues }

func finite(x float32) bool { return x-x == 0 } // Inf-Inf and NaN-NaN are NaN
