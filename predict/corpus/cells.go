package corpus

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"slices"

	"parley/internal/rows/table"
	"parley/predict/offline"
	"parley/predict/scoring"
)

// Kept returns the cells of some rows, counted from 0, in the columns Input.Keep, as scoring.KeptValues formats them.
func (c *Corpus) Kept(ctx context.Context, found []int64, asJSON bool) ([][]string, error) {
	if len(c.Input.Keep) == 0 {
		return make([][]string, len(found)), nil
	}
	return c.lookup(ctx, fmt.Sprint("kept-", asJSON), found, func(add func([]string)) error {
		return scoring.KeptValues(ctx, c.data, asJSON, add)
	})
}

// Beginnings returns, for each row in found, the first length bytes of its cells in the named columns. Names that the
// data lacks are skipped.
func (c *Corpus) Beginnings(ctx context.Context, found []int64, length int, names ...string) ([][]string, error) {
	return c.lookup(ctx, "beginnings-"+c.key(fmt.Sprint(length, names)), found, func(add func([]string)) error {
		var columns []int
		for _, name := range names {
			if i := slices.Index(c.data.Data().Schema().Columns(), name); i >= 0 && !slices.Contains(columns, i) {
				columns = append(columns, i)
			}
		}
		if columns == nil {
			return nil
		}
		return c.data.Data().Cells(ctx, columns, func(b *table.Batch, _ int64) error {
			for row := range b.Rows {
				cells := make([]string, len(columns))
				for i := range cells {
					cell := bytes.TrimSpace(b.Columns[i].AppendText(nil, row))
					cells[i] = string(bytes.ToValidUTF8(cell[:min(len(cell), length)], nil))
				}
				add(cells)
			}
			return nil
		})
	})
}

// lookup returns the rows in found from the cached table with the given name. On a cache miss it calls scan, which must
// pass every row of the table to add, in order, and caches these rows.
func (c *Corpus) lookup(ctx context.Context, name string, found []int64, scan func(add func([]string)) error) ([][]string, error) {
	cells := make([][]string, len(found))
	wanted := map[int64][]int{} // positions in found, by block
	for i, row := range found {
		block := row / offline.BatchRows
		wanted[block] = append(wanted[block], i)
	}
	pick := func(block int64, rows [][]string) {
		for _, i := range wanted[block] {
			cells[i] = rows[found[i]%offline.BatchRows]
		}
		delete(wanted, block)
	}
	for block := range wanted {
		var rows [][]string
		entry := c.Cache.Load(c.filesKey, fmt.Sprint(name, "-", block), nil)
		if gob.NewDecoder(bytes.NewReader(entry)).Decode(&rows) == nil {
			pick(block, rows)
		}
	}
	if len(wanted) == 0 {
		return cells, nil
	}
	if err := c.open(ctx); err != nil {
		return nil, err
	}
	return cells, scan(c.tableWriter(name, pick))
}

// tableWriter returns a function that takes the rows of a table. It caches each complete block, and passes it to f.
func (c *Corpus) tableWriter(name string, f func(block int64, rows [][]string)) func(row []string) {
	var block int64
	var rows [][]string
	return func(row []string) {
		rows = append(rows, row)
		if int64(len(rows)) < min(offline.BatchRows, c.data.Rows-block*offline.BatchRows) {
			return
		}
		var entry bytes.Buffer
		_ = gob.NewEncoder(&entry).Encode(rows) // strings, to memory
		c.Cache.Store(c.filesKey, fmt.Sprint(name, "-", block), entry.Bytes())
		f(block, rows)
		block, rows = block+1, rows[:0]
	}
}
