package columnar

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"

	"github.com/parquet-go/parquet-go/encoding"
	"github.com/parquet-go/parquet-go/encoding/bitpacked"
	"github.com/parquet-go/parquet-go/encoding/bytestreamsplit"
	plainencoding "github.com/parquet-go/parquet-go/encoding/plain"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/param"
	"parley/internal/rows/table"
)

// pageDecoder decodes the values and levels of pages. Its results are valid until it is used again.
type pageDecoder struct {
	repeat, define []byte
	bools          []byte // a byte for each boolean
	values         []byte
	offsets        []uint32
	places         []int32
	ints, prefixes []int32
	longs          []int64
}

// decode decodes n values of a column from the data of a page. It may overwrite data.
func (d *pageDecoder) decode(in *inputFile, encoded format.Encoding, column *schemaNode, data []byte, n int) (v parquetValues, err error) {
	kind := column.Type.V
	isDeltaString := encoded == format.DeltaLengthByteArray || encoded == format.DeltaByteArray
	if n == 0 { // writers differ in what such a page holds
		encoded, data = format.Plain, nil
	}
	switch {
	case encoded == format.Plain && kind == format.ByteArray:
		return d.plainStrings(data, n)
	case encoded == format.Plain || encoded == format.ByteStreamSplit:
		return d.decodePlain(encoded, column, data, n)
	case encoded == format.RLE && kind == format.Boolean:
		return d.runBooleans(data, n)
	case encoded == format.DeltaBinaryPacked && kind == format.Int32:
		d.ints, _, err = decodeDeltas(d.ints, data, n)
		return encoding.Int32Values(d.ints), err
	case encoded == format.DeltaBinaryPacked && kind == format.Int64:
		d.longs, _, err = decodeDeltas(d.longs, data, n)
		return encoding.Int64Values(d.longs), err
	case isDeltaString && kind == format.ByteArray:
		return d.deltaStrings(in, encoded, data, n)
	case isDeltaString && kind == format.FixedLenByteArray:
		if v, err = d.deltaStrings(in, encoded, data, n); err != nil {
			return v, err
		}
		for i := range n {
			if size := d.offsets[i+1] - d.offsets[i]; int64(size) != int64(column.TypeLength.V) || size == 0 {
				return v, corruptf("a byte string of %d bytes in a column of %d", size, column.TypeLength.V)
			}
		}
		return encoding.FixedLenByteArrayValues(d.values, int(column.TypeLength.V)), nil
	}
	return v, param.Errorf(param.Invalid, "%s: column %s: cannot read %s values in the encoding %s: write the file with the encoding PLAIN",
		in.name, table.Quote(column.Name), column.Type.V, encodingName(encoded))
}

// encodingName also names the encodings that are newer than the library.
func encodingName(e format.Encoding) string {
	const alp = 10
	switch {
	case e == alp:
		return "ALP"
	case e < 0 || e > alp:
		return fmt.Sprint("number ", int(e))
	}
	return e.String()
}

// runBooleans decodes booleans in the encoding RLE, which are written like levels of one bit. The
// library's decoder of booleans rounds each run up to whole bytes.
func (d *pageDecoder) runBooleans(data []byte, n int) (parquetValues, error) {
	truths, _, err := d.levels(&d.bools, format.RLE, 1, data, n)
	for i := range truths {
		truths[i] &= 1 // parquet-go writes true as 0xFF
	}
	d.values = appendBits(d.values[:0], truths)
	return encoding.BooleanValues(d.values), err
}

// plainStrings decodes n PLAIN byte strings, each prefixed by its length. The decoder of parquet-go is not used, since
// it can read the last string beyond the end of the page.
func (d *pageDecoder) plainStrings(data []byte, n int) (v parquetValues, err error) {
	values, size := slices.Grow(d.values[:0], len(data))[:len(data)], 0
	offsets := append(slices.Grow(d.offsets[:0], min(n, len(data)/4)+1), 0)
	for i := range n {
		if len(data) < 4 || int64(binary.LittleEndian.Uint32(data)) > int64(len(data)-4) {
			return v, corruptf("a page has %d values, expected %d", i, n)
		}
		length := int(binary.LittleEndian.Uint32(data))
		if data = data[4:]; length <= short && len(data) >= short {
			copyShort(values[size:size+short], data[:short])
		} else {
			copy(values[size:], data[:length])
		}
		size += length
		offsets, data = append(offsets, uint32(size)), data[length:]
	}
	d.values, d.offsets = values[:size], offsets
	return encoding.ByteArrayValues(d.values, d.offsets), nil
}

