package rowstore

import (
	"encoding/binary"
	"unsafe"

	"parley/internal/linalg/buffer"
)

// Codec measures, encodes or decodes a Value. The encoding is a copy of the value's memory, which only the process that
// wrote it reads. So decoding needs neither copies nor checks beyond the item's checksum.
type Codec struct {
	mode int
	size int64  // measured so far
	data []byte // encoded so far, or still to be decoded
}

const (
	measuring = iota
	encoding
	decoding
)

// All parts of an encoded value begin at a multiple of wordBytes.
const wordBytes = 8

func sizeOf(v Value) int64 {
	c := Codec{mode: measuring}
	v.Code(&c)
	return c.size
}

// Decoding reports whether the codec sets the parts that it is given. Otherwise the value must not be written to.
func (c *Codec) Decoding() bool { return c.mode == decoding }

// Int codes an integer.
func (c *Codec) Int(n *int64) {
	switch c.mode {
	case measuring:
		c.size += wordBytes
	case encoding:
		c.data = binary.NativeEndian.AppendUint64(c.data, uint64(*n))
	case decoding:
		*n, c.data = int64(binary.NativeEndian.Uint64(c.data)), c.data[wordBytes:]
	}
}

// Array codes a slice whose elements have no pointers. An empty one is decoded as nil.
func Array[T any](c *Codec, array *[]T) {
	var element T
	size := int64(len(*array)) * int64(unsafe.Sizeof(element))
	c.Int(&size)
	padding := -size & (wordBytes - 1)
	switch c.mode {
	case measuring:
		c.size += size + padding
	case encoding:
		c.data = append(append(c.data, buffer.View[byte](*array)...), make([]byte, padding)...)
	case decoding:
		*array, c.data = buffer.View[T](c.data[:size]), c.data[size+padding:]
	}
}

// List codes a slice by calling code with each element.
func List[T any](c *Codec, list *[]T, code func(*Codec, *T)) {
	n := int64(len(*list))
	c.Int(&n)
	if c.Decoding() {
		*list = buffer.Resize(*list, int(n))
	}
	for i := range *list {
		code(c, &(*list)[i])
	}
}
