// Package idx reads MNIST's idx files, which are numeric arrays (docs/formats/idx.md), as sparse rows: a row is an
// image and a column is a pixel. Package decoder calls Open with an open file. One row is in memory at a time. Calls are
// independent of each other.
package idx

import (
	"io"

	"parley/internal/param"
)

// maxColumns limits the elements of a row, since the ids of sparse rows must be below 2^28.
const maxColumns = 1<<28 - 1

// Images is an idx file of two to four dimensions, with a row for each entry of the first. Malformed input gives
// param.Invalid with the position, and I/O errors are wrapped.
type Images struct {
	// Columns is the number of elements in a row.
	Columns int64
	file    *fileReader
}

// Open reads the header of a file. name is for errors.
func Open(r io.Reader, name string) (*Images, error) {
	file, err := open(r, name)
	if err != nil {
		return nil, err
	}
	columns, err := file.columns()
	return &Images{Columns: columns, file: file}, err
}

// EachRow calls add with the nonzeros of each row, unscaled and in file order. The slices are valid during the call.
func (m *Images) EachRow(add func(columns []uint32, values []float64) error) error {
	f := m.file
	var columns []uint32
	var values []float64
	for row := int64(1); row <= f.sizes[0]; row++ {
		columns = columns[:0]
		values = values[:0]
		for column := int64(0); column < m.Columns; {
			elements, err := f.read(m.Columns-column, row)
			if err != nil {
				return err
			}
			for at := 0; at < len(elements); at += f.kind.size {
				column++
				if f.kind.size == 1 && elements[at] == 0 { // most pixels are
					continue
				}
				x := f.kind.value(elements[at:])
				if !isFloat32(x) {
					return f.rangeError(x, row, column)
				}
				if x != 0 {
					columns = append(columns, uint32(column-1))
					values = append(values, x)
				}
			}
		}
		if err := add(columns, values); err != nil {
			return err
		}
	}
	return f.end()
}

// AppendValue appends the shortest decimal that identifies an element of the file's type.
func (m *Images) AppendValue(dst []byte, x float64) []byte { return m.file.kind.appendValue(dst, x) }

// Labels is an idx file of one dimension, with a label for each image.
type Labels struct {
	file   *fileReader
	number func(dst, label []byte) ([]byte, string)
	row    int64
	label  []byte
}

// Labels reads the header of the images' labels. name is for errors. number, if not nil, appends the number that stands
// for a label, or returns why there is none.
func (m *Images) Labels(r io.Reader, name string, number func(dst, label []byte) ([]byte, string)) (*Labels, error) {
	f, err := open(r, name)
	if err != nil {
		return nil, err
	}
	if n := len(f.sizes); n != 1 {
		return nil, param.Errorf(param.Invalid, "%s: has %d dimensions, but labels have one: give the label file", name, n)
	}
	if rows := m.file.sizes[0]; f.sizes[0] != rows {
		return nil, param.Errorf(param.Invalid, "%s: has %d labels, but %s has %d rows: give the matching labels", name,
			f.sizes[0], m.file.name, rows)
	}
	return &Labels{file: f, number: number}, nil
}

// Next returns the label of the next row as a decimal number, like the keys of data.label.map and the lines of other
// files of labels. It is valid until the next call.
func (l *Labels) Next() ([]byte, error) {
	l.row++
	element, err := l.file.read(1, l.row)
	if err != nil {
		return nil, err
	}
	x := l.file.kind.value(element)
	if !isFloat32(x) {
		return nil, l.file.rangeError(x, l.row, 1)
	}
	l.label = l.file.kind.appendValue(l.label[:0], x)
	if l.number == nil {
		return l.label, nil
	}
	label, reason := l.number(nil, l.label)
	if reason != "" {
		return nil, param.Errorf(param.Invalid, "%s: row %d: %s", l.file.name, l.row, reason)
	}
	return label, nil
}

// End fails if the file goes on after the label of the last row.
func (l *Labels) End() error { return l.file.end() }
