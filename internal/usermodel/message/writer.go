package message

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// Body is the arrays of a message that is to be written. It refers to their values, and does not copy them.
type Body struct {
	arrays []Array
	values [][]byte
}

// Add appends an array to a body.
func Add[T Element](b *Body, name string, shape []int64, values []T) {
	if shape == nil {
		shape = []int64{} // JSON would have null
	}
	b.arrays = append(b.arrays, Array{Name: name, DType: dtypeOf[T](), Shape: shape})
	b.values = append(b.values, bytesOf(values))
}

// Check returns the size of the values. It fails if an array does not have as many values as its shape says, or if the
// body exceeds a limit.
func (b *Body) Check() (total int64, err error) {
	for i := range b.arrays {
		size, err := b.arrays[i].Bytes()
		if err != nil {
			return 0, err
		}
		if size != int64(len(b.values[i])) {
			return 0, fmt.Errorf("array %s has %d bytes, and its shape needs %d", b.arrays[i], len(b.values[i]), size)
		}
		total += size
	}
	if total > MaxDataBytes || len(b.arrays) > MaxArrays {
		return 0, fmt.Errorf("%d arrays of %d bytes are too much for one message", len(b.arrays), total)
	}
	return total, nil
}

// Writer writes messages.
type Writer struct{ to *bufio.Writer }

// NewWriter returns a Writer, which buffers nothing between messages.
func NewWriter(w io.Writer) *Writer { return &Writer{to: bufio.NewWriterSize(w, bufferBytes)} }

// Write writes a message, whose Arrays are those of the body. It writes nothing if the message is invalid.
func (w *Writer) Write(h Header, body Body) error {
	size, err := body.Check()
	if err != nil {
		return err
	}
	h.Arrays = body.arrays
	header, err := json.Marshal(&h)
	if err != nil {
		return err
	}
	if len(header) > MaxHeaderBytes {
		return fmt.Errorf("the header of a message has %d bytes, and may have %d", len(header), MaxHeaderBytes)
	}
	prefix := append(w.to.AvailableBuffer(), magic...)
	prefix = append(prefix, Version)
	prefix = binary.LittleEndian.AppendUint32(prefix, uint32(len(header)))
	prefix = binary.LittleEndian.AppendUint64(prefix, uint64(size))
	// A bufio.Writer keeps its first error for Flush.
	_, _ = w.to.Write(prefix)
	_, _ = w.to.Write(header)
	for _, values := range body.values {
		_, _ = w.to.Write(values)
	}
	return w.to.Flush()
}
