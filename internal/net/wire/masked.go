package wire

import (
	"encoding/binary"
	"math/bits"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// This file has the encoding Masked, which leaves out zeros. It begins with a mask of one bit for each value, in words of
// 64 bits. The values whose bit is set follow as float32. Only +0 is left out, so all values keep their bits.

const (
	maskWordValues = 64
	// Fewer values than leastMasked save too little to be worth examining.
	leastMasked = 1024
	// Masking takes about a nanosecond for each value. That repays itself on ordinary links if it leaves out a quarter.
	mostKeptShare = 0.75
	// A sample of sampledWords words of the mask spares dense values the time of making all of it.
	sampledWords = 16
)

// maskBytes returns the size of the mask of n values.
func maskBytes(n int) int { return (n + maskWordValues - 1) / maskWordValues * 8 }

// maskWord returns the mask of up to 64 values, which are given by their bits.
func maskWord(values []uint32) (word uint64) {
	for i, x := range values {
		word |= (uint64(x) + 1<<32 - 1) >> 32 << (i & 63) // the addition carries unless x is 0
	}
	return word
}

// seemsSparse reports whether a sample of the values has enough zeros.
func seemsSparse(values []uint32) bool {
	if len(values) < leastMasked {
		return false
	}
	kept := 0
	for i := range sampledWords {
		first := (len(values) - maskWordValues) * i / (sampledWords - 1)
		kept += bits.OnesCount64(maskWord(values[first:][:maskWordValues]))
	}
	return kept <= mostKeptShare*sampledWords*maskWordValues
}

// maskValues returns the values in the encoding Masked, in a buffer of Buffers. It returns nil if they have too few
// zeros, and should be sent as F32.
func maskValues(floats []float32) *[]byte {
	values := buffer.View[uint32](floats)
	if !seemsSparse(values) {
		return nil
	}
	maskBuffer := Buffers.Get(maskBytes(len(values)))
	defer Buffers.Put(maskBuffer)
	mask, count := buffer.View[uint64](*maskBuffer), 0
	for i := range mask {
		mask[i] = maskWord(values[i*maskWordValues : min((i+1)*maskWordValues, len(values))])
		count += bits.OnesCount64(mask[i])
	}
	if float64(count) > mostKeptShare*float64(len(values)) {
		return nil
	}

	encoded := Buffers.Get(len(*maskBuffer) + 4*count)
	kept := buffer.View[uint32]((*encoded)[copy(*encoded, *maskBuffer):])[:0]
	for i, word := range mask {
		some := values[i*maskWordValues:]
		for ; word != 0; word &= word - 1 {
			kept = append(kept, some[bits.TrailingZeros64(word)])
		}
	}
	return encoded
}

// maskedValues reads n values in the encoding Masked, and returns them in memory of Floats.
func (f *Frame) maskedValues(n int) ([]float32, error) {
	mask, err := f.next(maskBytes(n))
	if err != nil {
		return nil, err
	}
	le, count := binary.LittleEndian, 0
	for at := 0; at < len(mask); at += 8 {
		count += bits.OnesCount64(le.Uint64(mask[at:]))
	}
	if n > MaxMessage/4 || n%maskWordValues != 0 && le.Uint64(mask[len(mask)-8:])>>(n%maskWordValues) != 0 {
		return nil, param.Errorf(param.Invalid, "%d masked values are too many, or their mask has bits after the last", n)
	}
	kept, err := f.next(4 * count)
	if err != nil {
		return nil, err
	}

	floats := Floats(n)
	for values := buffer.View[uint32](floats); len(values) > 0; mask = mask[8:] {
		some := values[:min(maskWordValues, len(values))]
		clear(some)
		for word := le.Uint64(mask); word != 0; word &= word - 1 {
			some[bits.TrailingZeros64(word)] = le.Uint32(kept)
			kept = kept[4:]
		}
		values = values[len(some):]
	}
	return floats, nil
}
