package datashard

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// textVectors says which columns of text seem to hold vectors, such as [0.1, 0.2] or (30,[1,4],[0.5,2.0]).
type textVectors struct {
	Lengths map[string]int `json:",omitempty"` // of the vectors whose elements can be columns
	Widths  map[string]int `json:",omitempty"` // of those that can only be read as sparse rows
}

// measureCSV finds the vectors in the first rows of a csv file.
func (hr *headReader) measureCSV(h *fileHeader, rows []byte) {
	var b table.Batch
	p := csv.Parser{Dialect: h.Dialect, Columns: h.Cells, Header: h.Header,
		Want: buffer.Map(table.FirstColumns(len(h.Names)), h.Positions.of)}
	p.Parse(&b, nil, rows[:csv.CompleteLength(rows, h.Dialect)])
	h.NoRows = len(bytes.TrimSpace(rows)) == 0
	hr.measureFile(h, h.Names, &b)
}

// measureJSON finds the vectors in the strings of the first lines of a jsonl file, which have some fields.
func (hr *headReader) measureJSON(h *fileHeader, names []string, lines []byte) {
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
func (hr *headReader) measureFile(h *fileHeader, names []string, b *table.Batch) {
	if h.textVectors = hr.policy.measureCells(names, b); len(h.Widths) == 0 {
		return
	}
	for i, name := range names {
		f := columnar.Field{Name: name, Kind: table.Text, Width: h.Widths[name]}
		if hasOnlyNumbers(&b.Columns[i], b.Rows) {
			f.Kind = table.Number
		}
		h.measured = append(h.measured, f)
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

// measureCells finds the vectors among the columns of a batch, which have text.
func (p *columnPolicy) measureCells(names []string, b *table.Batch) textVectors {
	const enoughScalars = 20
	found := textVectors{Lengths: map[string]int{}, Widths: map[string]int{}}
	for i, name := range names {
		lengths, sparse := table.ListLengths{}, false
		for row := 0; row < b.Rows && (len(lengths) > 1 || lengths[1] < enoughScalars); row++ {
			if !b.Columns[i].IsMissing(row) {
				text := b.Columns[i].Cell(row)
				lengths[cell.VectorLength(text)]++
				sparse = sparse || cell.IsSparseVector(text)
			}
			delete(lengths, 0)
		}
		switch length, even := lengths.Usual(); {
		case length <= 1 || !even && !p.asksForNumbers(name):
		case length > columnar.MaxVectorElements && (sparse || p.scoresSparseRows()):
			found.Widths[name] = length
		case length <= cell.MaxElements:
			found.Lengths[name] = length
		}
	}
	return found
}

// scoresSparseRows reports whether the rows are read for a model of sparse rows.
func (p *columnPolicy) scoresSparseRows() bool {
	fitted := p.Fitted
	return fitted != nil && fitted.Trained != nil && (p.model() == nil || p.model().TakesSparse())
}

// wantsVector reports whether a column of text is read as a vector if it seems to hold one.
func (p *columnPolicy) wantsVector(name string) bool {
	s := p.request
	explores := s.ShowTypes && s.GivenRead[name] == "" && !s.Spec.Mentions(name)
	return explores || p.asksForNumbers(name)
}

// mayBeVector reports whether a column of a typed file has strings that would be read as vectors if they held some.
func (p *columnPolicy) mayBeVector(f columnar.Field) bool {
	return p.isString(f) && (p.wantsVector(f.Name) || p.scoresSparseRows())
}

// isString reports whether a column of a typed file is selected, and may have any text.
func (p *columnPolicy) isString(f columnar.Field) bool {
	return f.Kind == table.Text && !f.Unsupported && !f.Bytes && !f.Categorical && !f.IsNumber() &&
		p.selects(f.Name)
}

// measureTyped finds the vectors in the first batch of the chosen columns of a typed file. Its result is the zero value
// if there are no such cells.
func (p *columnPolicy) measureTyped(ctx context.Context, c columnSource,
	chosen func(columnar.Field) bool) (found textVectors, err error) {
	var names []string
	for _, f := range c.Schema().Fields {
		if chosen(f) {
			names = append(names, f.Name)
		}
	}
	if names == nil {
		return found, nil
	}
	err = typedCells(ctx, c)(names, func(b *table.Batch, _ []int64) error {
		found = p.measureCells(names, b)
		return io.EOF // the first batch is enough
	})
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return found, err
}

// measureStrings finds the vectors among the strings of typed files, in the first rows of the first file. It reads
// them once for all files, and only those that may be wanted as vectors. A job that infers its features warns of any,
// but only in local files, since a remote one would have to be fetched although its rows are cached.
func (d *decoder) measureStrings(ctx context.Context, fields []columnar.Field) (textVectors, error) {
	chosen := d.policy.mayBeVector
	if d.policy.Fitted == nil && d.policy.Spec.Automatic() && d.files[0].object == nil {
		chosen = d.policy.isString
	}
	if d.stored.columnar == nil || !slices.ContainsFunc(fields, chosen) {
		return textVectors{}, nil
	}
	d.measuring.Lock()
	defer d.measuring.Unlock()
	for i := 0; i < len(d.files) && d.inStrings.Lengths == nil; i++ {
		err := d.readTyped(ctx, d.files[i], func(c columnSource) (err error) {
			d.inStrings, err = d.policy.measureTyped(ctx, c, chosen)
			return err
		})
		if err != nil {
			return textVectors{}, err
		}
	}
	return d.inStrings, nil
}
