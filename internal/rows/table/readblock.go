package table

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

var errMalformedBlock = errors.New("a block of rows is malformed")

// ReadBlock sets b to the rows [from, to) of the columns want of a block that AppendBlock wrote.
// It reuses the memory of b, clears each Zone, and keeps no reference to the block. After an error,
// b has no rows. A column that was dictionary-encoded stays so, unless few of these rows share a value.
//
// Bad is set to the rows in which a wanted cell is not UTF-8, with the code and the reason that the
// parser of csv gives.
func (b *Batch) ReadBlock(block []byte, want []int, from, to int) error {
	b.Rows, b.Bad, b.text, b.codes = 0, b.Bad[:0], b.text[:0], b.codes[:0]
	if len(block) < blockHeaderSize {
		return errMalformedBlock
	}
	rows, columns := int(le.Uint32(block)), int(le.Uint32(block[4:]))
	if columns > (len(block)-blockHeaderSize)/8 {
		return errMalformedBlock
	}
	if from < 0 || from > to || to > rows {
		return fmt.Errorf("a block of %d rows does not have the rows %d to %d", rows, from, to)
	}
	b.Columns = buffer.Resize(b.Columns, len(want))
	for i, column := range want {
		if column < 0 || column >= columns {
			return fmt.Errorf("a block of %d columns does not have column %d", columns, column)
		}
		begin, end := uint64(blockHeaderSize+8*columns), le.Uint64(block[blockHeaderSize+8*column:])
		if column > 0 {
			begin = le.Uint64(block[blockHeaderSize+8*(column-1):])
		}
		if begin > end || end > uint64(len(block)) {
			return errMalformedBlock
		}
		flags, ok := b.readColumn(&b.Columns[i], block[begin:end], rows, from, to)
		if !ok {
			return errMalformedBlock
		}
		if flags&notUTF8 != 0 {
			b.markNotUTF8(&b.Columns[i], column)
		}
	}
	b.Rows = to - from
	return nil
}

// markNotUTF8 marks the rows whose cell in a column, which has a position in its block, is not UTF-8.
func (b *Batch) markNotUTF8(c *Column, position int) {
	c.Expand()
	for row := range c.Start {
		if !c.isUTF8(row, row+1) {
			b.Bad.Mark(row, "utf8", fmt.Sprintf("cell %d is not UTF-8: convert the file to UTF-8", position+1))
		}
	}
}

// readColumn reads the rows [from, to) of a column of a block, and returns the flags of its cells. It is
// false if the column is malformed.
func (b *Batch) readColumn(c *Column, data []byte, rows, from, to int) (flags byte, ok bool) {
	if len(data) < columnHeaderSize {
		return 0, false
	}
	flags, width := data[1], int(data[2])
	c.Kind, c.Zone, c.Codes, data = Kind(data[0]), "", nil, data[columnHeaderSize:]
	c.Text, c.Start, c.End, c.Numbers, c.Times = nil, c.Start[:0], c.End[:0], c.Numbers[:0], c.Times[:0]
	c.Binary = flags&isBinary != 0
	if flags&hasCodes != 0 && len(data) > 0 {
		return b.readCoded(c, data[1:], 1+width+int(data[0])<<8, rows, from, to)
	}
	bitmap := (rows + 7) / 8
	if width == 0 || len(data) < bitmap*int(flags&hasMissing+flags&hasPlain>>1)+width*rows {
		return 0, false
	}
	missing, plain := c.Missing, c.Plain
	c.Missing, c.Plain = nil, nil
	if flags&hasMissing != 0 {
		c.Missing, data = readBitmap(missing, data, from, to), data[bitmap:]
	}
	if flags&hasPlain != 0 {
		c.Plain, data = readBitmap(plain, data, from, to), data[bitmap:]
	}
	switch values := data[width*from : width*to]; {
	case c.Kind == Text && (width == 1 || width == 4):
		return flags, b.readTexts(c, data[:width*to], data[width*rows:], width, from)
	case c.Kind == Number:
		c.Numbers = buffer.Resize(c.Numbers, to-from)
		return flags, readNumbers(c.Numbers, values, width, flags)
	case c.Kind == Time && width == 8:
		c.Times = buffer.Resize(c.Times, to-from)
		for i := range c.Times {
			c.Times[i] = int64(le.Uint64(values[8*i:]))
		}
		return flags, true
	}
	return 0, false
}

// readCoded is readColumn for a dictionary-encoded column. data has its codes, and then its column of n values.
func (b *Batch) readCoded(c *Column, data []byte, n, rows, from, to int) (flags byte, ok bool) {
	if c.Values == nil {
		c.Values = new(Column)
	}
	values := data[min(len(data), packedSize(rows, n)):]
	if len(values) < columnHeaderSize || values[1]&hasCodes != 0 || Kind(values[0]) != c.Kind {
		return 0, false
	}
	skip, first := from%groupCodes, len(b.codes)
	unpacked := (skip + to - from + groupCodes - 1) / groupCodes * groupCodes
	b.codes = slices.Grow(b.codes, unpacked+1)[:first+unpacked] // one more, so that it is not nil even without rows
	if !readCodes(b.codes[first:], data, from/groupCodes, n) {
		return 0, false
	}
	codes := slices.Clip(b.codes[first+skip:][:to-from])
	const valuesPerPick = 4
	shortTexts := c.Kind == Text && values[1]&hasPlain == 0 && values[2] == 1
	if shortTexts && valuesPerPick*len(codes) < n {
		return values[1], b.pickTexts(c, values, n, codes)
	}
	if flags, ok = b.readColumn(c.Values, values, n, 0, n); !ok {
		return 0, false
	}
	c.Codes = codes
	const fewRows, rowsPerValue = 64, 8
	if size := to - from; fewRows <= size && size < min(rows*3/4, rowsPerValue*n) {
		b.dropUnused(c)
	}
	if len(c.Codes) < c.Values.Len() {
		c.Expand()
	}
	return flags, true
}

