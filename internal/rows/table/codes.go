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
func Gather[T any](dst, values []T, codes []uint16) []T {
	dst = buffer.Resize(dst, len(codes))
	for i, code := range codes {
		dst[i] = values[code]
	}
	return dst
}

func gatherFlags(dst, flags []bool, codes []uint16) []bool {
	if flags == nil {
		return nil
	}
	return Gather(dst, flags, codes)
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

// codeWidth returns the bytes that a block has for each code of a column with n values.
func codeWidth(n int) int { return 1 + int(bit(n > 1<<8)) }

// appendCodes appends codes of a width. Like readCodes it moves several at a time, and so relies on a little-endian
// processor.
func appendCodes(dst []byte, codes []uint16, width int) []byte {
	if width == 2 {
		return append(dst, buffer.View[byte](codes)...)
	}
	dst, out := extend(dst, len(codes))
	from, to := buffer.View[[8]byte](codes), buffer.View[[4]byte](out)
	for i := range to[:len(from)] {
		word := le.Uint64(from[i][:])
		word = (word | word>>8) & 0x0000FFFF0000FFFF
		le.PutUint32(to[i][:], uint32(word|word>>16))
	}
	for i := 4 * len(from); i < len(codes); i++ {
		out[i] = byte(codes[i])
	}
	return dst
}

// readCodes reads the codes of a column with n values, and reports whether all are below n.
func readCodes(dst []uint16, data []byte, n int) bool {
	width := codeWidth(n)
	data = data[:width*len(dst)]
	if width == 2 {
		copy(buffer.View[byte](dst), data)
		return allBelow(data, n, 16)
	}
	from, to := buffer.View[[4]byte](data), buffer.View[[8]byte](dst)
	for i := range to[:len(from)] {
		word := uint64(le.Uint32(from[i][:]))
		word = (word | word<<16) & 0x0000FFFF0000FFFF
		le.PutUint64(to[i][:], (word|word<<8)&0x00FF00FF00FF00FF)
	}
	for i := 4 * len(from); i < len(dst); i++ {
		dst[i] = uint16(data[i])
	}
	return allBelow(data, n, 8)
}

// allBelow reports whether all codes of so many bits are less than n, which is from 1 to 2^bits. It adds 2^bits - n to a
// word of codes at a time, and looks for a carry.
func allBelow(codes []byte, n, bits int) bool {
	ones := ^uint64(0) / (1<<bits - 1)
	high, added := ones<<(bits-1), uint64(1<<bits-n)*ones
	carriesOf := func(word uint64) uint64 { return word&added | (word|added)&(word&^high+added&^high) }
	var last [8]byte
	copy(last[:], codes[len(codes)&^7:])
	words, carries := buffer.View[[8]byte](codes), carriesOf(le.Uint64(last[:]))
	for i := range words {
		carries |= carriesOf(le.Uint64(words[i][:]))
	}
	return carries&high == 0
}
