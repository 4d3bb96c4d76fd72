package idx

import (
	"encoding/binary"
	"math"
	"strconv"

	"parley/internal/param"
)

// elementType is the type of the elements of an idx array.
type elementType struct {
	code byte // the type's code in the file's header
	size int  // the size of an element in bytes
}

const (
	unsigned8 = 0x08
	signed8   = 0x09
	signed16  = 0x0B
	signed32  = 0x0C
	float32s  = 0x0D
	float64s  = 0x0E
)

var elementTypes = map[byte]elementType{
	unsigned8: {unsigned8, 1},
	signed8:   {signed8, 1},
	signed16:  {signed16, 2},
	signed32:  {signed32, 4},
	float32s:  {float32s, 4},
	float64s:  {float64s, 8},
}

// value returns the element at the start of b, exactly.
func (k elementType) value(b []byte) float64 {
	switch k.code {
	case unsigned8:
		return float64(b[0])
	case signed8:
		return float64(int8(b[0]))
	case signed16:
		return float64(int16(binary.BigEndian.Uint16(b)))
	case signed32:
		return float64(int32(binary.BigEndian.Uint32(b)))
	case float32s:
		return float64(math.Float32frombits(binary.BigEndian.Uint32(b)))
	}
	return math.Float64frombits(binary.BigEndian.Uint64(b))
}

// appendValue appends the shortest decimal that parses back to the element x.
func (k elementType) appendValue(dst []byte, x float64) []byte {
	if k.code == float32s || k.code == float64s {
		return strconv.AppendFloat(dst, x, 'g', -1, 8*k.size)
	}
	return strconv.AppendInt(dst, int64(x), 10)
}

func isFloat32(x float64) bool { return math.Abs(float64(float32(x))) <= math.MaxFloat32 }

// rangeError is the error for an element that is no finite float32. row and id count from 1.
func (f *fileReader) rangeError(x float64, row, id int64) error {
	if math.IsInf(x, 0) || x != x {
		return param.Errorf(param.Invalid, "%s: element %d of row %d is not finite (%g): remove the row", f.name, id, row, x)
	}
	return param.Errorf(param.Invalid, "%s: element %d of row %d, %g, is outside the range of 32-bit floats: scale the "+
		"data down", f.name, id, row, x)
}
