package decode

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"parley/internal/parse/decimal"
	"parley/predict"
)

// datatype says how the values of a binary tensor are written. They are little-endian.
type datatype struct {
	family family
	size   int // bytes of a value, or of the length before a text
}

type family int

const (
	texts family = iota
	booleans
	signed
	unsigned
	floats
)

var datatypes = map[string]datatype{
	"BYTES": {texts, 4}, "BOOL": {booleans, 1}, "FP32": {floats, 4}, "FP64": {floats, 8},
	"INT8": {signed, 1}, "INT16": {signed, 2}, "INT32": {signed, 4}, "INT64": {signed, 8},
	"UINT8": {unsigned, 1}, "UINT16": {unsigned, 2}, "UINT32": {unsigned, 4}, "UINT64": {unsigned, 8},
}

func datatypeOf(name string) (datatype, error) {
	d, ok := datatypes[name]
	if !ok {
		return d, fmt.Errorf("unsupported datatype %.20q: use one of %v", name, slices.Sorted(maps.Keys(datatypes)))
	}
	return d, nil
}

// count returns how many values there are in some data, and 0 if the last one is not whole.
func (d datatype) count(data []byte) (n int) {
	for ; len(data) > 0; n++ {
		size := d.size
		if d.family == texts && len(data) >= size {
			size += int(binary.LittleEndian.Uint32(data))
		}
		if size > len(data) {
			return 0
		}
		data = data[size:]
	}
	return n
}

// cut returns the first value of data, and the rest. Booleans and long integers are formatted into room.
func (d datatype) cut(room, data []byte) (cell predict.Cell, rest []byte) {
	var word [8]byte
	copy(word[:d.size], data)
	bits, rest, unused := binary.LittleEndian.Uint64(word[:]), data[d.size:], 64-8*d.size
	switch {
	case d.family == texts:
		return predict.Cell{Text: rest[:bits]}, rest[bits:]
	case d.family == booleans:
		return predict.Cell{Text: strconv.AppendBool(room, bits != 0)}, rest
	case d.family == signed:
		return predict.Int(room, int64(bits)<<unused>>unused), rest
	case d.family == unsigned:
		return predict.Uint(room, bits), rest
	case d.size == 4:
		return predict.Float32(math.Float32frombits(uint32(bits))), rest
	}
	return predict.Float(math.Float64frombits(bits)), rest
}

// round normalizes a JSON number to the cell that the same value would be in a binary tensor. This undoes the
// formatting of clients, which write the float32 0.1 as 0.10000000149011612, and the id 3 as 3.0.
func (d datatype) round(cell predict.Cell) predict.Cell {
	if d == (datatype{floats, 4}) && cell.Plain {
		if x, ok := decimal.Float64(cell.Text); ok && x == float64(float32(x)) {
			return predict.Float32(float32(x))
		}
	}
	if whole, ok := bytes.CutSuffix(cell.Text, []byte(".0")); ok && d.family == floats && cell.Plain {
		cell.Text = whole
	}
	return cell
}
