package table

import (
	"parley/internal/linalg/buffer"
	"parley/internal/rows/dictionary"
)

// CodeLimit returns the most values for which it pays to dictionary-encode so many cells. A text costs far more to
// store and to look up than a number does.
func CodeLimit(kind Kind, cells int) int {
	if kind == Text {
		return min(cells/4*3, MaxCodes-1)
	}
	return min(cells/2, MaxCodes-1)
}

// Encoder dictionary-encodes the plain columns of batches, where their values repeat. The zero value is ready.
type Encoder struct {
	encoded Batch
	columns []encodedColumn
	keys    dictionary.Dictionary
	first   []int // the row in which each value first occurs
}

// encodedColumn is the memory of a column that an Encoder has encoded.
type encodedColumn struct {
	codes  []uint16
	values Column
}

// Encode returns a batch with the cells of b. It is valid until the next call, and as long as b is.
func (e *Encoder) Encode(b *Batch) *Batch {
	e.encoded = Batch{Rows: b.Rows, Bad: b.Bad, Float32: b.Float32, Columns: append(e.encoded.Columns[:0], b.Columns...)}
	e.columns = buffer.Resize(e.columns, len(b.Columns))
	for i := range b.Columns {
		if c, own := &b.Columns[i], &e.columns[i]; c.Codes == nil && c.Plain == nil && e.findCodes(own, c) {
			own.setValues(c, e.first)
			e.encoded.Columns[i] = Column{Kind: c.Kind, Zone: c.Zone, Codes: own.codes, Values: &own.values}
		}
	}
	return &e.encoded
}

// findCodes sets dst.codes and e.first, and reports whether the column has few enough values.
func (e *Encoder) findCodes(dst *encodedColumn, c *Column) bool {
	const probedRows = 1024 // if hardly any value recurs among these, as with measurements, the others are not tried
	dst.codes, e.first = buffer.Resize(dst.codes, c.Len()), e.first[:0]
	e.keys.Reset()
	words := buffer.View[[8]byte](c.Numbers)
	if c.Kind == Time {
		words = buffer.View[[8]byte](c.Times)
	}
	limit, missing := CodeLimit(c.Kind, len(dst.codes)), -1
	for row := range dst.codes {
		var code int
		switch {
		case c.IsMissing(row):
			if missing < 0 {
				missing = len(e.first)
			}
			code = missing
		default:
			if c.Kind == Text {
				code = e.keys.Add(c.Cell(row))
			} else {
				code = e.keys.Add(words[row][:])
			}
			code += int(bit(uint(code) >= uint(missing))) // the missing value has a code, but no key
		}
		dst.codes[row] = uint16(code)
		if code < len(e.first) {
			continue
		}
		e.first = append(e.first, row)
		if code >= limit || code == probedRows && row < probedRows*33/32 {
			return false
		}
	}
	return len(e.first) > 0
}

// setValues sets the values to the cells of some rows. Texts are copied next to each other, which blocks store fastest.
func (own *encodedColumn) setValues(c *Column, rows []int) {
	v := &own.values
	text := v.Text[:0]
	v.Select(c, rows)
	for i := 0; c.Kind == Text && i < len(rows); i++ {
		start := len(text)
		if !v.IsMissing(i) {
			text = append(text, v.Cell(i)...)
		}
		v.Start[i], v.End[i] = uint32(start), uint32(len(text))
	}
	v.Text = text
}
