package rowindex

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"runtime"
	"sync"

	"github.com/zeebo/xxh3"

	"parley/datashard/format"
	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/fileheader"
	"parley/datashard/rowfilter"
	"parley/datashard/rowhash"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
)

// TableIndex describes the blocks of a split.
type TableIndex struct {
	Blocks []blockInfo      // in order
	Bytes  int64            // of the rows as csv, or of sparse rows in memory
	Hash   uint64           // the sum of a rowhash.Hash
	Filter rowfilter.Counts // what data.where has left out

	// Only sparse rows have these, as in Scan.
	Labels   LabelCounts `json:",omitzero"`
	ZeroRows int64       `json:",omitempty"`
}

// addBlock writes a block of some rows, and notes it.
func (x *TableIndex) addBlock(block []byte, rows int, to io.Writer) error {
	x.Blocks = append(x.Blocks, blockInfo{int64(rows), int64(len(block)), crc32.Checksum(block, rowhash.Castagnoli)})
	_, err := to.Write(block)
	return err
}

type blockInfo struct {
	Rows, Bytes int64
	CRC         uint32
}

// Split returns the split whose data are the blocks.
func (x *TableIndex) Split(s *OpenSplit) *DecodedSplit {
	var marks []Mark
	var rows, size int64
	for _, b := range x.Blocks {
		marks = append(marks, Mark{Row: rows, Offset: size, Line: rows + 1, CRC: b.CRC})
		rows, size = rows+b.Rows, size+b.Bytes
	}
	scan := Scan{Header: s.Header, Rows: rows, Lines: rows, Hash: x.Hash, Bytes: x.Bytes,
		Labels: x.Labels, ZeroID: x.ZeroRows > 0, ZeroRows: x.ZeroRows}
	if !s.Header.Unpacked.SparseBlocks {
		scan.Bytes += int64(len(csv.Header(s.Header.Names, ',')))
	}
	return &DecodedSplit{OpenSplit: s, Scan: scan, Marks: append(marks, Mark{Row: rows, Offset: size})}
}

// TableLayout says how the rows of a typed file are stored and hashed.
type TableLayout struct {
	Header  *fileheader.Header     // of the file
	Want    []int                  // the fields to store, which are the first columns of the header
	Rows    int                    // the most rows of a block
	Numbers rowhash.NumberEncoding // how numbers count in the hash
}

// Write decodes all rows of c, writes them as blocks, and sets x to their index.
func (x *TableIndex) Write(ctx context.Context, c columnar.Source, layout TableLayout, to io.Writer) error {
	w := tableWriters.Get().(*tableWriter)
	defer tableWriters.Put(w)
	*w = tableWriter{header: layout.Header, rows: layout.Rows, lines: w.lines, block: w.block}
	w.lines.Numbers = layout.Numbers
	err := w.decode(ctx, c, layout.Want, to)
	*x = w.TableIndex
	return err
}

// tableWriter stores, hashes and indexes the batches of a split.
type tableWriter struct {
	TableIndex
	header  *fileheader.Header
	rows    int // the most of a block
	hash    rowhash.Hash
	encoder table.Encoder
	lines   rowhash.CSVLines
	block   []byte
}

// tableWriters keeps the buffers of lines and blocks, which each small file would otherwise grow anew.
var tableWriters = sync.Pool{New: func() any { return new(tableWriter) }}

// decode reads the columns want of all rows, which must be the first columns of the header, and writes them as blocks.
// Decoding and writing run in separate goroutines, so that even a file with a single split uses two cores.
func (w *tableWriter) decode(ctx context.Context, c columnar.Source, want []int, to io.Writer) error {
	c.KeepCodes(w.rows)
	n := batchesInFlight(c, w.rows*len(want))
	free := make(chan *table.Batch, n)
	decoded := make(chan *table.Batch, n)
	for range n {
		free <- &table.Batch{Float32: w.lines.Numbers != rowhash.AsShortestText}
	}
	writing := panics.NewGroup()
	writing.Go(func() error {
		defer close(free)
		for b := range decoded {
			if err := w.add(b, to); err != nil {
				return err
			}
			free <- b
		}
		return nil
	})
	err := cmp.Or(readBatches(ctx, c, want, free, decoded), writing.Wait(), context.Cause(ctx))
	w.Hash = w.hash.Sum
	w.Filter = rowfilter.CountsOf(c)
	return err
}

// readBatches fills free batches and passes them on, until the rows or the free batches end. It then closes decoded.
func readBatches(ctx context.Context, c columnar.Source, want []int, free, decoded chan *table.Batch) error {
	defer close(decoded)
	for b := range free {
		if err := c.NextTable(b, want); errors.Is(err, io.EOF) || ctx.Err() != nil {
			break
		} else if err != nil {
			return err
		}
		decoded <- b
	}
	return nil
}

// batchesInFlight returns how many decoded batches of so many cells may be in use at once. It is 1 for all
// sources but plain files, since their batches share memory.
func batchesInFlight(c columnar.Source, cells int) int {
	const mostCells = 2 << 20
	if _, plain := c.(*columnar.File); plain && runtime.GOMAXPROCS(0) > 1 {
		return max(1, min(4, mostCells/cells))
	}
	return 1
}

// add appends a batch as a block. Its rows are hashed as csv, so that a table has the data hash of the
// csv file that it was made of, unless numbers are taken by their bits.
func (w *tableWriter) add(b *table.Batch, to io.Writer) error {
	if b.Rows > format.BlockRows { // writers stop using a dictionary when it gets large, although values still recur
		b = w.encoder.Encode(b)
	}
	w.lines.Begin(b)
	for row := range b.Rows {
		line := w.lines.Line(row, len(w.header.Names)-len(b.Columns))
		w.hash.Add(xxh3.Hash(line))
		w.Bytes += int64(len(line))
	}
	w.block = b.AppendBlock(w.block[:0], 0, b.Rows)
	return w.addBlock(w.block, b.Rows, to)
}
