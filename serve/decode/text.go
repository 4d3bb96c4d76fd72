package decode

import (
	"bytes"
	"errors"
	"slices"
	"unicode/utf8"

	"parley/datashard/csv"
	"parley/internal/feature"
	"parley/predict"
)

// Libsvm reads a text with a sparse row in each line that is not blank. It ends in a newline.
func Libsvm(text []byte) Source {
	return eachLine(text, func(s *Sink, line []byte) { s.Rows.Set([]byte(predict.FeaturesField), predict.Cell{Text: line}) })
}

func eachLine(text []byte, row func(s *Sink, line []byte)) Source {
	return func(s *Sink) error {
		for line := range bytes.Lines(text) {
			if len(bytes.TrimSpace(line)) == 0 {
				continue
			}
			row(s, line)
			if err := s.End(); err != nil {
				return err
			}
		}
		return nil
	}
}

// CSV reads records with or without a header. The text ends in a newline.
func CSV(text []byte, comma byte) Source {
	return func(s *Sink) error {
		if !utf8.Valid(text) {
			return errors.New("the csv is not UTF-8: send it in that encoding")
		}
		if len(bytes.TrimSpace(text)) == 0 {
			return nil
		}
		names, width, records, err := s.header(text, comma)
		for err == nil && len(records) > 0 {
			if width > 1 && (records[0] == '\n' || records[0] == '\r') { // with one column, an empty line misses its cell
				records = records[1:]
				continue
			}
			records = s.record(records, comma, names)
			err = s.End()
		}
		return err
	}
}

// record reads a record, and returns the text behind it. names is nil if the cells have none.
func (s *Sink) record(text []byte, comma byte, names [][]byte) []byte {
	n := 0
	rest, err := csv.Record(text, comma, func(text []byte, missing bool) {
		if cell := (predict.Cell{Text: text, Missing: missing}); names == nil {
			s.Rows.Add(cell)
		} else if n < len(names) {
			s.Rows.Set(names[n], cell)
		}
		n++
	})
	if err != nil {
		s.Rows.Refuse("%v", err)
	} else if names != nil {
		s.checkWidth(n, len(names))
	}
	return rest
}

// header returns the names of the columns, or nil if the cells come in the order of the model. It also returns
// how many there are, and the text from the first row on.
func (s *Sink) header(text []byte, comma byte) (names [][]byte, width int, records []byte, err error) {
	var first [][]byte
	rest, err := csv.Record(text, comma, func(cell []byte, _ bool) {
		if len(first) <= MaxColumns {
			first = append(first, cell)
		}
	})
	const unlikely = 16 // no row has so many numbers one after the other, but the header that pandas gives to an array has
	switch width = len(first); {
	case err != nil:
		return nil, 0, nil, err
	case width > MaxColumns:
		return nil, 0, nil, errColumns
	case s.isHeader(first):
		return first, width, rest, nil
	case width >= unlikely && (countFrom(0, first) || countFrom(1, first)):
		return nil, width, rest, nil
	}
	if trained := s.Model.Job.Data.Train.Columns; width == len(trained) && width > len(s.Model.Order()) {
		for _, name := range trained { // the training data had no header either
			names = append(names, []byte(name))
		}
	}
	return names, width, text, nil
}

// isHeader reports whether most cells are names of the model's fields, or all fields are among them.
func (s *Sink) isHeader(cells [][]byte) bool {
	named := map[string]bool{}
	for _, cell := range cells {
		if in := s.Model.Input(cell); in != nil {
			named[in.Name] = true
		}
	}
	lacks := func(in feature.Input) bool { return !in.Optional && !named[in.Name] }
	return 2*len(named) > len(cells) || !slices.ContainsFunc(s.Model.Inputs, lacks) || s.Model.Sparse && len(named) > 0
}
