package decoder

import (
	"context"
	"io"
	"slices"

	"parley/datashard/columnuse"
	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/vectorcell"
	"parley/datashard/rawfile"
	"parley/datashard/rowfilter"
	"parley/datashard/rowindex"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// Wide vectors that are written as text, such as (262144,[7,90],[1.0,2.0]), become lines of libsvm, like those that
// Parquet stores in Spark's own type.

// openWideText returns a text split as sparse rows if a wide vector holds its features, and otherwise s. It takes
// over s.
func (d *Decoder) openWideText(ctx context.Context, s *rowindex.OpenSplit,
	id plan.SplitID) (*rowindex.OpenSplit, error) {
	wide, err := d.Policy.ChooseWideText(s.Header.Measured, s.Data.Path)
	if wide.Vector == "" && err == nil {
		return s, nil
	}
	defer s.Data.Close() // read only
	if err != nil {
		return nil, err
	}
	sparse, err := d.convertWide(ctx, wide, s.Header.Measured, id, s.Data, d.textCells(ctx, s))
	if err == nil {
		sparse.Filtered = s.Filtered
	}
	return sparse, err
}

// openWideStrings returns a typed file as sparse rows if wide vectors in strings hold its features, and otherwise nil.
func (d *Decoder) openWideStrings(ctx context.Context, c columnar.Source, id plan.SplitID,
	f *rawfile.File) (*rowindex.OpenSplit, error) {
	inStrings, err := d.measureStrings(ctx, c.Schema().Fields)
	if err != nil || len(inStrings.Widths) == 0 {
		return nil, err
	}
	fields := slices.Clone(c.Schema().Fields)
	for i, f := range fields {
		fields[i].Width = 0 // ReadWide has decided against the vectors of Spark's own type
		if d.Policy.MayBeVector(f) {
			fields[i].Width = inStrings.Widths[f.Name]
		}
	}
	wide, err := d.Policy.ChooseWideText(fields, f.Path)
	if err != nil || wide.Vector == "" {
		return nil, err
	}
	if d.Where != nil {
		return nil, rowfilter.NoColumnsError(f.Path)
	}
	return d.convertWide(ctx, wide, fields, id, f, columnar.ScanCells(ctx, c))
}

// textCells returns the columnar.CellScan of a csv or jsonl file.
func (d *Decoder) textCells(ctx context.Context, s *rowindex.OpenSplit) columnar.CellScan {
	return func(columns []string, visit func(*table.Batch, []int64) error) (err error) {
		h := s.Header
		sizes := d.Sizes
		parse := (&jsonl.Parser{Want: columns}).Parse
		var cuts []int64
		if d.Stored.Quotes {
			p := &csv.Parser{Dialect: h.Dialect, Columns: h.Cells, Header: h.Pattern}
			p.Want = buffer.Map(columns, func(name string) int { return h.Positions.Of(slices.Index(h.Names, name)) })
			if p.Quotes, cuts, err = s.Header.CutQuoted(ctx, s.Data, sizes, h.Dialect.Quotes, true); err != nil {
				return err
			}
			parse = p.Parse
		}
		var b table.Batch
		var at table.RowOffsets
		before := h.Lines
		return s.Data.EachChunk(ctx, plan.SplitID{Parts: 1}, cuts, sizes, func(chunk rawfile.Lines) error {
			parse(&b, &at, chunk.Text)
			err := visit(&b, buffer.Map(at.Lines, func(line uint32) int64 { return before + int64(line) }))
			if before += int64(at.Total); err == nil && chunk.TooLong {
				return rawfile.LongRowError(s.Data.Path, before+1, sizes.Line, cuts != nil)
			}
			return err
		})
	}
}

// convertWide converts the rows of the file f, which has some fields, to libsvm text, and opens that.
func (d *Decoder) convertWide(ctx context.Context, wide vectorcell.WideColumns, fields []columnar.Field,
	id plan.SplitID,
	f *rawfile.File, scan columnar.CellScan) (*rowindex.OpenSplit, error) {
	if id.Parts > 1 {
		return nil, rowindex.ErrUndivided
	}
	w := vectorcell.WideWriter{WideColumns: wide, Path: f.Path, Kept: len(d.Policy.Keep),
		LabelBits: d.Policy.LabelBits()}
	w.CheckLabels = func(labels []float32) error { return d.Policy.CheckWideLabels(wide, f.Path, labels) }
	w.Size = fields[columnar.PositionOf(fields, wide.Vector)].Width
	if m := d.Policy.Fitted; m != nil && m.Columns > 0 && d.Policy.Spec.Hash == nil {
		w.Size = int(m.Columns)
	}
	columns := append([]string{wide.Vector}, d.Policy.Keep...)
	if wide.Label != "" {
		columns = append(columns, wide.Label)
	}
	for _, name := range columns {
		if columnar.PositionOf(fields, name) < 0 {
			return nil, param.Errorf(param.Invalid, "%s: has no column %s%s", f.Path, table.Quote(name),
				columnuse.ColumnsHint(wide.All))
		}
	}
	return d.convertToText(ctx, f.Path, f.Size, func(to io.Writer) (fileheader.Unpacked, error) {
		u := fileheader.Unpacked{Format: "libsvm", ZeroBased: true, Columns: int64(w.Size), Schema: wide.All,
			Wide: wide}
		return u, w.Convert(to, scan, columns)
	})
}
