package columnar

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"

	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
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
type sparseColumns struct {
	label, weight, exposure, indices, values int

	exact bool // labels may have more bits than a float32
	spark bool // rows are Spark's vectors, which may be dense, and whose zeros are dropped

	labelName string // as given to File.ReadWide, like keep
	keep      []string
}

// The types of a sparse file's columns.
const (
	float32Type = iota
	float64Type // of labels alone
	uint32ListType
	float32ListType
	float32VectorType // a list of a fixed size
	otherType
)

// sparseLayout finds the columns of a sparse file by name and type; ok is false
// if the file is a table. Only a file that declares its number of columns may have dense rows, which lack indices.
func sparseLayout(fields []Field, types []int, hasColumns bool) (at sparseColumns, ok bool) {
	at = sparseColumns{label: -1, weight: -1, exposure: -1, indices: -1, values: -1}
	dense := false
	for i, field := range fields {
		place, want := &at.label, float32Type
		switch field.Name {
		case "label":
			if types[i] == float64Type {
				want, at.exact = float64Type, true
			}
		case "weight":
			place = &at.weight
		case "exposure":
			place = &at.exposure
		case "indices":
			place, want = &at.indices, uint32ListType
		case "values":
			place, want = &at.values, float32ListType
			if dense = hasColumns && types[i] == float32VectorType; dense {
				want = float32VectorType
			}
		default:
			return at, false
		}
		if *place >= 0 || types[i] != want {
			return at, false
		}
		*place = i
	}
	return at, at.label >= 0 && at.values >= 0 && dense == (at.indices < 0)
}

