package decode

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"parley/datashard/format/csv"
	"parley/predict"
)

// Libsvm reads a text with a sparse row in each line that is not blank. It ends in a newline.
func Libsvm(text []byte) Source {
	return eachLine(text, func(s *Sink, line []byte) {
		s.Rows.Set([]byte(predict.FeaturesField), predict.Cell{Text: line})
		s.Echo.line(line)
	})
}

// eachLine reads the lines that are neither blank nor comments.
func eachLine(text []byte, row func(s *Sink, line []byte)) Source {
	return func(s *Sink) error {
		for line := range bytes.Lines(text) {
			if start := bytes.TrimSpace(line); len(start) == 0 || start[0] == '#' {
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
func CSV(text []byte, comma byte, header Header) Source {
	return func(s *Sink) error {
		if !utf8.Valid(text) {
			return errors.New("the csv is not UTF-8: send it in that encoding")
		}
		if len(bytes.TrimSpace(text)) == 0 {
			return nil
		}
		l, err := s.layoutOf(text, comma, header)
		for records := l.records; err == nil && len(records) > 0; {
			// Skip empty lines, unless there is only one column: then an empty line is a row with a missing value.
			if end := bytes.TrimLeft(records, "\r"); l.width > 1 && end[0] == '\n' {
				records = end[1:]
				continue
			}
			records = s.record(records, l.comma, l.names)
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
			s.Echo.csvValue(cell)
		} else if n < len(names) {
			s.Rows.Set(names[n], cell)
			s.Echo.csvField(names[n], cell)
		}
		n++
	})
	if err != nil {
		s.Rows.Reject("%v", err)
	} else if names != nil {
		s.checkWidth(n, len(names))
	}
	return rest
}
