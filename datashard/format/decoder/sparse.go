package decoder

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strconv"

	"parley/datashard/format/columnar"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/sparseblock"
	"parley/datashard/format/vectorcell"
	"parley/datashard/rawfile"
	"parley/datashard/rowindex"
	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// This file converts the sparse rows of Arrow and Parquet files, and those of a matrix, to package sparseblock's blocks.

// sparseSplit returns the split of some blocks, whose rows have kept cells besides their features.
func sparseSplit(u fileheader.Unpacked, kept int, data *rawfile.File, index *rowindex.TableIndex) *rowindex.OpenSplit {
	u.Format = "libsvm"
	u.SparseBlocks = true
	s := &rowindex.OpenSplit{Header: &fileheader.Header{Cells: sparseblock.Columns + kept, Unpacked: u}, Data: data}
	s.Table = index.Split(s)
	return s
}

// openSparse decodes the sparse rows of a file.
func (d *Decoder) openSparse(ctx context.Context, c *columnar.File, wide vectorcell.WideColumns, id plan.SplitID,
	f *rawfile.File) (*rowindex.OpenSplit, error) {
	schema := c.Schema()
	has := func(name string) bool { return wide.Vector == "" && columnar.PositionOf(schema.Fields, name) >= 0 }
	if has("exposure") {
		return nil, param.Errorf(param.Invalid, "%s: the exposure column of sparse rows is not supported: remove it",
			f.Path)
	}
	u := fileheader.Unpacked{ZeroBased: schema.ZeroBased, Weighted: has("weight"), Columns: schema.Columns,
		Schema: wide.All, Wide: wide}
	kept := 0
	if wide.Vector != "" {
		kept = len(d.Policy.Keep)
	}
	layout := rowindex.SparseLayout{Base: u.Base(), Weighted: u.Weighted,
		AsText: d.Policy.Spec.Rules.IsFrozen() && !d.LocalHash, ExactLabels: c.HasExactLabels() && d.Policy.LabelBits() == 64}
	index := new(rowindex.TableIndex)
	data, err := d.convertOnce(conversion{id: id, size: f.Size, index: index,
		settings: []any{layout, wide, d.Policy.Keep, d.Policy.Spec.Label},
		write: func(to *bufio.Writer) error {
			return d.writeSparse(ctx, index.NewSparseWriter(layout, to), c, wide, f.Path)
		}})
	if err != nil {
		return nil, err
	}
	return sparseSplit(u, kept, data, index), nil
}

// writeSparse writes all sparse rows of a file.
func (d *Decoder) writeSparse(ctx context.Context, w *rowindex.SparseWriter, c *columnar.File,
	wide vectorcell.WideColumns, path string) error {
	var rows batch.CSR
	for ctx.Err() == nil {
		err := c.NextSparse(&rows)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && rows.FirstRow == 0 {
			err = d.Policy.CheckWideLabels(wide, path, rows.Labels)
		}
		if err == nil {
			err = w.Write(&rows, c.ExactLabels(), c.Kept())
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// openMatrix decodes a file of a format that is converted. It does not close f.
func (d *Decoder) openMatrix(ctx context.Context, f *rawfile.File) (s *rowindex.OpenSplit, err error) {
	size := f.Size
	if !d.Stored.Binary {
		if f, err = d.decodeUnlessIDX(ctx, f); err != nil {
			return nil, err
		}
		defer f.Close() // read only
	}
	m, err := matrixOpeners[d.Stored.Name](d, ctx, f)
	if err != nil {
		return nil, err
	}
	layout := rowindex.SparseLayout{Base: libsvm.OneBased, Weighted: m.Weighted, Spelled: m.spell != nil && !d.LocalHash}
	index := new(rowindex.TableIndex)
	data, err := d.Spooler.Collect(f.Path, size, func(to *bufio.Writer) error {
		w := &matrixWriter{SparseWriter: index.NewSparseWriter(layout, to), matrix: m}
		return d.openSidecar(ctx, d.Labels, func(r io.Reader, name string) error { return w.writeAll(ctx, r, name) })
	})
	if err != nil {
		return nil, err
	}
	return sparseSplit(m.Unpacked, 0, data, index), nil
}

// matrixWriter writes the rows of a matrix in batches.
type matrixWriter struct {
	*rowindex.SparseWriter
	matrix *matrix
	labels labelReader // nil without a file of labels
	rows   batch.CSR
	exact  []float64 // their labels before rounding
	line   []byte
}

// writeAll writes all rows. labels, unless it is nil, replaces the matrix's own labels, and name is that of its file.
func (w *matrixWriter) writeAll(ctx context.Context, labels io.Reader, name string) (err error) {
	const batchSize = 1 << 15 // rows and values together
	if labels != nil {
		if w.labels, err = w.matrix.labels(labels, name); err != nil {
			return err
		}
	}
	w.rows.Offsets = []uint32{0}
	err = w.matrix.eachRow(func(columns []uint32, values []float64) error {
		if err := w.addRow(columns, values); err != nil || w.rows.Rows()+len(w.rows.Values) < batchSize {
			return err
		}
		return w.flush(ctx)
	})
	if err == nil && w.labels != nil {
		err = w.labels.End()
	}
	if err != nil {
		return err
	}
	return w.flush(ctx)
}

func (w *matrixWriter) addRow(columns []uint32, values []float64) (err error) {
	label, weight := 0.0, 1.0
	if w.matrix.ownLabels != nil {
		if label, weight, err = w.matrix.ownLabels(); err != nil {
			return err
		}
	}
	w.line = append(w.line[:0], '0')
	if w.labels != nil {
		text, err := w.labels.Next()
		if err != nil {
			return err
		}
		label, _ = decimal.Float64(text) // Next has checked it
		w.line = append(w.line[:0], text...)
	}
	if w.Spelled {
		for i, column := range columns {
			w.line = strconv.AppendUint(append(w.line, ' '), uint64(column)+1, 10)
			w.line = w.matrix.spell(append(w.line, ':'), values[i])
		}
		w.line = append(w.line, '\n')
		w.HashLine(w.line)
	}
	rows := &w.rows
	for i, value := range values {
		if x := float32(value); x != 0 {
			rows.Columns = append(rows.Columns, columns[i])
			rows.Values = append(rows.Values, x)
		}
	}
	w.exact = append(w.exact, label)
	rows.Labels = append(rows.Labels, float32(label))
	rows.Weights = append(rows.Weights, float32(weight))
	rows.Offsets = append(rows.Offsets, uint32(len(rows.Values)))
	return nil
}

func (w *matrixWriter) flush(ctx context.Context) error {
	rows := &w.rows
	if err := w.Write(rows, w.exact, nil); err != nil {
		return err
	}
	*rows = batch.CSR{FirstRow: rows.FirstRow + int64(rows.Rows()), Labels: rows.Labels[:0], Weights: rows.Weights[:0],
		Offsets: rows.Offsets[:1], Columns: rows.Columns[:0], Values: rows.Values[:0]}
	w.exact = w.exact[:0]
	return context.Cause(ctx)
}