// finish completes the schema once its fields are known: it detects a sparse file, makes the column names unique, and
// applies the file's key-value metadata.
func (f *File) finish(types []int, metadata func(key string) (string, bool)) {
	text, _ := metadata(columnsKey)
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n > 0 {
		f.schema.Columns = n
	}
	f.layout, f.schema.Sparse = sparseLayout(f.schema.Fields, types, f.schema.Columns > 0)
	f.nameAll()
	base, _ := metadata(zeroBasedKey)
	f.schema.ZeroBased = base != "false"
	if pandas, ok := metadata("pandas"); ok {
		f.applyPandasMetadata(pandas)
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

// ExactLabels returns the labels of the last NextSparse batch, before they were rounded to float32.
func (f *File) ExactLabels() []float64 { return f.labels }

// HasExactLabels reports whether the labels of a sparse file may have more digits than a float32.
func (f *File) HasExactLabels() bool { return f.layout.exact }

// base returns the index that a sparse file gives to the first column.
func (f *File) base() uint32 {
	if f.schema.ZeroBased {
		return 0
	}
	return 1
}

const misfitNull = "a value is null, which sparse rows do not support: remove the row or the column"

// nextSparse appends the next batch of a sparse file to dst, which is empty.
func (f *File) nextSparse(dst *batch.CSR) error {
	f.labels = f.labels[:0]
	if s, ok := f.src.(*arrowSource); ok {
		return s.nextSparse(dst)
	}
	at := f.layout
	f.ReadLists(at.indices)
	f.ReadLists(at.values)
	if at.labelName != "" && (at.label < 0 || f.schema.Fields[at.label].Kind != table.Number) {
		return param.Errorf(param.Invalid, "%s: has no numeric column %s, which is the label: add it, or number its "+
			"classes, as Spark's StringIndexer does", f.name, table.Quote(at.labelName))
	}
	// Another column stands in for those that the file lacks.
	standIn := at.label
	if standIn < 0 {
		standIn = at.values
	}
	want := []int{at.label, at.weight, at.exposure, at.indices, at.values}
	for i := range want {
		if want[i] < 0 {
			want[i] = standIn
		}
	}
	for _, name := range at.keep {
		want = append(want, f.position(name))
		if f.check(want) != nil {
			return param.Errorf(param.Invalid, "%s: has no column %s that can be copied", f.name, table.Quote(name))
		}
	}
	err := f.nextTable(&f.cells, want)
	for row := 0; row < f.cells.Rows && err == nil; row++ {
		err = f.add(dst, row)
	}
	return err
}

// add checks row i of f.cells, and appends it to dst.
func (f *File) add(dst *batch.CSR, i int) error {
	row, cells := dst.FirstRow+int64(i), f.cells.Columns
	err := f.addScalars(dst, i, func(column, i int) (float64, bool) {
		c := &cells[slices.Index([]int{f.layout.label, f.layout.weight, f.layout.exposure}, column)]
		if c.IsMissing(i) || c.Kind != table.Number {
			return 0, false
		}
		return c.Numbers[i], true
	})
	if err != nil {
		return err
	}
	indices, values := Numbers(cells[3].Cell(i)), Numbers(cells[4].Cell(i))
	dense := cells[3].IsMissing(i)
	if cells[4].IsMissing(i) || dense && !f.layout.spark {
		return f.invalid(row, "%s", misfitNull)
	}
	if !dense && indices == nil {
		indices = []float64{}
	}
	return f.addColumns(dst, row, indices, values)
}

// addScalars checks and appends the label, the weight and the exposure of row i of a batch. cell returns the number
// that the row has in a column of the file, unless it is null.
func (f *File) addScalars(dst *batch.CSR, i int, cell func(column, i int) (float64, bool)) error {
	add := func(to *[]float32, name string, column int) (float64, error) {
		x, valid := cell(column, i)
		if !valid {
			return 0, f.invalid(dst.FirstRow+int64(i), "%s", misfitNull)
		}
		if !finite(float32(x)) {
			return 0, f.invalid(dst.FirstRow+int64(i), "the %s %v is not finite: remove the row", name, float32(x))
		}
		*to = append(*to, float32(x))
		return x, nil
	}
	var label float64
	var err error
	if f.layout.label >= 0 {
		label, err = add(&dst.Labels, "label", f.layout.label)
	} else {
		dst.Labels = append(dst.Labels, 0)
	}
	f.labels = append(f.labels, label)
	if err == nil && f.layout.weight >= 0 {
		_, err = add(&dst.Weights, "weight", f.layout.weight)
	}
	if err == nil && f.layout.exposure >= 0 {
		_, err = add(&dst.Exposure, "exposure", f.layout.exposure)
	}
	return err
}

// addColumns checks and appends the nonzeros of a row. The indices of a dense vector of Spark are nil.
func (f *File) addColumns(dst *batch.CSR, row int64, indices, values []float64) error {
	if indices != nil && len(indices) != len(values) {
		return f.invalid(row, "%d indices, but %d values: give one value for each index", len(indices), len(values))
	}
	base := f.base()
	last := int64(-1)
	for i, x := range values {
		stored := float64(i)
		if indices != nil {
			stored = indices[i]
		}
		index, value := uint32(int64(stored)), float32(x)
		switch at := int64(index); {
		case x == 0 && f.layout.spark:
			continue
		case stored != stored, math.Float64bits(x) == nullElement:
			return f.invalid(row, "%s", misfitNull)
		case index < base:
			return f.invalid(row, "index 0, but the file is one-based (%s is false): renumber the columns", zeroBasedKey)
		case at == last:
			return f.invalid(row, "index %d is repeated: a column may occur only once per row, so merge the two", index)
		case at < last:
			return f.invalid(row, "index %d comes after %d: sort the indices of a row", index, last)
		case f.schema.Columns > 0 && at-int64(base) >= f.schema.Columns:
			return f.invalid(row, "index %d exceeds the %d columns of the file: correct %s", index, f.schema.Columns, columnsKey)
		case !finite(value):
			return f.invalid(row, "the value %v at index %d is not finite: remove it or the row", value, index)
		default:
			last = at
		}
		dst.Columns, dst.Values = append(dst.Columns, index-base), append(dst.Values, value)
	}
	dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
	return nil
}

func finite(x float32) bool { return x-x == 0 } // Inf-Inf and NaN-NaN are NaN
