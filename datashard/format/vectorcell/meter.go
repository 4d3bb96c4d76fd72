package vectorcell

import (
	"errors"
	"io"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
)

// measuredElements is how many elements of lists, from the beginning of a dataset, decide the length of its vectors.
// Since that does not depend on the files, all of them get the same columns. A list counts for at most 100, so these
// are 1,000 long lists, and enough short ones to find the rare baskets with more items.
const measuredElements = 100_000

// Meter counts the lengths of lists, until it has seen enough of them.
type Meter struct {
	column  string            // the name of the column
	left    int               // how many more elements are enough
	Lengths table.ListLengths // the result so far
}

// NewMeter returns a meter for the lists of numbers in a column.
func NewMeter(column string) *Meter {
	return &Meter{column: column, left: measuredElements, Lengths: table.ListLengths{}}
}

// Done reports whether the meter has seen enough lists.
func (m *Meter) Done() bool { return m.left <= 0 }

// Read counts the lists of the next file, until it ends or the meter is done.
func (m *Meter) Read(c columnar.Source) error {
	isList := func(f columnar.Field) bool { return f.Name == m.column && f.List.HasNumbers() }
	field := slices.IndexFunc(c.Schema().Fields, isList)
	for b := new(table.Batch); field >= 0 && m.left > 0; {
		c.ReadLists(field)
		if err := c.NextTable(b, []int{field}); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		for row := 0; row < b.Rows && m.left > 0; row++ {
			if length := len(columnar.Numbers(b.Columns[0].Cell(row))); length > 0 {
				m.Lengths[length]++
				m.left -= min(length, 100)
			}
		}
	}
	return nil
}

// TextVectors says which columns of text seem to hold vectors, such as [0.1, 0.2] or (30,[1,4],[0.5,2.0]).
type TextVectors struct {
	Lengths map[string]int `json:",omitempty"` // of the vectors whose elements can be columns
	Widths  map[string]int `json:",omitempty"` // of those that can only be read as sparse rows
}
