package rowindex

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/zeebo/xxh3"

	"parley/datashard/format"
	"parley/datashard/format/columnar"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/sparseblock"
	"parley/datashard/format/vectorcell"
	"parley/datashard/rowhash"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// sparseBlockValues is the number of nonzeros at which a block of sparse rows ends. It is small, since a sample reads
// a whole block for a few rows.
const sparseBlockValues = 1 << 13

// SparseLayout says how the sparse rows of a typed file are stored and hashed.
type SparseLayout struct {
	Base     libsvm.Base // of the file's ids
	Weighted bool        // the rows have weights
	// AsText hashes each row as a line of libsvm text, and takes a float32 label for the number that this line has. The
	// data hashes that releases up to 0.7.0 have stored need that.
	AsText      bool
	ExactLabels bool // such a line has all digits of a float64 label
}

// WriteSparse decodes all sparse rows of c, writes them as blocks, and sets x to their index. checkLabels is called
// with the labels of the first rows, and its error ends the work.
func (x *TableIndex) WriteSparse(ctx context.Context, c *columnar.File, layout SparseLayout,
	checkLabels func([]float32) error, to io.Writer) error {
	w := &sparseWriter{SparseLayout: layout, file: c}
	for ctx.Err() == nil {
		err := c.NextSparse(&w.rows)
		if errors.Is(err, io.EOF) {
			w.index.Hash = w.hash.Sum
			*x = w.index
			return nil
		}
		if err == nil && w.rows.FirstRow == 0 {
			err = checkLabels(w.rows.Labels)
		}
		if err == nil {
			err = w.write(to)
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// sparseWriter stores, hashes and indexes the batches of a sparse file.
type sparseWriter struct {
	SparseLayout
	file    *columnar.File
	index   TableIndex
	hash    rowhash.Hash
	encoder sparseblock.Encoder
	rows    batch.CSR // the current batch
	labels  []float64 // its labels, unrounded
	hashed  []byte    // the bytes of a row that are hashed
	block   []byte
}

// write appends the current batch.
func (w *sparseWriter) write(to io.Writer) error {
	rows := &w.rows
	w.labels = buffer.Resize(w.labels, rows.Rows())
	for i, label := range rows.Labels {
		w.labels[i] = w.file.ExactLabel(i)
		w.index.Labels.add(label, 1, 0, rows.FirstRow+int64(i)+1)
		if lo := rows.Offsets[i]; w.Base == libsvm.ZeroBased && lo < rows.Offsets[i+1] && rows.Columns[lo] == 0 {
			w.index.ZeroRows++
		}
		if w.AsText {
			w.hashLine(i)
		}
	}
	cells := w.encoder.Encode(rows, w.labels, w.file.Kept())
	if !w.AsText {
		w.hashCells(cells)
	}
	for from, end := 0, 1; end <= cells.Rows; end++ {
		if end < cells.Rows && end-from < format.BlockRows && rows.Offsets[end]-rows.Offsets[from] < sparseBlockValues {
			continue
		}
		w.block = cells.AppendBlock(w.block[:0], from, end)
		if err := w.index.addBlock(w.block, end-from, to); err != nil {
			return err
		}
		from = end
	}
	return nil
}

// hashCells hashes each row by the bits of its numbers, as docs/formats/data.md specifies.
func (w *sparseWriter) hashCells(cells *table.Batch) {
	for row := range cells.Rows {
		w.hashed = w.hashed[:0]
		for i := range cells.Columns {
			c := &cells.Columns[i]
			if c.Kind == table.Number {
				w.hashed = binary.LittleEndian.AppendUint64(w.hashed, math.Float64bits(c.Numbers[row]))
				continue
			}
			cell := c.Cell(row)
			w.hashed = binary.LittleEndian.AppendUint32(w.hashed, uint32(len(cell)))
			w.hashed = append(w.hashed, cell...)
		}
		// The base is the seed, since it changes the columns under data.hash.
		w.hash.Add(xxh3.HashSeed(w.hashed, uint64(w.Base)))
	}
	w.index.Bytes += w.rows.Bytes()
}

// hashLine hashes a row of the batch as text, and replaces its label by the one in that text.
func (w *sparseWriter) hashLine(row int) {
	line := libsvm.Append(w.hashed[:0], &w.rows, row, w.Base)
	end := bytes.IndexAny(line, " \n") // of the label
	if w.Weighted {
		line = slices.Insert(line, end, decimal.AppendFloat32([]byte{' '}, w.rows.Weights[row])...)
	}
	if w.ExactLabels && w.file.HasExactLabels() && w.labels[row] != 0 {
		line = slices.Replace(line, 0, end, table.AppendNumber(nil, w.labels[row])...)
	} else {
		w.labels[row], _ = decimal.Float64(line[:end]) // Append has written a number
	}
	w.hashed = vectorcell.AppendKept(line, w.file.Kept(), row)
	w.hash.Add(xxh3.Hash(w.hashed))
	w.index.Bytes += int64(len(w.hashed))
}
