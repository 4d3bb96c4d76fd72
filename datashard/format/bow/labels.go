package bow

import (
	"io"

	"parley/internal/param"
	"parley/internal/parse/decimal"
)

// Labels reads a file with a line for each row of a matrix.
type Labels struct {
	in     *lineReader
	matrix *Entries
	number func(dst, label []byte) ([]byte, string)
	read   int64
	label  []byte
}

// Labels returns the reader of the matrix's labels. name is for errors. number, if not nil, appends the number for a
// label that is a name, or returns why it has none.
func (m *Entries) Labels(r io.Reader, name string, number func(dst, label []byte) ([]byte, string)) *Labels {
	return &Labels{in: newLineReader(r, name), matrix: m, number: number}
}

// Next returns the label of the next row, as a decimal number. It is valid until the next call.
func (l *Labels) Next() ([]byte, error) {
	line, err := l.in.nextEntry("label")
	if err == io.EOF {
		return nil, param.Errorf(param.Invalid, "%s: has %d labels, but %s has %d documents: give one label per document",
			l.in.name, l.read, l.matrix.Name, l.matrix.Rows)
	}
	if err != nil {
		return nil, err
	}
	l.read++
	if l.number != nil {
		var reason string
		if l.label, reason = l.number(l.label[:0], line); reason != "" {
			return nil, l.in.errorf("%s", reason)
		}
		return l.label, nil
	}
	l.label = append(append(l.label[:0], line...), '\n')
	if _, end := decimal.Float32(l.label, 0); end != len(line) {
		return nil, l.in.errorf("%s", explainLabel(string(line)))
	}
	return line, nil
}

// End fails if the file goes on after the label of the last row.
func (l *Labels) End() error {
	_, err := l.in.nextFull()
	if err == nil {
		return l.in.errorf("has more labels than %s has documents (%d)", l.matrix.Name, l.matrix.Rows)
	}
	if err == io.EOF {
		return nil
	}
	return err
}
