package table

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"unicode/utf8"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// A block is a sequence of rows in binary form. It is temporary: no version reads the blocks of
// another. All integers are little-endian.
//
//	block:  rows (4 bytes), columns (4), the end offset of each column in the block (8 each), columns
//	column: kind (1), flags (1), width (1), Missing bitmap, Plain bitmap, width bytes per row, text
//	   or:  kind (1), hasCodes (1), number of values - 1 (2), the packed codes, the values as a column
//
// A bitmap is there if its flag is set. The bytes of a row are the length of a Text cell, the
// nanoseconds of a Time, or a Number: a float64 if the width is 8, else a signed integer or a float32.
const (
	blockHeaderSize  = 8
	columnHeaderSize = 3

	hasMissing = 1
	hasPlain   = 2
	notUTF8    = 4 // some cell is not valid UTF-8
	hasCodes   = 8
	isFloat32  = 16
	isBinary   = 32
)

var le = binary.LittleEndian

// AppendBlock appends the rows [from, to) of all columns as a block, which ReadBlock reads. Zone
// and Bad are not part of it.
func (b *Batch) AppendBlock(dst []byte, from, to int) []byte {
	begin := len(dst)
	dst = le.AppendUint32(le.AppendUint32(dst, uint32(to-from)), uint32(len(b.Columns)))
	dst, _ = extend(dst, 8*len(b.Columns))
	for i := range b.Columns {
		dst = b.Columns[i].appendBlock(dst, from, to, b.Float32)
		le.PutUint64(dst[begin+blockHeaderSize+8*i:], uint64(len(dst)-begin))
	}
	return dst
}

// CutBlock returns the first of some consecutive blocks, and its number of rows.
func CutBlock(blocks []byte) (block []byte, rows int, err error) {
	if len(blocks) < blockHeaderSize {
		return nil, 0, errMalformedBlock
	}
	size := blockHeaderSize + 8*uint64(le.Uint32(blocks[4:]))
	if size > blockHeaderSize && size <= uint64(len(blocks)) {
		size = max(size, le.Uint64(blocks[size-8:]))
	}
	if size > uint64(len(blocks)) {
		return nil, 0, errMalformedBlock
	}
	return blocks[:size], int(le.Uint32(blocks)), nil
}

// extend makes dst n bytes longer. It also returns these bytes, whose values are undefined.
func extend(dst []byte, n int) (whole, added []byte) {
	whole = slices.Grow(dst, n)[:len(dst)+n]
	return whole, whole[len(dst):]
}

func (c *Column) appendBlock(dst []byte, from, to int, narrow bool) []byte {
	if c.Codes != nil {
		values := c.Values.Len()
		dst = le.AppendUint16(append(dst, byte(c.Kind), hasCodes), uint16(values-1))
		dst = appendCodes(dst, c.Codes[from:to], values)
		return c.Values.appendBlock(dst, 0, values, narrow)
	}
	header := len(dst)
	dst = append(dst, byte(c.Kind), 0, 0)
	var missing []bool
	if c.Missing != nil && slices.Contains(c.Missing[from:to], true) {
		missing = c.Missing[from:to]
		dst[header+1] |= hasMissing
		dst = appendBitmap(dst, missing)
	}
	if c.Kind == Text && c.Plain != nil {
		dst[header+1] |= hasPlain
		dst = appendBitmap(dst, c.Plain[from:to])
	}
	values, width := len(dst), 8
	switch c.Kind {
	case Text:
		dst, width = appendTexts(dst, c.Text, c.Start[from:to], c.End[from:to], missing)
		if c.Binary {
			dst[header+1] |= isBinary
		} else if !isASCII(dst[values+width*(to-from):]) && !c.isUTF8(from, to) {
			dst[header+1] |= notUTF8
		}
	case Number:
		var flags byte
		dst, width, flags = appendNumbers(dst, c.Numbers[from:to], narrow)
		dst[header+1] |= flags
	case Time:
		for _, t := range c.Times[from:to] {
			dst = le.AppendUint64(dst, uint64(t))
		}
	}
	dst[header+2] = byte(width)
	return dst
}

func isASCII(text []byte) bool {
	var all uint64
	for ; len(text) >= 32; text = text[32:] {
		all |= le.Uint64(text) | le.Uint64(text[8:]) | le.Uint64(text[16:]) | le.Uint64(text[24:])
	}
	for _, c := range text {
		all |= uint64(c)
	}
	return all&0x8080808080808080 == 0
}

func (c *Column) isUTF8(from, to int) bool {
	for row := from; row < to; row++ {
		if !c.IsMissing(row) && !utf8.Valid(c.Cell(row)) {
			return false
		}
	}
	return true
}

