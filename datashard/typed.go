package datashard

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io"
	"runtime"
	"sync"

	"github.com/zeebo/xxh3"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
)

// The rows of Parquet and Arrow tables are decoded once, and kept as a sequence of blocks (table.Batch.AppendBlock). A
// shard is read as the whole blocks that it overlaps, so a block has up to blockRows rows. Data that is read in order
// has up to longBlockRows, since each value of a block's dictionaries is formatted, counted and looked up only once.
const blockRows, longBlockRows = 512, 1 << 15

// rowsPerBlock returns the most rows of a block of a file with the given size, of which some columns are read. No result
// depends on it.
func (d *decoder) rowsPerBlock(c columnSource, size int64, columns int) int {
	const mostCells, mostStoredBytes, leastBlocks = 1 << 20, 4 << 20, 64
	// Under older rules, the hash of a long integer depends on the others in its window of the file.
	if !d.inOrder || !d.policy.Spec.Rules.Has(compat.BinaryNumbers) || c.Rows() <= 0 || size <= 0 {
		return blockRows
	}
	rowBytes := float64(size) / float64(c.Rows())
	allRows := float64(d.storedBytes()) / rowBytes
	if allRows < plan.CodedRows {
		return blockRows
	}
	return max(blockRows, min(longBlockRows, mostCells/columns, int(mostStoredBytes/rowBytes), int(allRows/leastBlocks)))
}

// tableIndex describes the blocks of a split.
type tableIndex struct {
	Blocks []blockInfo
	Bytes  int64  // of the rows as csv
	Hash   uint64 // the sum of a rowsHash
	Filter filterCounts
}

type blockInfo struct {
	Rows, Bytes int64
	CRC         uint32
}

// split returns the split whose data are the blocks.
func (x *tableIndex) split(s *openSplit) *decodedSplit {
	var marks []rowMark
	var rows, size int64
	for _, b := range x.Blocks {
		marks = append(marks, rowMark{row: rows, offset: size, line: rows + 1, crc: b.CRC})
		rows, size = rows+b.Rows, size+b.Bytes
	}
	scan := splitScan{header: s.header, Rows: rows, Lines: rows, Hash: x.Hash}
	scan.Bytes = int64(len(csv.Header(s.header.Names, ','))) + x.Bytes
	return &decodedSplit{openSplit: s, scan: scan, marks: append(marks, rowMark{row: rows, offset: size})}
}

// tableLayout says how the rows of a typed file are stored and hashed.
type tableLayout struct {
	header  *fileHeader    // of the file
	want    []int          // the fields to store, which are the first columns of the header
	rows    int            // the most rows of a block
	numbers numberEncoding // how numbers count in the hash
}

// write decodes all rows of c, writes them as blocks, and sets x to their index.
func (x *tableIndex) write(ctx context.Context, c columnSource, layout tableLayout, to io.Writer) error {
	w := tableWriters.Get().(*tableWriter)
	defer tableWriters.Put(w)
	*w = tableWriter{header: layout.header, rows: layout.rows, lines: w.lines, block: w.block}
	w.lines.numbers = layout.numbers
	err := w.decode(ctx, c, layout.want, to)
	*x = w.tableIndex
	return err
}

// tableWriter stores, hashes and indexes the batches of a split.
type tableWriter struct {
	tableIndex
	header  *fileHeader
	rows    int // the most of a block
	hash    rowsHash
	encoder table.Encoder
	lines   csvLines
	block   []byte
}

// tableWriters keeps the buffers of lines and blocks, which each small file would otherwise grow anew.
var tableWriters = sync.Pool{New: func() any { return new(tableWriter) }}

