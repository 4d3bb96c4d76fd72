package fileheader

import (
	"bytes"
	"regexp"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// measureCSV finds the vectors in the first rows of a csv file.
func (hr *Reader) measureCSV(h *Header, rows []byte) {
	var b table.Batch
	p := csv.Parser{Dialect: h.Dialect, Columns: h.Cells, Header: h.Pattern,
		Want: buffer.Map(table.FirstColumns(len(h.Names)), h.Positions.Of)}
	p.Parse(&b, nil, rows[:csv.CompleteLength(rows, h.Dialect)])
	h.NoRows = len(bytes.TrimSpace(rows)) == 0
	hr.measureFile(h, h.Names, &b)
}

// measureJSON finds the vectors in the strings of the first lines of a jsonl file, which have some fields.
func (hr *Reader) measureJSON(h *Header, names []string, lines []byte) {
	const enoughBytes = 64 << 10 // a few dozen rows tell as much as all of the head
	if end := bytes.IndexByte(lines[min(len(lines), enoughBytes):], '\n'); end >= 0 {
		lines = lines[:enoughBytes+end+1]
	}
	var b table.Batch
	p := jsonl.Parser{Want: names}
	p.Parse(&b, nil, lines)
	hr.measureFile(h, names, &b)
}

// measureFile notes the vectors of a text file's first rows in its header.
func (hr *Reader) measureFile(h *Header, names []string, b *table.Batch) {
	if h.TextVectors = hr.Policy.MeasureCells(names, b); len(h.Widths) == 0 {
		return
	}
	for i, name := range names {
		f := columnar.Field{Name: name, Kind: table.Text, Width: h.Widths[name]}
		if hasOnlyNumbers(&b.Columns[i], b.Rows) {
			f.Kind = table.Number
		}
		h.Measured = append(h.Measured, f)
	}
}

func hasOnlyNumbers(c *table.Column, rows int) bool {
	for row := range rows {
		if _, ok := decimal.Float64(c.Cell(row)); !ok && !c.IsMissing(row) {
			return false
		}
	}
	return true
}

// VectorInCells returns the length of the vector as which a column of text is read, or 0. It is that of the model,
// or else that of the first file in which the column has vectors.
func (hr *Reader) VectorInCells(name string, measured []*Header) int {
	length := hr.Policy.Transform().VectorLength(name)
	first := slices.IndexFunc(measured, func(f *Header) bool { return f.Lengths[name] > 0 })
	if length == 0 && first >= 0 && hr.Policy.WantsVector(name) {
		return measured[first].Lengths[name]
	}
	return length
}

// WithElements returns the header with the elements in place of each column that is read as a vector. measured are the
// headers of the dataset that have Lengths.
func (hr *Reader) WithElements(h *Header, measured []*Header) *Header {
	e := *h
	e.Names = nil
	e.Positions = nil
	e.Unpacked.Vectors = map[string]int{}
	e.Unpacked.Kinds = map[string]string{}
	for i, name := range h.Names {
		length := hr.VectorInCells(name, measured)
		if length == 0 || slices.ContainsFunc(h.Names, func(n string) bool { return table.VectorOf(n) == name }) {
			e.Names = append(e.Names, name)
			e.Positions = append(e.Positions, h.Positions.Of(i))
			continue
		}
		for k := range length {
			e.Names = append(e.Names, table.Element(name, k))
			e.Positions = append(e.Positions, h.Positions.Of(i))
			e.Unpacked.Vectors[name] = length
			e.Unpacked.Kinds[table.Element(name, k)] = string(cell.AsNumber)
		}
	}
	if len(e.Unpacked.Vectors) == 0 || !hr.Stored.Quotes {
		return h
	}
	return &e
}

// wideVectorStart matches the beginning of a sparse vector whose size has enough digits to be wide.
var wideVectorStart = regexp.MustCompile(`\( *\d{4,} *, *[\[{]`)

// mayHaveWideText reports whether a text file with some head may be converted to sparse rows, which takes all of it.
func (hr *Reader) mayHaveWideText(head []byte) bool {
	return !hr.Stored.Sparse && hr.Stored.Name != "text" && (hr.Policy.ScoresSparseRows() ||
		wideVectorStart.Match(head))
}
