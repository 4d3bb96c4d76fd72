package rowindex

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"slices"

	"github.com/zeebo/xxh3"

	"parley/datashard/format"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/sparseblock"
	"parley/datashard/format/vectorcell"
	"parley/datashard/rowhash"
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
	ExactLabels bool // such a line has all digits of a label, which the file stores as float64
	// Spelled says that the caller passes the text of each row to HashLine, before it writes the row.
	Spelled bool `json:"-"`
}

// SparseWriter stores, hashes and indexes the sparse rows of a split.
type SparseWriter struct {
	SparseLayout
	to      io.Writer
	index   *TableIndex
	encoder sparseblock.Encoder
	hash    rowhash.Hash
	hashed  []byte // the bytes of a row that are hashed
	block   []byte
}

// NewSparseWriter returns a writer of blocks. It empties x, which is the index of all that has been written.
func (x *TableIndex) NewSparseWriter(layout SparseLayout, to io.Writer) *SparseWriter {
	*x = TableIndex{}
	return &SparseWriter{SparseLayout: layout, to: to, index: x}
}

// Write appends the next rows. labels has their labels before rounding, and may be changed. kept has their kept cells.
func (w *SparseWriter) Write(rows *batch.CSR, labels []float64, kept []table.Column) error {
	for i, label := range rows.Labels {
		w.index.Labels.add(label, 1, 0, rows.FirstRow+int64(i)+1)
		if lo := rows.Offsets[i]; w.Base == libsvm.ZeroBased && lo < rows.Offsets[i+1] && rows.Columns[lo] == 0 {
			w.index.ZeroRows++
		}
		if w.AsText {
			w.hashAsText(rows, labels, kept, i)
		}
	}
	cells := w.encoder.Encode(rows, labels, kept)
	if !w.AsText && !w.Spelled {
		w.hashCells(cells)
		w.index.Bytes += rows.Bytes()
	}
	w.index.Hash = w.hash.Sum
	for from, end := 0, 1; end <= cells.Rows; end++ {
		if end < cells.Rows && end-from < format.BlockRows && rows.Offsets[end]-rows.Offsets[from] < sparseBlockValues {
			continue
		}
		w.block = cells.AppendBlock(w.block[:0], from, end)
		if err := w.index.addBlock(w.block, end-from, w.to); err != nil {
			return err
		}
		from = end
	}
	return nil
}

// hashCells hashes each row by the bits of its numbers, as docs/formats/data.md specifies.
func (w *SparseWriter) hashCells(cells *table.Batch) {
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
}

// hashAsText hashes a row of the batch as text, and replaces its label by the one in that text.
func (w *SparseWriter) hashAsText(rows *batch.CSR, labels []float64, kept []table.Column, row int) {
	line := libsvm.Append(w.hashed[:0], rows, row, w.Base)
	end := bytes.IndexAny(line, " \n") // of the label
	if w.Weighted {
		line = slices.Insert(line, end, decimal.AppendFloat32([]byte{' '}, rows.Weights[row])...)
	}
	if w.ExactLabels && labels[row] != 0 {
		line = slices.Replace(line, 0, end, table.AppendNumber(nil, labels[row])...)
	} else {
		labels[row], _ = decimal.Float64(line[:end]) // Append has written a number
	}
	w.hashed = vectorcell.AppendKept(line, kept, row)
	w.HashLine(w.hashed)
}

// HashLine hashes the next row as a line of libsvm text.
func (w *SparseWriter) HashLine(line []byte) {
	w.hash.Add(xxh3.Hash(line))
	w.index.Bytes += int64(len(line))
}
