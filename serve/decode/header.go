package decode

import (
	"bytes"
	"cmp"
	"errors"

	"parley/datashard/format/csv"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
	"parley/predict"
)

// Header says whether the first line of a csv has names. The values are those of the parameter header of text/csv.
type Header string

// The values of Header. Without one, the first line is a header if it names the model's fields.
const (
	Present Header = "present"
	Absent  Header = "absent"
)

// layout is how the records of a csv are read.
type layout struct {
	comma   byte
	names   [][]byte // nil if the cells come in the order of the model
	width   int
	records []byte // the text from the first row on
}

// layoutOf determines the layout of a csv from its first line that is not blank, which may be a header or a row.
func (s *Sink) layoutOf(text []byte, comma byte, header Header) (layout, error) {
	start := bytes.TrimLeft(text, "\r\n")
	first, err := firstLine(start, comma)
	if other, otherErr := firstLine(start, csv.Separator(start, 0)); otherErr == nil && header != Absent && s.isHeader(other.names) {
		return other, nil
	}
	// A first line of at least this many consecutive integers is ambiguous: it is probably the header that pandas
	// writes for an array, but could be a row.
	const unlikely = 16
	switch {
	case err != nil:
		return first, err
	case header == Present && countFrom(0, first.names):
		first.names = nil
		return first, nil
	case header == Present, header != Absent && s.isHeader(first.names):
		return first, nil
	case header != Absent && first.width >= unlikely && len(first.records) > 0 && (countFrom(0, first.names) || countFrom(1, first.names)):
		return first, errors.New("cannot tell whether the first line is a header: send the Content-Type text/csv; header=present or header=absent")
	}
	l := layout{comma: comma, width: first.width, records: text}
	if trained := s.Model.FileColumns(); l.width == len(trained) { // a whole line, as in the training data
		l.names = buffer.Map(trained, func(name string) []byte { return []byte(name) })
	}
	return l, nil
}

// firstLine returns the layout of a text whose first line is a header.
func firstLine(text []byte, comma byte) (l layout, err error) {
	l.comma = comma
	l.records, err = csv.Record(text, comma, func(cell []byte, _ bool) {
		if l.width++; l.width <= MaxColumns {
			l.names = append(l.names, cell)
		}
	})
	if l.width > MaxColumns {
		return l, errColumns
	}
	return l, err
}

// isHeader reports whether most cells are names of the model's fields, or all fields are among them. Names match
// in any case.
func (s *Sink) isHeader(cells [][]byte) bool {
	has := map[string]bool{}
	for _, cell := range cells {
		has[table.Fold(string(cell))] = true
	}
	named, all := 0, true
	for _, in := range s.Model.Inputs {
		if s.Model.IsNew(in.Name) { // it must not change how the csv of an older client is read
			continue
		}
		if name := table.Fold(in.Name); has[name] || has[cmp.Or(table.VectorOf(name), name)] {
			named++
		} else if !in.Optional {
			all = false
		}
	}
	if s.Model.Output == predict.Items { // any field is enough for a row
		return named > 0 || has[predict.UserField.String()]
	}
	return all || 2*named > len(cells) || s.Model.Sparse && named > 0
}
