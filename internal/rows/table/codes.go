package table

import "parley/internal/linalg/buffer"

// MaxCodes is the most values that a dictionary-encoded column has: a code is two bytes.
const MaxCodes = 1 << 16

// Len returns the number of cells.
func (c *Column) Len() int {
	switch {
	case c.Codes != nil:
		return len(c.Codes)
	case c.Kind == Number:
		return len(c.Numbers)
	case c.Kind == Time:
		return len(c.Times)
	}
	return len(c.Start)
}

// Expand turns a dictionary-encoded column into a plain one, which shares its Text with Values. It
// leaves other columns as they are.
func (c *Column) Expand() {
	codes, v := c.Codes, c.Values
	if codes == nil {
		return
	}
	c.Codes = nil
	switch c.Kind {
	case Text:
		c.Text, c.Start, c.End = v.Text, buffer.Gather(c.Start, v.Start, codes), buffer.Gather(c.End, v.End, codes)
	case Number:
		c.Numbers = buffer.Gather(c.Numbers, v.Numbers, codes)
	case Time:
		c.Times = buffer.Gather(c.Times, v.Times, codes)
	}
	c.Missing, c.Plain = pick(c.Missing, v.Missing, codes), pick(c.Plain, v.Plain, codes)
}

// Expand expands all columns.
func (b *Batch) Expand() {
	for i := range b.Columns {
		b.Columns[i].Expand()
	}
}

// dropUnused removes the values that no row of a dictionary-encoded column has.
func (b *Batch) dropUnused(c *Column) {
	b.recoded, b.used = buffer.Resize(b.recoded, c.Values.Len()), buffer.Resize(b.used, c.Values.Len())
	recoded, used, n := b.recoded, b.used, 0
	clear(recoded)
	for _, code := range c.Codes {
		recoded[code] = 1
	}
	for code, isUsed := range recoded {
		recoded[code], used[n] = uint16(n), code
		n += int(isUsed)
	}
	for i, code := range c.Codes {
		c.Codes[i] = recoded[code]
	}
	c.Values.Select(c.Values, used[:n])
}
