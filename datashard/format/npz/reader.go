package npz

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"

	"github.com/klauspost/compress/flate"

	"parley/internal/param"
)

// Matrix is a file of scipy.sparse.save_npz whose shape has been read. It streams the arrays, so its memory does not
// depend on their size.
type Matrix struct {
	Rows, Columns int64
	Entries       int64 // the stored values, which may be 0 or repeat a position

	name    string
	archive *zip.Reader
	layout  string // csr, csc or coo
	// labels and weights have a number for each row. They are nil unless the file has them, as those of a Writer do.
	labels, weights *arrayReader
}

// Open reads the shape of a matrix. name is for messages. All errors of a Matrix are Invalid, and name the file.
func Open(r io.ReaderAt, size int64, name string) (*Matrix, error) {
	m := &Matrix{name: name}
	var err error
	if m.archive, err = zip.NewReader(r, size); err != nil {
		return nil, m.damaged(err)
	}
	m.archive.RegisterDecompressor(zip.Deflate, flate.NewReader)
	layout, err := openArray(m.archive, "format")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, m.errorf("is not a sparse matrix of SciPy: write it with scipy.sparse.save_npz(FILE, " +
			"scipy.sparse.csr_array(X))")
	} else if err != nil {
		return nil, m.damaged(err)
	}
	text, err := io.ReadAll(io.LimitReader(layout.in, 64))
	if err != nil {
		return nil, m.damaged(err)
	}
	m.layout = strings.ReplaceAll(string(text), "\x00", "") // the name may be in UTF-32
	if !slices.Contains([]string{"csr", "csc", "coo"}, m.layout) {
		return nil, m.errorf("has the layout %q, but only csr, csc and coo are read: save X.tocsr()", m.layout)
	}
	return m, m.readShapes()
}

// readShapes reads the shape of the matrix, and the headers of its values, labels and weights.
func (m *Matrix) readShapes() error {
	shape, err := openArray(m.archive, "shape")
	data, dataErr := openArray(m.archive, "data")
	if err := cmp.Or(err, dataErr); err != nil {
		return m.damaged(err)
	}
	if shape.left != 2 {
		return m.errorf("has %d dimensions: save a matrix, with a row for each sample", shape.left)
	}
	if _, known := elementTypes[data.kind]; !known {
		return m.errorf("has values of the type %s, which is not supported: save X.astype(\"float32\")", data.kind)
	}
	rows, columns := shape.next(), shape.next()
	if shape.err != nil {
		return m.damaged(shape.err)
	}
	if !(0 <= rows && rows <= math.MaxInt32 && 0 <= columns && columns <= param.MaxColumns) {
		return m.errorf("has %.0f rows and %.0f columns, but the limits are %d and %d", rows, columns, math.MaxInt32,
			uint64(param.MaxColumns))
	}
	m.Rows = int64(rows)
	m.Columns = int64(columns)
	m.Entries = data.left
	if _, err := fs.Stat(m.archive, "exposure.npy"); err == nil {
		return m.errorf("the exposures of sparse rows are not supported: train on the table that they came from")
	}
	if m.labels, err = m.openByRow("labels"); err != nil {
		return err
	}
	m.weights, err = m.openByRow("weights")
	return err
}

// openByRow opens an array with a number for each row, or returns nil if there is none.
func (m *Matrix) openByRow(name string) (*arrayReader, error) {
	a, err := openArray(m.archive, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, m.damaged(err)
	case a.left != m.Rows:
		return nil, m.errorf("has %d %s, but %d rows: give one for each row", a.left, name, m.Rows)
	}
	return a, nil
}

// HasLabels reports whether the file has labels, which SciPy does not write.
func (m *Matrix) HasLabels() bool { return m.labels != nil }

// HasWeights reports whether the file has sample weights.
func (m *Matrix) HasWeights() bool { return m.weights != nil }

// NextRow returns the label and the weight of the next row. They are 0 and 1 if the file has none.
func (m *Matrix) NextRow() (label, weight float64, err error) {
	if label, err = m.nextByRow(m.labels, 0); err != nil {
		return 0, 0, err
	}
	weight, err = m.nextByRow(m.weights, 1)
	return label, weight, err
}