// decodePlain has the library decode PLAIN or BYTE_STREAM_SPLIT, whose values are no larger than
// their data.
func (d *pageDecoder) decodePlain(encoded format.Encoding, column *schemaNode, data []byte, n int) (v parquetValues, err error) {
	var codec encoding.Encoding = new(plainencoding.Encoding)
	if encoded == format.ByteStreamSplit {
		codec = new(bytestreamsplit.Encoding)
	}
	dst := d.values
	if codec.CanDecodeInPlace() {
		dst = data
	}
	there := 0
	switch kind := column.Type.V; kind {
	case format.Boolean:
		v, err = encoding.DecodeBoolean(encoding.BooleanValues(dst), data, codec)
		there = 8 * len(v.Boolean())
	case format.Int32:
		v, err = encoding.DecodeInt32(encoding.Int32ValuesFromBytes(dst), data, codec)
		there = len(v.Int32())
	case format.Int64:
		v, err = encoding.DecodeInt64(encoding.Int64ValuesFromBytes(dst), data, codec)
		there = len(v.Int64())
	case format.Int96:
		v, err = encoding.DecodeInt96(encoding.Int96ValuesFromBytes(dst), data, codec)
		there = len(v.Int96())
	case format.Float:
		v, err = encoding.DecodeFloat(encoding.FloatValuesFromBytes(dst), data, codec)
		there = len(v.Float())
	case format.Double:
		v, err = encoding.DecodeDouble(encoding.DoubleValuesFromBytes(dst), data, codec)
		there = len(v.Double())
	case format.FixedLenByteArray:
		size := int(column.TypeLength.V)
		if size <= 0 {
			return v, corruptf("byte strings of %d bytes", size)
		}
		v, err = encoding.DecodeFixedLenByteArray(encoding.FixedLenByteArrayValues(dst, size), data, codec)
		b, _ := v.FixedLenByteArray()
		there = len(b) / size
	default:
		return v, corruptf("a column of type %d in the encoding %s", kind, encoded)
	}
	if err == nil && there < n {
		err = corruptf("a page has %d values, expected %d", there, n)
	}
	if !codec.CanDecodeInPlace() {
		d.values, _ = v.Data()
	}
	return v, err
}

// dictionaryIndices returns the positions of n values in a dictionary of some size.
func (d *pageDecoder) dictionaryIndices(data []byte, n, size int) ([]int32, error) {
	if n == 0 {
		return []int32{}, nil
	}
	if len(data) == 0 || size == 0 {
		return nil, corruptf("a page or its dictionary has no values, expected %d", n)
	}
	width := int(data[0])
	if width == 0 { // all indices are 0, and some writers omit the runs
		d.places = append(d.places[:0], make([]int32, n)...)
		return d.places, nil
	}
	held, err := runs(data, 1, width, n)
	if err != nil {
		return nil, err
	}
	// Runs are padded to groups of eight. Without room for all, the decoder would grow the slice many times.
	d.places, err = new(rle.DictionaryEncoding).DecodeInt32(slices.Grow(d.places[:0], n+7), held)
	if err == nil && len(d.places) < n {
		err = corruptf("a page has %d values, expected %d", len(d.places), n)
	}
	if err != nil {
		return nil, err
	}
	for _, place := range d.places[:n] {
		if uint32(place) >= uint32(size) {
			return nil, corruptf("value %d of a dictionary of %d", uint32(place), size)
		}
	}
	return d.places[:n], nil
}

// levels decodes the repetition or definition levels of n cells from a version 1 page, and returns the rest of the
// data. highest is the column's maximum level.
func (d *pageDecoder) levels(memory *[]byte, encoded format.Encoding, highest byte, data []byte, n int) (levels, rest []byte, err error) {
	switch {
	case highest == 0:
		return nil, data, nil
	case encoded == format.BitPacked: // of old writers
		width := bits.Len8(highest)
		size := (n*width + 7) / 8
		if size > len(data) {
			return nil, nil, corruptf("a page ends within its levels")
		}
		codec := bitpacked.Encoding{BitWidth: width}
		*memory, err = codec.DecodeLevels(*memory, data[:size])
		if err == nil && len(*memory) < n {
			err = corruptf("a page has %d levels, expected %d", len(*memory), n)
		}
		return (*memory)[:min(n, len(*memory))], data[size:], err
	case len(data) < 4 || int64(binary.LittleEndian.Uint32(data)) > int64(len(data)-4):
		return nil, nil, corruptf("a page ends within its levels")
	}
	size := int(binary.LittleEndian.Uint32(data))
	levels, err = runLevels(memory, highest, data[4:][:size], n)
	return levels, data[4+size:], err
}

// runLevels decodes n levels that are written as runs.
func runLevels(memory *[]byte, highest byte, data []byte, n int) (levels []byte, err error) {
	codec := rle.Encoding{BitWidth: bits.Len8(highest)}
	if data, err = runs(data, 0, codec.BitWidth, n); err != nil {
		return nil, err
	}
	if *memory, err = codec.DecodeLevels(*memory, data); err == nil && len(*memory) < n {
		err = corruptf("a page has %d levels, expected %d", len(*memory), n)
	}
	if err != nil {
		return nil, err
	}
	return (*memory)[:n], nil
}

// runs validates the RLE and bit-packed runs of width-bit values that begin at data[at], and returns the prefix of data
// that covers n values. The check protects the decoder from a run of a few bytes that claims billions of values.
func runs(data []byte, at, width, n int) ([]byte, error) {
	for left := n; left > 0 && at >= 0 && at < len(data); {
		var head uint64
		if head, at = uvarint(data, at); at < 0 {
			return nil, corruptf("a page ends within a run")
		}
		count := head >> 1
		size := uint64(width+7) / 8
		if head&1 == 1 { // groups of eight, packed
			if count > uint64(left+7)/8 && count > uint64(len(data)) {
				return nil, corruptf("a run of %d values, but %d are left", 8*count, left)
			}
			size, count = count*uint64(width), 8*count
		} else if count > uint64(left)+7 {
			return nil, corruptf("a run of %d values, but %d are left", count, left)
		}
		if at = forward(data, at, size); at < 0 {
			return nil, corruptf("a page ends within a run")
		}
		// The decoder of parquet-go would misread the value of an empty run as the header of the next run.
		if count == 0 && len(bytes.Trim(data[at-int(size):at], "\x00")) > 0 {
			return nil, corruptf("a run without values")
		}
		left -= int(count)
	}
	return data[:at], nil
}
