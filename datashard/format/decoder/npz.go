package decoder

import (
	"bufio"
	"context"
	"io"

	"parley/datashard/format/bow"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/npz"
	"parley/datashard/format/sparseblock"
	"parley/datashard/rawfile"
	"parley/datashard/rowindex"
	"parley/internal/rows/batch"
)

// openNPZ decodes a sparse matrix of SciPy. It does not close f.
func (d *Decoder) openNPZ(ctx context.Context, f *rawfile.File) (*rowindex.OpenSplit, error) {
	m, err := npz.Open(f.Random(), f.Size, f.Path)
	if err != nil {
		return nil, err
	}
	entries := &bow.Entries{Name: f.Path, Rows: m.Rows, Count: m.Entries, Each: m.EachEntry, ByRows: m.ByRows()}
	if entries.Numbers, err = d.numberWords(ctx, f.Path, m.Columns); err != nil {
		return nil, err
	}
	runs := d.Spooler.NewSortedRuns()
	defer runs.Close()
	entries.Spill = d.spillTo(ctx, runs, f.Path)
	h := &fileheader.Header{Cells: sparseblock.Columns}
	h.Unpacked = fileheader.Unpacked{Format: "libsvm", SparseBlocks: true, Columns: m.Columns,
		Weighted: m.HasWeights(), Labeled: m.HasLabels()}
	index := new(rowindex.TableIndex)
	data, err := d.Spooler.Collect(f.Path, f.Size, func(to *bufio.Writer) error {
		w := index.NewSparseWriter(rowindex.SparseLayout{Base: h.Unpacked.Base(), Weighted: m.HasWeights()}, to)
		return d.openSidecar(ctx, d.Labels, func(file io.Reader, name string) error {
			var labels *bow.Labels
			if file != nil {
				labels = entries.Labels(file, name, d.number)
			}
			return writeMatrix(ctx, w, m, entries, labels)
		})
	})
	if err != nil {
		return nil, err
	}
	s := &rowindex.OpenSplit{Header: h, Data: data}
	s.Table = index.Split(s)
	return s, nil
}

// writeMatrix writes all rows of a matrix. Its own labels count only if labels is nil.
func writeMatrix(ctx context.Context, w *rowindex.SparseWriter, m *npz.Matrix, entries *bow.Entries,
	labels *bow.Labels) error {
	const batchSize = 1 << 15 // rows and values together
	rows := batch.CSR{Offsets: []uint32{0}}
	var exact []float64
	flush := func() error {
		err := w.Write(&rows, exact, nil)
		rows = batch.CSR{FirstRow: rows.FirstRow + int64(rows.Rows()), Labels: rows.Labels[:0], Weights: rows.Weights[:0],
			Offsets: rows.Offsets[:1], Columns: rows.Columns[:0], Values: rows.Values[:0]}
		exact = exact[:0]
		if err != nil {
			return err
		}
		return context.Cause(ctx)
	}
	err := entries.EachRow(func(columns []uint32, values []float32) error {
		label, weight, err := m.NextRow()
		if err == nil && labels != nil {
			label, err = labels.Next()
		}
		if err != nil {
			return err
		}
		exact = append(exact, label)
		rows.Labels = append(rows.Labels, float32(label))
		rows.Weights = append(rows.Weights, float32(weight))
		rows.Columns = append(rows.Columns, columns...)
		rows.Values = append(rows.Values, values...)
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Values)))
		if rows.Rows()+len(rows.Values) < batchSize {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}
