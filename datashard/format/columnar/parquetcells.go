package columnar

import (
	"math/big"

	"parley/internal/rows/table"
)

// cellWriter appends a cell, which is not missing, to the chunk of its column. It reports whether the cell
// fits the type.
type cellWriter func(c *table.Column, row int) bool

// decimal appends a decimal cell as an integer of 4, 8 or 16 bytes, depending on the precision of the type d. It
// reports whether the cell fits that type.
func (c *chunkWriter) decimal(cell []byte, d *Type) bool {
	x, ok := unscaledShort(cell, d)
	if !ok {
		long, ok := unscaledText(cell, d)
		if !ok {
			return false
		}
		if d.Digits > maxInt64Digits {
			if long.Sign() < 0 { // two's complement
				long.Add(long, new(big.Int).Lsh(big.NewInt(1), 128))
			}
			c.plain = append(c.plain, long.FillBytes(make([]byte, 16))...)
			return true
		}
		x = long.Int64()
	}
	if d.Digits <= maxInt32Digits {
		c.ints = append(c.ints, int32(x))
	} else {
		c.longs = append(c.longs, x)
	}
	return true
}

func (t *writeColumn) cellWriter(to *chunkWriter) cellWriter {
	to.unsigned = t.ID == UintType
	switch t.ID {
	case StringType, BinaryType, HexType, DecimalType:
		return func(c *table.Column, row int) bool {
			value, ok := t.bytes(c, row)
			if t.ID == DecimalType {
				return to.decimal(value, &t.Type)
			}
			to.text(value)
			return ok
		}
	case FloatType:
		return func(c *table.Column, row int) bool {
			x, ok := t.Float(c, row)
			if t.Bits == 32 {
				to.float(float32(x))
			} else {
				to.reals = append(to.reals, x)
			}
			return ok
		}
	}
	return func(c *table.Column, row int) bool {
		x, ok := t.integer(c, row)
		switch {
		case t.ID == BoolType:
			to.boolean(x != 0)
		case t.ID == TimestampType || t.Bits == 64:
			to.longs = append(to.longs, x)
		default:
			to.ints = append(to.ints, int32(x))
		}
		return ok
	}
}