func appendBitmap(dst []byte, flags []bool) []byte {
	for ; len(flags) >= 8; flags = flags[8:] {
		f := flags[:8]
		low := linalg.OneIf(f[0]) | linalg.OneIf(f[1])<<1 | linalg.OneIf(f[2])<<2 | linalg.OneIf(f[3])<<3
		dst = append(dst, byte(low|linalg.OneIf(f[4])<<4|linalg.OneIf(f[5])<<5|linalg.OneIf(f[6])<<6|linalg.OneIf(f[7])<<7))
	}
	if len(flags) == 0 {
		return dst
	}
	last := byte(0)
	for i, f := range flags {
		last |= byte(linalg.OneIf(f)) << i
	}
	return append(dst, last)
}

// appendNumbers appends numbers as the narrowest integers that hold all of them, or as floats. narrow allows float32.
func appendNumbers(dst []byte, numbers []float64, narrow bool) (whole []byte, width int, flags byte) {
	var magnitudes uint32
	var inexact uint64
	for i := 0; i < len(numbers) && inexact == 0; i++ {
		n := int32(numbers[i])
		magnitudes |= uint32(n ^ n>>31)
		inexact = math.Float64bits(float64(n)) ^ math.Float64bits(numbers[i])
	}
	var out []byte
	switch {
	case inexact != 0:
		if whole, out = extend(dst, 4*len(numbers)); narrow && putFloat32s(out, numbers) {
			return whole, 4, isFloat32
		}
		dst, out = extend(dst, 8*len(numbers))
		copy(out, buffer.View[byte](numbers))
		return dst, 8, 0
	case magnitudes > math.MaxInt16:
		dst, out = extend(dst, 4*len(numbers))
		for i, x := range numbers {
			le.PutUint32(out[4*i:], uint32(int32(x)))
		}
		return dst, 4, 0
	case magnitudes > math.MaxInt8:
		dst, out = extend(dst, 2*len(numbers))
		for i, x := range numbers {
			le.PutUint16(out[2*i:], uint16(int32(x)))
		}
		return dst, 2, 0
	}
	dst, out = extend(dst, len(numbers))
	for i, x := range numbers {
		out[i] = byte(int32(x))
	}
	return dst, 1, 0
}

// putFloat32s stores numbers as float32, and reports whether that is exact.
func putFloat32s(dst []byte, numbers []float64) bool {
	var again [256]float64
	singles := buffer.View[float32](dst)
	for some := range slices.Chunk(numbers, len(again)) {
		linalg.Round(singles[:len(some)], some)
		if !bytes.Equal(buffer.View[byte](linalg.AppendDoubles(again[:0], singles[:len(some)])), buffer.View[byte](some)) {
			return false
		}
		singles = singles[len(some):]
	}
	return true
}

// appendTexts appends the lengths of cells and then their bytes. missing may be nil.
func appendTexts(dst, text []byte, starts, ends []uint32, missing []bool) (whole []byte, width int) {
	if len(starts) == 0 {
		return dst, 1
	}
	// Readers of typed files put short cells one after another, and leave missing ones empty.
	whole, lengths := extend(dst, len(starts))
	ends = ends[:len(starts)]
	irregular, next := uint32(0), starts[0]
	for i, start := range starts {
		n := ends[i] - start
		lengths[i] = byte(n)
		irregular |= n>>8 | (start ^ next)
		next = ends[i]
	}
	for i, is := range missing {
		irregular |= uint32(lengths[i] & -byte(linalg.OneIf(is)))
	}
	if irregular == 0 && int(next) <= len(text) {
		return append(whole, text[starts[0]:next]...), 1
	}
	return appendScatteredTexts(dst, text, starts, ends, missing)
}

// appendScatteredTexts appends the lengths of cells and then their bytes, wherever they are in text. It returns the
// extended dst, and the number of bytes of each length: 1, or 4 if a cell is longer than 255 bytes.
func appendScatteredTexts(dst, text []byte, starts, ends []uint32, missing []bool) (whole []byte, width int) {
	width = 1
	for i, start := range starts {
		if ends[i]-start > math.MaxUint8 && (missing == nil || !missing[i]) {
			width = 4
		}
	}
	lengths := len(dst)
	dst, _ = extend(dst, width*len(starts))
	for i, start := range starts {
		var cell []byte
		if missing == nil || !missing[i] {
			cell = text[start:ends[i]]
		}
		dst = append(dst, cell...)
		if width == 1 {
			dst[lengths+i] = byte(len(cell))
		} else {
			le.PutUint32(dst[lengths+4*i:], uint32(len(cell)))
		}
	}
	return dst, width
}
