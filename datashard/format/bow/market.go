package bow

import (
	"bytes"
	"io"
	"math"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// matrixReader reads a Matrix Market file (docs/formats/matrix-market.md).
type matrixReader struct {
	in                     *lineReader
	rows, columns, entries uint64  // the totals that the header declares
	array                  bool    // the entries have no indices, and fill one column after another
	pattern                bool    // the entries have no values, and are 1
	integer                bool    // the values are whole numbers
	mirror                 float64 // the factor of an entry's copy across the diagonal: 1, -1, or 0 for no copy

	row, column  uint64 // the position of the latest entry, from 1
	above, below bool   // whether an entry has been on that side of the diagonal
}

// mirrors has matrixReader.mirror for each symmetry. A real Hermitian matrix is symmetric.
var mirrors = map[string]float64{"general": 0, "symmetric": 1, "hermitian": 1, "skew-symmetric": -1}

// OpenMatrix reads the header of a Matrix Market file. Malformed input gives param.Invalid with name and the line.
func OpenMatrix(r io.Reader, name string) (*Entries, error) {
	m := &matrixReader{in: newLineReader(r, name)}
	if err := m.readBanner(); err != nil {
		return nil, err
	}
	if err := m.readSize(); err != nil {
		return nil, err
	}
	return &Entries{Name: name, Rows: int64(m.rows), Columns: int64(m.columns), Count: int64(m.entries),
		Each: m.readEntries}, nil
}

func (m *matrixReader) readBanner() error {
	line, err := m.in.nextFull()
	if err != nil && err != io.EOF {
		return err
	}
	words := strings.Fields(strings.ToLower(string(line)))
	if len(words) != 5 || words[0] != "%%matrixmarket" || words[1] != "matrix" {
		return m.in.errorf("is not the header of a matrix, such as %q: is it a Matrix Market file?",
			"%%MatrixMarket matrix coordinate real general")
	}
	layout, field, symmetry := words[2], words[3], words[4]
	mirror, known := mirrors[symmetry]
	m.array, m.pattern, m.integer = layout == "array", field == "pattern", strings.HasSuffix(field, "integer")
	m.mirror = mirror
	switch {
	case !m.array && layout != "coordinate":
		return m.in.errorf("unknown layout %s: expected coordinate or array", table.Quote(layout))
	case field == "complex":
		return m.in.errorf("complex matrices are not supported: write the real parts or the magnitudes")
	case !slices.Contains([]string{"real", "double", "integer", "unsigned-integer", "pattern"}, field):
		return m.in.errorf("unknown type of values %s: expected real, integer or pattern", table.Quote(field))
	case !known:
		return m.in.errorf("unknown symmetry %s: expected general, symmetric or skew-symmetric", table.Quote(symmetry))
	case m.array && m.pattern:
		return m.in.errorf("an array cannot be a pattern: correct the header")
	}
	return nil
}

func (m *matrixReader) readSize() error {
	var size [3]uint64
	given, what := size[:], "the numbers of rows, columns and entries"
	if m.array {
		given, what = size[:2], "the numbers of rows and columns"
	}
	line, err := m.nextLine()
	switch {
	case err == io.EOF:
		return m.in.errorf("ends before %s: copy or write it again", what)
	case err != nil:
		return err
	case !parse(line, given):
		return m.in.errorf("expected %s, but found %s", what, table.Quote(line))
	}
	m.rows, m.columns, m.entries = size[0], size[1], size[2]
	if m.array {
		m.entries = m.rows * m.columns
		if m.mirror != 0 {
			side := m.rows + 1 - m.firstRow(1)
			m.entries = side * (side + 1) / 2
		}
		m.row = m.rows // the first entry begins a new column
	}
	switch {
	case m.rows > maxDocuments || m.columns > param.MaxColumns:
		return m.in.errorf("the header declares %d rows and %d columns, but the limits are %d and %d",
			m.rows, m.columns, maxDocuments, uint64(param.MaxColumns))
	case m.mirror != 0 && m.rows != m.columns:
		return m.in.errorf("a matrix of %d rows and %d columns cannot be symmetric: correct the header", m.rows, m.columns)
	case mostlyEmpty(m.rows, m.entries):
		return m.in.errorf("the header declares %d rows but only %d entries: remove the empty rows", m.rows, m.entries)
	}
	return nil
}

// firstRow returns the first row that an array stores of a column. With a symmetry it stores only the lower triangle,
// and the diagonal of a skew-symmetric matrix is zero.
func (m *matrixReader) firstRow(column uint64) uint64 {
	switch m.mirror {
	case 1:
		return column
	case -1:
		return column + 1
	}
	return 1
}

// nextLine returns the next line that is neither blank nor a comment. It must end in a newline, because a number that
// has lost its last digits looks like any other.
func (m *matrixReader) nextLine() ([]byte, error) {
	for {
		line, err := m.in.nextFull()
		switch {
		case err != nil:
			return nil, err
		case line[0] == '%':
		case m.in.unterminated:
			return nil, m.in.errorf("ends within a line, so it may be truncated: " +
				"copy or write it again, or add a newline if it is complete")
		default:
			return line, nil
		}
	}
}

// readEntries calls add with each nonzero entry, and with its copy across the diagonal.
func (m *matrixReader) readEntries(add func(row, column uint64, value float64) error) error {
	for read := uint64(0); ; read++ {
		line, err := m.nextLine()
		switch {
		case err == io.EOF && read == m.entries:
			return nil
		case err == io.EOF:
			return m.in.errorf("ends after %d entries, but the header declares %d: copy or write it again", read, m.entries)
		case err != nil:
			return err
		case read == m.entries:
			return m.in.errorf("exceeds the %d entries that the header declares", m.entries)
		}
		value, err := m.parseEntry(line)
		if err == nil && value != 0 {
			err = add(m.row-1, m.column-1, value)
		}
		if err == nil && value*m.mirror != 0 && m.row != m.column {
			err = add(m.column-1, m.row-1, float64(value*m.mirror))
		}
		if err != nil {
			return err
		}
	}
}

// parseEntry returns the value of a line, and moves to its position.
func (m *matrixReader) parseEntry(line []byte) (float64, error) {
	if m.array {
		m.row++
		if m.row > m.rows {
			m.column++
			m.row = m.firstRow(m.column)
		}
		return m.parseValue(line)
	}
	indices, value, what := line, []byte("1"), "a row and a column"
	if !m.pattern {
		at := bytes.LastIndexAny(line, " \t") + 1
		indices, value, what = line[:at], line[at:], "a row, a column and a value"
	}
	var position [2]uint64
	if !parse(indices, position[:]) {
		return 0, m.in.errorf("expected %s, but found %s", what, table.Quote(line))
	}
	m.row, m.column = position[0], position[1]
	m.above, m.below = m.above || m.row < m.column, m.below || m.row > m.column
	switch {
	case m.row == 0 || m.column == 0:
		return 0, m.in.errorf("rows and columns are numbered from 1: add 1 to all indices")
	case m.row > m.rows:
		return 0, m.in.errorf("row %d exceeds the %d that the header declares", m.row, m.rows)
	case m.column > m.columns:
		return 0, m.in.errorf("column %d exceeds the %d that the header declares", m.column, m.columns)
	case m.mirror != 0 && m.above && m.below:
		return 0, m.in.errorf("has entries on both sides of the diagonal, which its symmetry would count twice: " +
			"keep one side, or write general in the header")
	}
	return m.parseValue(value)
}

func (m *matrixReader) parseValue(text []byte) (float64, error) {
	value, ok := decimal.Float64(text)
	switch {
	case !ok:
		return 0, m.in.errorf("value %s is not a finite number: replace it by one", table.Quote(text))
	case overflows(value):
		return 0, m.in.errorf("value %s is outside the range of 32-bit floats: scale the matrix", table.Quote(text))
	case m.integer && value != math.Trunc(value):
		return 0, m.in.errorf("value %s is not an integer: write real in the header", table.Quote(text))
	case m.mirror < 0 && m.row == m.column && value != 0:
		return 0, m.in.errorf("the diagonal of a skew-symmetric matrix must be zero: correct the entry or the header")
	}
	return value, nil
}

func overflows(x float64) bool { return math.IsInf(float64(float32(x)), 0) }