func (m *Matrix) nextByRow(a *arrayReader, absent float64) (float64, error) {
	if a == nil {
		return absent, nil
	}
	x := a.next()
	if a.err != nil {
		return 0, m.damaged(a.err)
	}
	if !isFloat32(x) {
		return 0, m.errorf("its %s include %g, which is not a finite 32-bit float: remove that row", a.name, x)
	}
	return x, nil
}

// ByRows reports whether EachEntry gives the rows in order.
func (m *Matrix) ByRows() bool { return m.layout == "csr" }

// EachEntry calls add with each stored value. Rows and columns count from 0.
func (m *Matrix) EachEntry(add func(row, column uint64, value float64) error) error {
	data, err := openArray(m.archive, "data")
	major, minor, indexErr := m.openIndices()
	if err := cmp.Or(err, indexErr); err != nil {
		return m.damaged(err)
	}
	// csr has an offset for each row, and csc for each column. line is the one whose entries end at end.
	var line, end float64 = -1, 0
	if m.layout != "coo" && major.next() != 0 {
		return m.damaged(errors.New("indptr does not begin with 0"))
	}
	for at := range m.Entries {
		if m.layout == "coo" {
			line = major.next()
		}
		for m.layout != "coo" && float64(at) >= end && major.err == nil {
			line++
			if end = major.next(); end < float64(at) && major.err == nil {
				return m.damaged(errors.New("indptr does not ascend"))
			}
		}
		row, column := line, minor.next()
		if m.layout == "csc" {
			row, column = column, row
		}
		value := data.next()
		switch {
		case major.err != nil || minor.err != nil || data.err != nil:
			return m.damaged(cmp.Or(major.err, minor.err, data.err))
		case !(0 <= row && row < float64(m.Rows) && 0 <= column && column < float64(m.Columns)):
			return m.damaged(fmt.Errorf("row %.0f and column %.0f are outside its shape", row, column))
		case !isFloat32(value):
			return m.errorf("row %.0f has the value %g in column %.0f (counted from 0), which is not a finite "+
				"32-bit float: replace it", row, value, column)
		}
		if err := add(uint64(row), uint64(column), value); err != nil {
			return err
		}
	}
	if m.layout == "coo" {
		return nil
	}
	// The last lines are empty. Reading their offsets also verifies the checksum of the others.
	for end == float64(m.Entries) && major.left+int64(len(major.ready)) > 0 && major.err == nil {
		end = major.next()
	}
	if major.err != nil || end != float64(m.Entries) {
		return m.damaged(cmp.Or(major.err, errors.New("indptr does not end with the number of values")))
	}
	return nil
}

// openIndices opens the offsets and the indices of a compressed layout, or the rows and the columns of coo.
func (m *Matrix) openIndices() (major, minor *arrayReader, err error) {
	names := []string{"indptr", "indices"}
	if m.layout == "coo" {
		names = []string{"row", "col"}
	}
	_, err = fs.Stat(m.archive, "coords.npy")
	together := err == nil // one array has all rows, and then all columns
	if together {
		names = []string{"coords", "coords"}
	}
	major, err = openArray(m.archive, names[0])
	minor, minorErr := openArray(m.archive, names[1])
	if err := cmp.Or(err, minorErr); err != nil {
		return nil, nil, err
	}
	for i := int64(0); together && i < m.Entries && minor.err == nil; i++ {
		minor.next()
	}
	return major, minor, nil
}

func isFloat32(x float64) bool { return math.Abs(float64(float32(x))) <= math.MaxFloat32 }

func (m *Matrix) errorf(format string, args ...any) error {
	return param.Errorf(param.Invalid, "%s: %s", m.name, fmt.Sprintf(format, args...))
}

func (m *Matrix) damaged(err error) error {
	return param.Errorf(param.Invalid, "%s: is damaged (%w): copy or write it again", m.name, err)
}
