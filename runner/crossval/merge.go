package crossval

import (
	"cmp"
	"encoding/csv"
	"errors"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
)

// exhausted is the row number of a cursor at the end of its file.
const exhausted = math.MaxInt64

// cursor is the current line of one fold's file.
type cursor struct {
	reader *csv.Reader
	cells  []string
	row    int64
}

func (c *cursor) next() (err error) {
	c.cells, err = c.reader.Read()
	if errors.Is(err, io.EOF) {
		c.row = exhausted
		return nil
	}
	if err == nil {
		c.row, err = strconv.ParseInt(c.cells[0], 10, 64)
	}
	return err
}

// Merge writes the lines of one or more files from Fold.Predict in the order of their row numbers.
func Merge(to io.Writer, paths []string) error {
	var cursors []*cursor
	var header []string
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close() // it is only read
		c := &cursor{reader: csv.NewReader(file)}
		c.reader.FieldsPerRecord = len(header)
		header, err = c.reader.Read()
		if err = cmp.Or(err, c.next()); err != nil {
			return err
		}
		cursors = append(cursors, c)
	}
	out := csv.NewWriter(to)
	err := out.Write(header)
	for err == nil {
		first := slices.MinFunc(cursors, func(a, b *cursor) int { return cmp.Compare(a.row, b.row) })
		if first.row == exhausted {
			out.Flush()
			return out.Error()
		}
		err = cmp.Or(out.Write(first.cells), first.next())
	}
	return err
}
