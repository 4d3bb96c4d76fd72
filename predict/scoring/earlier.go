package scoring

// This file tells an earlier output from a user's own file. It goes by the content, since a mark would be missing from
// the outputs of earlier releases and from copies, and bare lines have no place for one.

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/datashard/format/columnar"
	"parley/datashard/format/compression"
	"parley/internal/linalg/buffer"
	"parley/internal/report/display"
	"parley/internal/rows/table"
	"parley/predict"
)

// sampleBytes is how much of a text is examined. It has room for the header of a table with many thousand columns.
const sampleBytes = 1 << 20

var matrixHeader = regexp.MustCompile(`(?s)^.NUMPY.{3,4}\{'descr': '<f4', 'fortran_order': False, 'shape': \(\d+, \d+\)`)

// arrayHeader is matrixHeader for the output of a method, which may have any shape.
var arrayHeader = regexp.MustCompile(`(?s)^.NUMPY.{3,4}\{'descr': '<f4', 'fortran_order': False,`)

// Wrote reports whether a file has the form of an output of [Write]. The model and the options say what else than the
// usual column names and numbers may be in it. They need not be those that it was written with.
func Wrote(file *io.SectionReader, model *predict.Scorer, o Options) bool {
	head := sample(file)
	isResult := func(columns []string) bool { return hasResultColumn(columns, model, o) }
	switch {
	case bytes.HasPrefix(head, []byte("PAR1")):
		return isResult(columnsOf(columnar.OpenParquet(file, file.Size(), "")))
	case bytes.HasPrefix(head, []byte("ARROW1")):
		return isResult(columnsOf(columnar.OpenArrow(file, file.Size(), "")))
	case matrixHeader.Match(head), o.Method != "" && arrayHeader.Match(head):
		return true
	case head == nil:
		return false
	}
	first, _, _ := bytes.Cut(head, []byte("\n"))
	return isResult(keysOf(first)) || isResult(headerOf(head, ',')) || isResult(headerOf(head, '\t')) ||
		areLines(string(head), model.Classes)
}

// sample returns the beginning of a file after decompression, or nil if it cannot be read.
func sample(file *io.SectionReader) []byte {
	read := func(codec *compression.Codec) []byte {
		r, release, err := codec.Open(io.NewSectionReader(file, 0, file.Size()))
		defer release()
		if err != nil {
			return nil
		}
		head, err := io.ReadAll(io.LimitReader(r, sampleBytes))
		if err != nil {
			return nil
		}
		return head
	}
	head := read(compression.Plain)
	if codec := compression.ByContent(head); codec != nil {
		return read(codec)
	}
	return head
}

// hasResultColumn reports whether the columns of a table include the first that a command adds to the kept ones.
func hasResultColumn(columns []string, model *predict.Scorer, o Options) bool {
	names := []string{"prediction", "topic_0"}
	if o.VectorColumn != "" {
		names = append(names, o.VectorColumn)
	}
	if model.Output == predict.Named {
		first := model.Outputs[0].Name
		names = append(names, first, table.Element(first, 0))
	}
	recommends := !slices.ContainsFunc(recommendFields(), func(f columnar.Field) bool { return !slices.Contains(columns, f.Name) })
	return recommends || slices.ContainsFunc(columns, func(name string) bool { return slices.Contains(names, name) })
}

func columnsOf(f *columnar.File, err error) []string {
	if err != nil {
		return nil
	}
	defer f.Close() // read only
	return buffer.Map(f.Schema().Fields, func(f columnar.Field) string { return f.Name })
}

// keysOf returns the keys of a JSON object, or nil for another text.
func keysOf(line []byte) (keys []string) {
	var object map[string]json.RawMessage
	_ = json.Unmarshal(line, &object)
	for key := range object {
		keys = append(keys, key)
	}
	return keys
}

// headerOf returns the first record of a delimited text, or nil.
func headerOf(text []byte, separator rune) []string {
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma = separator
	r.LazyQuotes = true
	names, _ := r.Read()
	return names
}

// areLines reports whether a text is in the format Lines. It suffices that most lines are, since the last one may be
// cut off, and an earlier model may have had further classes.
func areLines(text string, classes []string) bool {
	labels := table.NewIndex(buffer.Map(classes, display.Escape))
	balance := 0
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case line == "" || line == "null": // a bad row
		case labels.Has(line) || areNumbers(line):
			balance++
		default:
			balance--
		}
	}
	return balance > 0 || strings.Trim(text, "\n") == ""
}

// areNumbers reports whether a line has numbers between tabs, or a JSON array of numbers.
func areNumbers(line string) bool {
	separator := "\t"
	if strings.HasPrefix(line, "[") {
		line = strings.Trim(line, "[]")
		separator = ","
	}
	return !slices.ContainsFunc(strings.Split(line, separator), func(field string) bool {
		_, err := strconv.ParseFloat(field, 64)
		return err != nil
	})
}
