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

// appendCodes appends codes of a width. Like readCodes, it moves four at a time.
func appendCodes(dst []byte, codes []uint16, width int) []byte {
	dst, out := extend(dst, width*len(codes))
	for ; len(codes) >= 4; codes, out = codes[4:], out[4*width:] {
		word := uint64(codes[0]) | uint64(codes[1])<<16 | uint64(codes[2])<<32 | uint64(codes[3])<<48
		if width == 2 {
			le.PutUint64(out, word)
			continue
		}
		word = (word | word>>8) & 0x0000FFFF0000FFFF
		le.PutUint32(out, uint32(word|word>>16))
	}
	for i, code := range codes {
		out[i*width+width-1], out[i*width] = byte(code>>8), byte(code)
	}
	return dst
}

// readCodes reads the codes of a column with n values, and reports whether all are below n. For that it adds
// MaxCodes - n to each, and looks for a carry.
func readCodes(dst []uint16, data []byte, n int) bool {
	const high = 0x8000800080008000
	width, added, carries := codeWidth(n), uint64(MaxCodes-n)*0x0001000100010001, uint64(0)
	for ; len(dst) >= 4; dst, data = dst[4:], data[4*width:] {
		var word uint64
		if width == 2 {
			word = le.Uint64(data)
		} else {
			word = uint64(le.Uint32(data))
			word = (word | word<<16) & 0x0000FFFF0000FFFF
			word = (word | word<<8) & 0x00FF00FF00FF00FF
		}
		dst[0], dst[1], dst[2], dst[3] = uint16(word), uint16(word>>16), uint16(word>>32), uint16(word>>48)
		carries |= word&added | (word|added)&(word&^high+added&^high)
	}
	for i := range dst {
		dst[i] = uint16(data[i*width]) | uint16(data[i*width+width-1])<<8*uint16(width-1)
		carries |= uint64(bit(int(dst[i]) >= n)) << 15
	}
	return carries&high == 0
}
