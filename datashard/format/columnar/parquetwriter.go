package columnar

import (
	"encoding/binary"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// A row group is ended when it reaches one of these limits. A single row may exceed parquetBytes.
const (
	parquetRows  = 128 << 10
	parquetBytes = 128 << 20
)

// chunkRows is how many rows of one column are written before the writer moves on to the next column.
const chunkRows = 1024

// parquetWriter writes a Parquet file. It has a chunkWriter for each column, which holds that column's compressed pages
// until the row group is complete.
type parquetWriter struct {
	writerState
	out     io.Writer
	offset  int64 // in the file
	columns []*chunkWriter
	cells   []cellWriter // of a table, by column
	packer  *zstd.Encoder
	pending int // rows in the row group
	meta    format.FileMetaData
}

// NewParquetWriter returns a writer of a Parquet file, compressed with zstd. The types of its
// columns are in writetypes.go. Times have microseconds, as Spark rejects finer ones. Missing
// cells become null. It holds one row group of up to 131,072 rows in memory, compressed.
func NewParquetWriter(w io.Writer, s Schema) (Writer, error) {
	p, err := newWriterState(s)
	if err != nil {
		return nil, err
	}
	packer, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false))
	if err != nil {
		return nil, err
	}
	f := &parquetWriter{writerState: p, out: w, packer: packer}
	f.describe()
	keys, texts := p.metadata()
	for i, key := range keys {
		f.meta.KeyValueMetadata = append(f.meta.KeyValueMetadata, format.KeyValue{Key: key, Value: texts[i]})
	}
	if schema, err := p.arrowSchema(); err != nil {
		return nil, err
	} else if schema != "" {
		f.meta.KeyValueMetadata = append(f.meta.KeyValueMetadata, format.KeyValue{Key: "ARROW:schema", Value: schema})
	}
	return f, f.write([]byte(parquetMagic))
}

func (w *parquetWriter) write(b []byte) error {
	n, err := w.out.Write(b)
	w.offset += int64(n)
	return err
}

// Table implements [Writer].
func (w *parquetWriter) Table(b *table.Batch) error {
	if err := w.checkTable(b); err != nil {
		return err
	}
	for start := 0; start < b.Rows; start += chunkRows {
		if err := w.tableRows(b, start, min(start+chunkRows, b.Rows)); err != nil {
			return err
		}
	}
	w.rows += int64(b.Rows)
	return nil
}

func (w *parquetWriter) tableRows(b *table.Batch, start, end int) error {
	written := 0
	for i := range b.Columns {
		c, to, write := &b.Columns[i], w.columns[i], w.cells[i]
		written = 0
		for row := start; row < end; row++ {
			if len(b.Bad) > 0 && b.Bad.Has(row) {
				continue
			}
			written++
			if to.isList {
				to.repeat.add(false)
			}
			is := !c.IsMissing(row)
			if to.define.add(is); !is {
				continue
			}
			if !write(c, row) {
				return w.errCellType(i, c, row)
			}
		}
	}
	return w.finishRows(written)
}

// Sparse implements [Writer].
func (w *parquetWriter) Sparse(rows *batch.CSR) error {
	if err := w.checkSparse(rows); err != nil {
		return err
	}
	for start := 0; start < rows.Rows(); start += chunkRows {
		if err := w.sparseRows(rows, start, min(start+chunkRows, rows.Rows())); err != nil {
			return err
		}
	}
	return nil
}

func (w *parquetWriter) sparseRows(rows *batch.CSR, start, end int) error {
	rest := w.columns
	next := func() *chunkWriter {
		c := rest[0]
		rest = rest[1:]
		return c
	}
	floats := func(at func(i int) float32) {
		c := next()
		for row := start; row < end; row++ {
			c.define.add(true)
			c.float(at(row))
		}
	}
	floats(func(i int) float32 { return rows.Labels[i] })
	if w.weight {
		floats(func(i int) float32 { return float32(batch.Weight(rows.Weights, i)) })
	}
	if w.exposure {
		floats(func(i int) float32 { return float32(batch.Weight(rows.Exposure, i)) })
	}
	offsets := rows.Offsets[start : end+1]
	indices, values, base := next(), next(), w.base()
	indices.lists(offsets)
	values.lists(offsets)
	for i := offsets[0]; i < offsets[len(offsets)-1]; i++ {
		indices.ints = append(indices.ints, int32(rows.Columns[i]+base))
		values.float(rows.Values[i])
	}
	return w.finishRows(end - start)
}

// finishRows counts rows, and ends the pages and the row group that are full.
func (w *parquetWriter) finishRows(n int) error {
	w.pending += n
	bytes := 0
	for _, c := range w.columns {
		if c.size() >= pageBytes {
			if err := c.endPage(w.packer); err != nil {
				return err
			}
		}
		bytes += c.unpacked + c.size()
	}
	if w.pending < parquetRows && bytes < parquetBytes {
		return nil
	}
	return w.endGroup()
}

// endGroup writes the row group, if it has rows.
func (w *parquetWriter) endGroup() error {
	if w.pending == 0 {
		return nil
	}
	group := format.RowGroup{NumRows: int64(w.pending), FileOffset: w.offset, Ordinal: int16(len(w.meta.RowGroups))}
	for _, c := range w.columns {
		meta, pages, err := c.end(w.packer, w.offset)
		if err != nil {
			return err
		}
		for _, part := range pages {
			if err := w.write(part); err != nil {
				return err
			}
		}
		group.TotalByteSize += meta.TotalUncompressedSize
		group.TotalCompressedSize += meta.TotalCompressedSize
		group.Columns = append(group.Columns, format.ColumnChunk{MetaData: meta})
		c.reset()
	}
	w.meta.RowGroups = append(w.meta.RowGroups, group)
	w.meta.NumRows += group.NumRows
	w.pending = 0
	return nil
}

// Close implements [Writer].
func (w *parquetWriter) Close() error {
	if err := w.endGroup(); err != nil {
		return err
	}
	w.meta.Version, w.meta.CreatedBy = 2, "parley"
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), &w.meta)
	if err != nil {
		return err
	}
	footer = binary.LittleEndian.AppendUint32(footer, uint32(len(footer)))
	return w.write(append(footer, parquetMagic...))
}