// pickTexts sets a plain column to the values of a few codes. values is a column of n texts with lengths of one byte.
// Samples read thousands of short runs from long blocks, and decoding all values each time would take seconds.
func (b *Batch) pickTexts(c *Column, values []byte, n int, codes []uint16) bool {
	begin := columnHeaderSize + (n+7)/8*int(values[1]&hasMissing)
	if len(values) < begin+n {
		return false
	}
	missing, lengths, text := values[columnHeaderSize:begin], values[begin:][:n], values[begin+n:]
	words := buffer.View[[8]byte](lengths)
	b.offsets = buffer.Resize(b.offsets, len(words)+1)
	offsets, sum := b.offsets, 0
	for i := range words {
		const evenBytes, eachPair = 0x00FF00FF00FF00FF, 0x0001000100010001
		word := le.Uint64(words[i][:])
		offsets[i] = sum
		sum += int((word&evenBytes + word>>8&evenBytes) * eachPair >> 48) // adds the word's eight bytes
	}
	offsets[len(words)] = sum
	first := len(b.text)
	c.Missing, c.Plain = nil, nil
	for _, code := range codes {
		start := offsets[code/8]
		for _, length := range lengths[code&^7 : code] {
			start += int(length)
		}
		if start+int(lengths[code]) > len(text) {
			return false
		}
		c.Start = append(c.Start, uint32(len(b.text)-first))
		b.text = append(b.text, text[start:][:lengths[code]]...)
		c.End = append(c.End, uint32(len(b.text)-first))
		if len(missing) > 0 {
			c.Missing = append(c.Missing, bitsOfByte[missing[code/8]][code%8])
		}
	}
	c.Text = slices.Clip(b.text[first:])
	return true
}

// keep copies bytes of a block into the batch's own memory. The batch must not alias the block, since other readers
// that reuse the batch append to its slices.
func (b *Batch) keep(data []byte) []byte {
	begin := len(b.text)
	b.text = append(b.text, data...)
	return b.text[begin:len(b.text):len(b.text)]
}

// bitsOfByte has the eight bits of each byte, from the lowest.
var bitsOfByte = func() (all [256][8]bool) {
	for b := range all {
		for i := range 8 {
			all[b][i] = b>>i&1 == 1
		}
	}
	return all
}()

func readBitmap(dst []bool, bitmap []byte, from, to int) []bool {
	bitmap = bitmap[from/8 : (to+7)/8]
	dst = buffer.Resize(dst, 8*len(bitmap))
	for i, b := range bitmap {
		*(*[8]bool)(dst[8*i:]) = bitsOfByte[b]
	}
	if from%8 != 0 {
		copy(dst, dst[from%8:])
	}
	return dst[:to-from]
}

func readNumbers(dst []float64, values []byte, width int, flags byte) bool {
	switch {
	case width == 4 && flags&isFloat32 != 0:
		linalg.AppendDoubles(dst[:0], buffer.View[float32](values))
	case width == 1:
		for i, v := range values {
			dst[i] = float64(int8(v))
		}
	case width == 2:
		for i := range dst {
			dst[i] = float64(int16(le.Uint16(values[2*i:])))
		}
	case width == 4:
		for i := range dst {
			dst[i] = float64(int32(le.Uint32(values[4*i:])))
		}
	case width == 8:
		copy(buffer.View[byte](dst), values)
	default:
		return false
	}
	return true
}

// readTexts reads the cells that have these lengths, except for the first skip of them.
func (b *Batch) readTexts(c *Column, lengths, text []byte, width, skip int) bool {
	rows := len(lengths) / width
	starts, ends := buffer.Resize(c.Start, rows-skip), buffer.Resize(c.End, rows-skip)
	var before, size uint64
	if width == 1 {
		for _, n := range lengths[:skip] {
			before += uint64(n)
		}
		lengths = lengths[skip:]
		starts, ends := starts[:len(lengths)], ends[:len(lengths)]
		for i, n := range lengths {
			starts[i], ends[i] = uint32(size), uint32(size)+uint32(n)
			size += uint64(n)
		}
	} else {
		for i := range skip {
			before += uint64(le.Uint32(lengths[4*i:]))
		}
		for i := range starts {
			starts[i] = uint32(size)
			size += uint64(le.Uint32(lengths[4*(skip+i):]))
			ends[i] = uint32(size)
		}
	}
	if size > math.MaxUint32 || before+size > uint64(len(text)) {
		return false
	}
	c.Text, c.Start, c.End = b.keep(text[before:before+size]), starts, ends
	return true
}
