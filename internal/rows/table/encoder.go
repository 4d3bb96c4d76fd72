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

	// These are for the current column.
	keys   dictionary.Keys
	values dictionary.Dictionary
	ids    []int32 // of keys in values
	codes  []int   // by id; -1 if only missing cells have had it
	first  []int   // the row in which each code first occurs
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
	const step = 1024
	rows, missing := c.Len(), -1
	dst.codes, e.first, e.codes = buffer.Resize(dst.codes, rows), e.first[:0], e.codes[:0]
	e.values.Reset()
	for from := 0; from < rows; from += step {
		e.ids = e.values.AddAll(e.ids, e.keysOf(c, from, min(from+step, rows)))
		for len(e.codes) < e.values.Len() {
			e.codes = append(e.codes, -1)
		}
		for i, id := range e.ids {
			code := &e.codes[id]
			if c.IsMissing(from + i) {
				code = &missing
			}
			if *code < 0 {
				*code = len(e.first)
				e.first = append(e.first, from+i)
			}
			dst.codes[from+i] = uint16(*code)
		}
		// If hardly any value recurs in the first step, as with measurements, the others are not tried.
		if len(e.first) > min(CodeLimit(c.Kind, rows), (from+step)/32*31) {
			return false
		}
	}
	return rows > 0
}

// keysOf returns the bytes of some cells. Those of a missing cell are empty.
func (e *Encoder) keysOf(c *Column, from, to int) *dictionary.Keys {
	k := &e.keys
	k.Start, k.End = buffer.Resize(k.Start, to-from), buffer.Resize(k.End, to-from)
	switch c.Kind {
	case Text:
		k.Text = c.Text
		copy(k.Start, c.Start[from:])
		copy(k.End, c.End[from:])
	case Number:
		k.Text = buffer.View[byte](c.Numbers[from:to])
	case Time:
		k.Text = buffer.View[byte](c.Times[from:to])
	}
	for i := 0; i < to-from && (c.Kind != Text || c.Missing != nil); i++ {
		if c.IsMissing(from + i) {
			k.Start[i], k.End[i] = 0, 0
		} else if c.Kind != Text {
			k.Start[i], k.End[i] = uint32(8*i), uint32(8*i+8)
		}
	}
	return k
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
