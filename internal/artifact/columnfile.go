package artifact

import (
	"fmt"

	"parley/internal/linalg/buffer"
	"parley/internal/storage/scratch"
)

// ColumnFile is a temporary copy of a model's parameters in which those of each column are adjacent. The file of a topic
// model has them a topic apart, so even a few documents would touch nearly all pages of a mapping. The copy has no name,
// and disappears when it is collected. It is safe for concurrent use.
type ColumnFile struct {
	// Tail has the parameters behind the last column, in the order of their keys.
	Tail  []float32
	file  *scratch.File
	width int
}

// CopyColumns makes a ColumnFile in a directory, or in scratch.TempDir for "", in bounded memory.
func (m *Model) CopyColumns(dir string) (*ColumnFile, error) {
	l := m.Layout()
	file, err := scratch.Create(dir, 4*int64(l.TailKey()))
	if err != nil {
		return nil, err
	}
	c := &ColumnFile{Tail: make([]float32, l.Tail), file: file, width: l.Width}
	if err := c.fill(m); err != nil {
		file.Close()
		return nil, err
	}
	return c, nil
}

func (c *ColumnFile) fill(m *Model) error {
	r, err := m.openKeys(tileValues)
	if err != nil {
		return err
	}
	defer r.file.Close()
	tile := make([]float32, r.step*c.width)
	for first := 0; first < int(m.Columns); first += r.step {
		columns := tile[:min(r.step, int(m.Columns)-first)*c.width]
		if err := r.readColumns(columns, first); err != nil {
			return err
		}
		if _, err := c.file.Write(buffer.View[byte](columns)); err != nil {
			return err
		}
	}
	if err := c.file.Flush(); err != nil {
		return err
	}
	return r.file.ReadTail(c.Tail, r.layout)
}

// Gather fills dst with the parameters of the given columns, column by column.
func (c *ColumnFile) Gather(dst []float32, columns []uint32) error {
	for len(columns) > 0 {
		n := 1 // adjacent columns are read together
		for n < len(columns) && columns[n] == columns[n-1]+1 {
			n++
		}
		_, err := c.file.ReadAt(buffer.View[byte](dst[:n*c.width]), 4*int64(columns[0])*int64(c.width))
		if err != nil {
			return fmt.Errorf("temporary copy of the model: %w", err)
		}
		dst, columns = dst[n*c.width:], columns[n:]
	}
	return nil
}
