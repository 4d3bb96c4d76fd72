package datashard

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// Wide vectors that are written as text, such as (262144,[7,90],[1.0,2.0]), become lines of libsvm, like those that
// Parquet stores in Spark's own type.

// cellScan calls visit with each batch of some columns of a file. lines has the line of each row, and is nil for a
// typed file.
type cellScan func(columns []string, visit func(b *table.Batch, lines []int64) error) error

// wideVectorStart matches the beginning of a sparse vector whose size has enough digits to be wide.
var wideVectorStart = regexp.MustCompile(`\( *\d{4,} *, *[\[{]`)

// mayHaveWideText reports whether a text file with some head may be converted to sparse rows, which takes all of it.
func (hr *headReader) mayHaveWideText(head []byte) bool {
	return !hr.stored.sparse && hr.stored.name != "text" && (hr.policy.scoresSparseRows() || wideVectorStart.Match(head))
}

// hasWideStrings is mayHaveWideText for a typed file. It reads its first rows, and leaves errors to the scan.
func (p *columnPolicy) hasWideStrings(ctx context.Context, c columnSource) bool {
	found, _ := p.measureTyped(ctx, c, p.mayBeVector)
	return len(found.Widths) > 0
}

// openWideText returns a text split as sparse rows if a wide vector holds its features, and otherwise s. It takes
// over s.
func (d *decoder) openWideText(ctx context.Context, s *openSplit, id plan.SplitID) (*openSplit, error) {
	wide, err := d.policy.chooseWideText(s.header.measured, s.data.path)
	if wide.Vector == "" && err == nil {
		return s, nil
	}
	defer s.data.close() // read only
	if err != nil {
		return nil, err
	}
	sparse, err := d.convertWide(ctx, wide, s.header.measured, id, s.data, d.textCells(ctx, s))
	if err == nil {
		sparse.filtered = s.filtered
	}
	return sparse, err
}

// openWideStrings returns a typed file as sparse rows if wide vectors in strings hold its features, and otherwise nil.
func (d *decoder) openWideStrings(ctx context.Context, c columnSource, id plan.SplitID,
	f *textFile) (*openSplit, error) {
	inStrings, err := d.measureStrings(ctx, c.Schema().Fields)
	if err != nil || len(inStrings.Widths) == 0 {
		return nil, err
	}
	fields := slices.Clone(c.Schema().Fields)
	for i, f := range fields {
		fields[i].Width = 0 // readWide has decided against the vectors of Spark's own type
		if d.policy.mayBeVector(f) {
			fields[i].Width = inStrings.Widths[f.Name]
		}
	}
	wide, err := d.policy.chooseWideText(fields, f.path)
	if err != nil || wide.Vector == "" {
		return nil, err
	}
	if d.where != nil {
		return nil, noColumnsToFilter(f.path)
	}
	return d.convertWide(ctx, wide, fields, id, f, typedCells(ctx, c))
}

// chooseWideText is chooseWide for vectors in text. A job that lists one that it cannot have is an error.
func (p *columnPolicy) chooseWideText(fields []columnar.Field, path string) (WideColumns, error) {
	wide := p.chooseWide(fields, len(fields) == 2)
	if spec := &p.Spec; spec.Mentions(wide.Vector) && !p.asksForNumbers(wide.Vector) { // it is text or a category
		wide = WideColumns{}
	}
	for _, f := range fields {
		if f.Width > 0 && f.Name != wide.Vector && p.asksForNumbers(f.Name) && p.model() == nil {
			return wide, param.Errorf(param.Invalid, "%s: the vectors of column %s have %d elements, too many to be "+
				"transformed or combined with other features: set data.features=[{numeric: %s}], or leave them out",
				path, table.Quote(f.Name), f.Width, f.Name)
		}
	}
	return wide, nil
}

// textCells returns the cellScan of a csv or jsonl file.
func (d *decoder) textCells(ctx context.Context, s *openSplit) cellScan {
	return func(columns []string, visit func(*table.Batch, []int64) error) (err error) {
		h, sizes := s.header, d.sizes
		parse := (&jsonl.Parser{Want: columns}).Parse
		var cuts []int64
		if d.stored.quotes {
			p := &csv.Parser{Dialect: h.Dialect, Columns: h.Cells, Header: h.Header}
			p.Want = buffer.Map(columns, func(name string) int { return h.Positions.of(slices.Index(h.Names, name)) })
			if p.Quotes, cuts, err = s.header.cutQuoted(ctx, s.data, sizes, h.Dialect.Quotes, true); err != nil {
				return err
			}
			parse = p.Parse
		}
		var b table.Batch
		var at table.RowOffsets
		before := h.Lines
		return s.data.eachChunk(ctx, plan.SplitID{Parts: 1}, cuts, sizes, func(chunk lineRange) error {
			parse(&b, &at, chunk.text)
			err := visit(&b, buffer.Map(at.Lines, func(line uint32) int64 { return before + int64(line) }))
			if before += int64(at.Total); err == nil && chunk.tooLong {
				return errLongRow(s.data.path, before+1, sizes.line, cuts != nil)
			}
			return err
		})
	}
}

