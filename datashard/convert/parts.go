package convert

import (
	"bufio"
	"errors"
	"io"

	"parley/internal/rows/table"
)

// partWriter returns the writer of these columns: to a single file, or to several.
func (c *conversion) partWriter(columns []outputColumn) (TableWriter, error) {
	if c.parts == 0 {
		return c.cellWriter(columns)
	}
	c.result.Schema = schemaOf(columns)
	p := &partsWriter{c: c, columns: columns}
	return p, p.next()
}

// partsWriter writes the rows to several files, one after the other.
type partsWriter struct {
	c       *conversion
	columns []outputColumn
	part    int   // the number of files so far
	rows    int64 // written so far
	end     int64 // rows when the file is full
	file    io.Closer
	buffer  *bufio.Writer
	out     TableWriter
}

// next begins the next file.
func (p *partsWriter) next() error {
	file, err := p.c.create(p.part)
	if err != nil {
		return err
	}
	p.file, p.buffer = file, bufio.NewWriterSize(file, bufferBytes)
	p.c.w = p.buffer
	if p.out, err = p.c.cellWriter(p.columns); err != nil {
		return errors.Join(err, file.Close())
	}
	p.part++
	p.end = p.c.manifest.Rows * int64(p.part) / int64(p.c.parts)
	return nil
}

// Table implements TableWriter.
func (p *partsWriter) Table(b *table.Batch) error {
	for from := 0; from < b.Rows; {
		if p.rows == p.end && p.part < p.c.parts {
			if err := errors.Join(p.Close(), p.next()); err != nil {
				return err
			}
			continue // it may have no rows
		}
		to := min(b.Rows, from+int(p.end-p.rows))
		if err := p.out.Table(sliceBatch(b, from, to)); err != nil {
			return err
		}
		p.rows += int64(to - from)
		from = to
	}
	return nil
}

// Close ends the file.
func (p *partsWriter) Close() error {
	return errors.Join(p.out.Close(), p.buffer.Flush(), p.file.Close())
}

// sliceBatch returns some rows of a batch of Text columns, which share its memory. None of them is bad.
func sliceBatch(b *table.Batch, from, to int) *table.Batch {
	out := &table.Batch{Rows: to - from}
	for _, c := range b.Columns {
		if c.Missing != nil {
			c.Missing = c.Missing[from:to]
		}
		c.Start, c.End = c.Start[from:to], c.End[from:to]
		out.Columns = append(out.Columns, c)
	}
	return out
}
