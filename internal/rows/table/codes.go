package table

import "parley/internal/linalg/buffer"

// MaxCodes is the most values that a dictionary-encoded column has: a code is one byte.
const MaxCodes = 256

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
		c.Text, c.Start, c.End = v.Text, Gather(c.Start, v.Start, codes), Gather(c.End, v.End, codes)
	case Number:
		c.Numbers = Gather(c.Numbers, v.Numbers, codes)
	case Time:
		c.Times = Gather(c.Times, v.Times, codes)
	}
	c.Missing, c.Plain = gatherFlags(c.Missing, v.Missing, codes), gatherFlags(c.Plain, v.Plain, codes)
}

// Expand expands all columns.
func (b *Batch) Expand() {
	for i := range b.Columns {
		b.Columns[i].Expand()
	}
}

// Gather returns the value of each code, in the memory of dst.
func Gather[T any](dst, values []T, codes []byte) []T {
	dst = buffer.Resize(dst, len(codes))
	for i, code := range codes {
		dst[i] = values[code]
	}
	return dst
}

func gatherFlags(dst, flags []bool, codes []byte) []bool {
	if flags == nil {
		return nil
	}
	return Gather(dst, flags, codes)
}

// allBelow reports whether all codes are less than n, which is from 1 to MaxCodes. It adds
// MaxCodes - n to eight codes at a time, and looks for a carry.
func allBelow(codes []byte, n int) bool {
	const high = 0x8080808080808080
	added, carries := uint64(MaxCodes-n)*0x0101010101010101, uint64(0)
	for ; len(codes) >= 8; codes = codes[8:] {
		word := le.Uint64(codes)
		carries |= word&added | (word|added)&(word&^high+added&^high)
	}
	for _, code := range codes {
		carries |= uint64(bit(int(code) >= n)) << 7
	}
	return carries&high == 0
}
