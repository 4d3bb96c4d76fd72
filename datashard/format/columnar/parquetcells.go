package columnar

import (
	"math/big"

	"parley/internal/table"
)

// cellWriter appends a cell, which is not missing, to the chunk of its column.
type cellWriter func(c *table.Column, row int) error

// cellWriter returns how the cells of a column are written.
func (w *parquetWriter) cellWriter(field *Field, d decimalType, to *chunkWriter) cellWriter {
	switch {
	case field.Exact != nil:
		return w.exactCellWriter(field, d, to)
	case field.isTimed() && field.Type == Day:
		return func(c *table.Column, row int) error {
			to.ints = append(to.ints, int32(floorDiv(c.Times[row], dayMicros)))
			return nil
		}
	case field.isTimed():
		return func(c *table.Column, row int) error {
			to.longs = append(to.longs, c.Times[row])
			return nil
		}
	case field.Kind == table.Time:
		return func(c *table.Column, row int) error {
			to.longs = append(to.longs, floorDiv(c.Times[row], 1000)) // nanoseconds
			return nil
		}
	case field.Kind == table.Number && field.Type == Int64:
		return func(c *table.Column, row int) error {
			x, err := w.toInt64(field, row, c.Numbers[row])
			to.longs = append(to.longs, x)
			return err
		}
	case field.Kind == table.Number:
		return func(c *table.Column, row int) error {
			to.reals = append(to.reals, c.Numbers[row])
			return nil
		}
	case field.Type == Bool:
		return func(c *table.Column, row int) error {
			is, err := w.parseBool(field, row, c.Cell(row))
			to.boolean(is)
			return err
		}
	case field.Type == Int64:
		return func(c *table.Column, row int) error {
			x, err := w.parseInt64(field, row, c.Cell(row))
			to.longs = append(to.longs, x)
			return err
		}
	case d.ok:
		return func(c *table.Column, row int) error { return w.decimal(field, d, to, row, c.Cell(row)) }
	}
	return func(c *table.Column, row int) error {
		to.text(c.Cell(row))
		return nil
	}
}

// decimal appends a decimal, whose number of digits says how many bytes it takes.
func (w *parquetWriter) decimal(field *Field, d decimalType, to *chunkWriter, row int, cell []byte) error {
	x, ok := unscaledShort(cell, d)
	if !ok {
		long, err := w.unscaledText(field, row, cell, d)
		if err != nil {
			return err
		}
		if d.digits > maxInt64Digits {
			if long.Sign() < 0 { // two's complement
				long.Add(long, new(big.Int).Lsh(big.NewInt(1), 128))
			}
			to.plain = append(to.plain, long.FillBytes(make([]byte, 16))...)
			return nil
		}
		x = long.Int64()
	}
	if d.digits <= maxInt32Digits {
		to.ints = append(to.ints, int32(x))
	} else {
		to.longs = append(to.longs, x)
	}
	return nil
}