// typedCells returns the cellScan of a typed file.
func typedCells(ctx context.Context, c columnSource) cellScan {
	return func(columns []string, visit func(*table.Batch, []int64) error) error {
		want := buffer.Map(columns, func(name string) int { return positionOf(c.Schema().Fields, name) })
		for b := new(table.Batch); ; {
			err := errors.Join(context.Cause(ctx), c.NextTable(b, want))
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err == nil {
				err = visit(b, nil)
			}
			if err != nil {
				return err
			}
		}
	}
}

// positionOf returns the position of a field, or -1.
func positionOf(fields []columnar.Field, name string) int {
	return slices.IndexFunc(fields, func(f columnar.Field) bool { return f.Name == name })
}

// convertWide converts the rows of the file f, which has some fields, to libsvm text, and opens that.
func (d *decoder) convertWide(ctx context.Context, wide WideColumns, fields []columnar.Field, id plan.SplitID,
	f *textFile, scan cellScan) (*openSplit, error) {
	if id.Parts > 1 {
		return nil, errUndivided
	}
	w := wideWriter{WideColumns: wide, path: f.path, kept: len(d.policy.Keep), labelBits: d.policy.labelBits()}
	w.checkLabels = func(labels []float32) error { return d.policy.checkLabels(wide, f.path, labels) }
	w.size = fields[positionOf(fields, wide.Vector)].Width
	if m := d.policy.Fitted; m != nil && m.Columns > 0 && d.policy.Spec.Hash == nil {
		w.size = int(m.Columns)
	}
	columns := append([]string{wide.Vector}, d.policy.Keep...)
	if wide.Label != "" {
		columns = append(columns, wide.Label)
	}
	for _, name := range columns {
		if positionOf(fields, name) < 0 {
			return nil, param.Errorf(param.Invalid, "%s: has no column %s%s", f.path, table.Quote(name),
				columnsHint(wide.all))
		}
	}
	return d.convertToText(ctx, f.path, f.size, func(to io.Writer) (unpackedInfo, error) {
		u := unpackedInfo{Format: "libsvm", ZeroBased: true, Columns: int64(w.size), Schema: wide.all, Wide: wide}
		return u, w.convert(to, scan, columns)
	})
}

// wideWriter converts rows whose wide vectors are written as text, such as (262144,[7,90],[1.0,2.0]), to lines of libsvm.
// Each line has the line number of its row, for later messages.
type wideWriter struct {
	WideColumns
	path      string // of the file, for messages
	size      int    // the number of elements that each vector must have
	kept      int    // the number of columns whose cells are kept in the comment of each line
	labelBits int    // the precision of the labels: 32 or 64
	// checkLabels is called with the labels of the first batch. Its error ends the conversion.
	checkLabels func(labels []float32) error

	to     *bufio.Writer     // keeps its errors
	lines  int64             // the number of lines that have been written
	vector cell.SparseVector // that of the current row
}

// convert writes all rows of a file. columns are the vector, the kept columns, and the label if there is one.
func (w *wideWriter) convert(to io.Writer, scan cellScan, columns []string) error {
	w.to = bufio.NewWriter(to)
	if err := scan(columns, w.write); err != nil {
		return err
	}
	return w.to.Flush()
}

// write writes a batch whose columns are the vector, the kept ones, and the label if there is one.
func (w *wideWriter) write(b *table.Batch, lines []int64) error {
	first := w.lines == 0
	var line []byte
	var labels []float32
	for row := range b.Rows {
		for w.lines++; lines != nil && w.lines < lines[row]; w.lines++ {
			w.to.WriteByte('\n')
		}
		label, reason := w.parse(b, row)
		if reason != "" {
			return param.Errorf(param.Invalid, "%s:%d: %s", w.path, w.lines, reason)
		}
		labels = append(labels, float32(label))
		line = strconv.AppendFloat(line[:0], label, 'g', -1, w.labelBits)
		for _, e := range w.vector.Elements {
			line = strconv.AppendInt(append(line, ' '), int64(e.Index), 10)
			line = strconv.AppendFloat(append(line, ':'), e.Value, 'g', -1, 32)
		}
		w.to.Write(appendKept(append(line, '\n'), b.Columns[1:][:w.kept], row))
	}
	if !first {
		return nil
	}
	return w.checkLabels(labels)
}

// parse sets w.vector to that of a row, and returns its label, or the reason why it is malformed.
func (w *wideWriter) parse(b *table.Batch, row int) (label float64, reason string) {
	if len(b.Bad) > 0 && b.Bad[0].Row == row {
		return 0, b.Bad[0].Reason
	}
	err := w.vector.Parse(b.Columns[0].AppendText(nil, row))
	isMissing := func(e cell.Element) bool { return math.IsNaN(e.Value) }
	switch {
	case err != nil:
		return 0, table.WhyNoVector(w.Vector, err)
	case w.vector.Size == 0 || slices.ContainsFunc(w.vector.Elements, isMissing):
		return 0, "vector " + table.Quote(w.Vector) + " has missing values, which sparse rows do not support: " +
			"remove the row"
	case w.vector.Size != w.size:
		return 0, table.WhyBadLength(w.Vector, w.vector.Size, w.size)
	case w.Label == "":
		return 0, ""
	}
	text := b.Columns[len(b.Columns)-1].AppendText(nil, row)
	label, ok := decimal.Float64(text)
	if !ok {
		return 0, "label " + table.Quote(text) + " is not a number, which long vectors need: number the classes, as " +
			"Spark's StringIndexer does"
	}
	return label, ""
}
