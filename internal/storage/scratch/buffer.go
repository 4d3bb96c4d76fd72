package scratch

import (
	"io"

	"parley/internal/process/panics"
)

// Buffer is Make for bytes that arrive in pieces, and only once. It is not safe for concurrent use.
type Buffer struct {
	// Bytes has what was written so far. Its capacity is the size of the buffer.
	Bytes []byte
	// Region owns the memory of Bytes.
	Region *Region
}

// NewBuffer returns an empty Buffer with room for size bytes.
func NewBuffer(size int) *Buffer {
	array, region := allocate[byte](size)
	return &Buffer{Bytes: array[:0], Region: region}
}

// Write appends p. The error is io.ErrShortBuffer if it does not fit. If the disk fills up, the bytes move to the heap.
func (b *Buffer) Write(p []byte) (int, error) {
	if len(p) > cap(b.Bytes)-len(b.Bytes) {
		return 0, io.ErrShortBuffer
	}
	err := panics.CatchFault(func() error {
		copy(b.Bytes[len(b.Bytes):cap(b.Bytes)], p)
		b.Bytes = b.Bytes[:len(b.Bytes)+len(p)]
		return nil
	})
	if err != nil {
		err = panics.CatchFault(func() error { // the disk may also fail to read the earlier pieces
			moved := append(make([]byte, 0, cap(b.Bytes)), b.Bytes...)
			*b = Buffer{Bytes: append(moved, p...)}
			return nil
		})
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// Read returns the next size bytes of a reader, in memory like that of Make.
func Read(from io.Reader, size int) ([]byte, *Region, error) {
	b := NewBuffer(size)
	if b.Region == nil {
		_, err := io.ReadFull(from, b.Bytes[:size])
		return b.Bytes[:size], nil, err
	}
	// The reader must not write to the mapped memory itself, since it could not go on after a fault.
	n, err := io.CopyBuffer(b, io.LimitReader(from, int64(size)), make([]byte, 256<<10))
	if err == nil && n < int64(size) {
		err = io.ErrUnexpectedEOF
	}
	return b.Bytes, b.Region, err
}
