package convert

import (
	"context"
	"slices"

	"parley/internal/rows/batch"
)

// rowWriter writes sparse rows.
type rowWriter interface {
	Sparse(rows *batch.CSR) error
	Close() error
}

// features converts sparse rows, or the features extracted from raw columns.
func (c *conversion) features(ctx context.Context) error {
	rows, err := c.scanner.Describe(ctx)
	if err != nil {
		return err
	}
	c.begin(rows)
	c.result.Columns = c.manifest.Columns
	c.result.Left = int64(len(c.manifest.Bad))
	names := c.manifest.Names
	if t := rows.Transform(); t != nil {
		names = t.Layout().Names()
	}
	if int64(len(names)) == c.manifest.Columns {
		c.result.Names = names
	}
	out, err := c.rowWriter(ctx)
	if err != nil {
		return err
	}
	if err := c.eachRows(ctx, func(rows *batch.CSR) (bool, error) {
		c.result.Used = max(c.result.Used, used(rows))
		c.result.Rows += int64(rows.Rows())
		return true, out.Sparse(rows)
	}); err != nil {
		if npz, ok := out.(*npzWriter); ok { // only this writer has temporary files
			_ = npz.w.Abort()
		}
		return err
	}
	return out.Close()
}

// eachRows calls do with the kept rows of each shard, until it returns false.
func (c *conversion) eachRows(ctx context.Context, do func(rows *batch.CSR) (bool, error)) error {
	c.result.Unknown = 0
	for _, s := range c.manifest.Shards {
		rows, err := c.rows.Load(ctx, s.ID, nil)
		if err != nil {
			return err
		}
		if more, err := do(c.kept(rows)); !more || err != nil {
			return err
		}
	}
	return nil
}

// kept drops quarantined rows and the values of unknown columns. It copies only if there are any.
func (c *conversion) kept(rows *batch.CSR) *batch.CSR {
	first := rows.FirstRow
	if len(c.manifest.BadIn(first, int64(rows.Rows()))) == 0 && used(rows) <= c.manifest.Columns {
		return rows
	}
	out := &batch.CSR{FirstRow: first, Offsets: []uint32{0}}
	for row := range rows.Rows() {
		if c.manifest.IsBad(first + int64(row)) {
			continue
		}
		columns, values, unknown := rows.Known(row, int(c.manifest.Columns))
		c.result.Unknown += int64(unknown)
		out.AddRow(rows, row, columns, values)
	}
	return out
}

// used returns how many columns rows need. Within a row columns ascend.
func used(rows *batch.CSR) (n int64) {
	for row := range rows.Rows() {
		if from, to := rows.Offsets[row], rows.Offsets[row+1]; from < to {
			n = max(n, int64(rows.Columns[to-1])+1)
		}
	}
	return n
}

// factors reports whether rows have weights or exposures. The first shard decides, except in vw data.
func (c *conversion) factors(ctx context.Context) (weight, exposure bool, err error) {
	late := c.manifest.Sparse && c.manifest.Hashed
	err = c.eachRows(ctx, func(rows *batch.CSR) (bool, error) {
		weight, exposure = weight || rows.Weights != nil, exposure || rows.Exposure != nil
		return late && !weight, nil
	})
	return weight, exposure, err
}

// usesFirst reports whether some row has a value in column 0.
func (c *conversion) usesFirst(ctx context.Context) (used bool, err error) {
	err = c.eachRows(ctx, func(rows *batch.CSR) (bool, error) {
		used = used || slices.Contains(rows.Columns, 0)
		return !used, nil
	})
	return used, err
}