// decode reads the columns want of all rows, which must be the first columns of the header, and writes them as blocks.
// Decoding and writing run in separate goroutines, so that even a file with a single split uses two cores.
func (w *tableWriter) decode(ctx context.Context, c columnSource, want []int, to io.Writer) error {
	c.KeepCodes(w.rows)
	n := batchesInFlight(c, w.rows*len(want))
	free, decoded := make(chan *table.Batch, n), make(chan *table.Batch, n)
	for range n {
		free <- &table.Batch{Float32: w.lines.numbers != asShortestText}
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
	w.Hash = w.hash.sum
	w.Filter = countsOf(c)
	return err
}

// readBatches fills free batches and passes them on, until the rows or the free batches end. It then closes decoded.
func readBatches(ctx context.Context, c columnSource, want []int, free, decoded chan *table.Batch) error {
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
func batchesInFlight(c columnSource, cells int) int {
	const mostCells = 2 << 20
	if _, plain := c.(*columnar.File); plain && runtime.GOMAXPROCS(0) > 1 {
		return max(1, min(4, mostCells/cells))
	}
	return 1
}

// add appends a batch as a block. Its rows are hashed as csv, so that a table has the data hash of the
// csv file that it was made of, unless numbers are taken by their bits.
func (w *tableWriter) add(b *table.Batch, to io.Writer) error {
	if b.Rows > blockRows { // writers stop using a dictionary when it gets large, although values still recur
		b = w.encoder.Encode(b)
	}
	w.lines.begin(b)
	for row := range b.Rows {
		line := w.lines.line(row, len(w.header.Names)-len(b.Columns))
		w.hash.add(xxh3.Hash(line))
		w.Bytes += int64(len(line))
	}
	w.block = b.AppendBlock(w.block[:0], 0, b.Rows)
	w.Blocks = append(w.Blocks, blockInfo{int64(b.Rows), int64(len(w.block)), crc32.Checksum(w.block, castagnoli)})
	_, err := to.Write(w.block)
	return err
}

// trimBlocks removes the rows that were not requested from an extent of typed blocks, which saves traffic when a shard
// is smaller than a block. all is the extent as a rowRun.
func trimBlocks(e *Extent, all rowRun, columns int) error {
	var b table.Batch
	want := table.FirstColumns(columns)
	e.Data = make([]byte, 0, min(int64(len(all.text)), int64(len(all.text))/e.heldRows()*2*all.rows))
	e.Skip = 0
	return eachBlock(all, func(run rowRun) error {
		if _, rows, _ := table.CutBlock(run.text); run.rows == int64(rows) {
			e.Data = append(e.Data, run.text...)
			return nil
		}
		if err := b.ReadBlock(run.text, want, int(run.skip), int(run.skip+run.rows)); err != nil {
			return run.malformed(err)
		}
		e.Data = b.AppendBlock(e.Data, 0, b.Rows)
		return nil
	})
}

// heldRows returns the rows of all typed blocks of an extent, including those that were not requested.
func (e *Extent) heldRows() (n int64) {
	for data := e.Data; ; {
		block, rows, err := table.CutBlock(data)
		if err != nil {
			return n
		}
		data, n = data[len(block):], n+int64(rows)
	}
}

// eachBlock calls each with a run for every block of an extent, which is given as one run.
func eachBlock(all rowRun, each func(rowRun) error) error {
	for data := all.text; all.rows > 0; {
		block, rows, err := table.CutBlock(data)
		if err != nil {
			return all.malformed(io.ErrUnexpectedEOF)
		}
		data = data[len(block):]
		if int64(rows) <= all.skip {
			all.skip -= int64(rows)
			continue
		}
		run := all
		run.text, run.rows = block, min(all.rows, int64(rows)-all.skip)
		if err := each(run); err != nil {
			return err
		}
		all.skip = 0
		all.rows -= run.rows
		all.first += run.rows
		all.line += run.rows
	}
	return nil
}

func (r *rowRun) malformed(err error) error {
	return param.Errorf(param.Corrupt, "%s:%d: the decoded rows from here on are corrupt: %w", r.file.path, r.line, err)
}

// readBlock sets r.table to columns of a run of typed rows. A row's line is its number.
func (r *rowParser) readBlock(run rowRun, columns []int) error {
	if err := r.table.ReadBlock(run.text, columns, int(run.skip), int(run.skip+run.rows)); err != nil {
		return run.malformed(err)
	}
	for row := range int(run.rows) {
		r.at.Add(0, row+1)
	}
	r.at.Total = int(run.rows)
	return nil
}

// typedLine returns a row of a run of typed rows as a line of csv, for messages.
func (r *rowRun) typedLine(row int) []byte {
	columns := table.FirstColumns(r.layout.Cells)
	var b table.Batch
	if b.ReadBlock(r.text, columns, int(r.skip)+row, int(r.skip)+row+1) != nil {
		return []byte{'\n'}
	}
	var lines csvLines
	lines.begin(&b)
	return lines.line(0, len(r.layout.Names)-len(columns))
}

// asText returns a column whose numbers or times are written as text.
func asText(c table.Column, rows int) table.Column {
	c.Expand()
	if c.Kind != table.Text {
		c.Rewrite(rows, c.AppendText)
	}
	return c
}
