package columnar

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"

	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// messageReader passes the messages of an Arrow file or stream to the Arrow library, after checking each. For a file,
// the schema and the offsets of the other messages come from the footer.
type messageReader struct {
	in     *inputFile
	mem    *limitedAllocator
	at     int64   // the offset of the next message
	blocks []int64 // for a file, the offsets of the messages after the next
	file   bool
	schema []byte     // for a file, the schema message until it has been returned
	views  viewCounts // of the schema, once it was read
	last   *ipc.Message
	body   []byte // the memory of the last record batch, which the next one takes over
}

// Message returns the next message, io.EOF at the end. It is valid until the
// next call.
func (m *messageReader) Message() (*ipc.Message, error) {
	if m.at < 0 {
		return nil, io.EOF
	}
	meta, body, err := m.next()
	if err != nil {
		return nil, err
	}
	size := flatRoot(meta).int64(3)
	if size < 0 || size > m.in.size-body {
		return nil, io.ErrUnexpectedEOF
	}
	header, _, err := m.views.checkMessage(flatRoot(meta), size)
	if err != nil {
		return nil, err
	}
	content, err := m.read(body, size, header == recordHeader)
	if err != nil {
		return nil, err
	}
	m.Release()
	m.last = ipc.NewMessage(memory.NewBufferBytes(meta), memory.NewBufferBytes(content))
	m.step(body + size)
	return m.last, nil
}

// read returns the body of a message. That of a record batch is valid until the next one, which a dictionary outlives.
func (m *messageReader) read(at, size int64, isRecord bool) (body []byte, err error) {
	switch all, inMemory := m.in.r.(InMemory); {
	case inMemory:
		return all[at : at+size], nil
	case isRecord:
		m.body = m.mem.Reallocate(int(size), m.body[:0])
		body = m.body
	default:
		body = m.mem.Allocate(int(size))
	}
	if size > 0 {
		_, err = m.in.ReadAt(body, at)
	}
	return body, err
}

// InMemory is a file whose record batches OpenArrow uses where they are. It must be aligned for 8-byte numbers.
type InMemory []byte

// ReadAt implements io.ReaderAt.
func (m InMemory) ReadAt(p []byte, at int64) (int, error) { return bytes.NewReader(m).ReadAt(p, at) }

// next returns the metadata of the next message, and the offset of its body.
func (m *messageReader) next() (meta []byte, body int64, err error) {
	if meta, m.schema = m.schema, nil; meta != nil {
		return meta, 0, nil
	}
	return m.head(m.at)
}

// step advances to the next message. end is the offset at which the current one ends.
func (m *messageReader) step(end int64) {
	switch {
	case !m.file:
		m.at = end
	case len(m.blocks) > 0:
		m.at, m.blocks = m.blocks[0], m.blocks[1:]
	default:
		m.at = -1
	}
}

// head reads the metadata of the message at an offset, and returns the offset of its body. It returns io.EOF at the end
// of a stream, with or without an end-of-stream marker.
func (m *messageReader) head(at int64) (meta []byte, body int64, err error) {
	if at == m.in.size && !m.file {
		return nil, 0, io.EOF
	}
	word, err := m.in.bytes(at, 4)
	if err != nil {
		return nil, 0, io.ErrUnexpectedEOF
	}
	at += 4
	size := binary.LittleEndian.Uint32(word)
	if size == math.MaxUint32 { // the continuation marker, which older writers omit
		if word, err = m.in.bytes(at, 4); err != nil {
			return nil, 0, io.ErrUnexpectedEOF
		}
		size, at = binary.LittleEndian.Uint32(word), at+4
	}
	switch {
	case size == 0 && !m.file:
		return nil, 0, io.EOF
	case size < 4 || size > math.MaxInt32:
		return nil, 0, corruptf("a message's metadata has %d bytes", size)
	case int64(size) > m.in.size-at:
		return nil, 0, io.ErrUnexpectedEOF
	}
	meta, err = m.in.bytes(at, int64(size))
	return meta, at + int64(size), err
}

// Release releases the last message.
func (m *messageReader) Release() {
	if m.last != nil {
		m.last.Release()
		m.last = nil
	}
}

// Retain does nothing: messages has one owner.
func (m *messageReader) Retain() {}

// readFooter finds the messages of a file and returns how many rows they have.
func (m *messageReader) readFooter() (rows int64, err error) {
	m.file = true
	tail, err := m.in.bytes(m.in.size-10, 10)
	if err != nil || string(tail[4:]) != arrowMagic {
		return 0, io.ErrUnexpectedEOF
	}
	size := int64(binary.LittleEndian.Uint32(tail))
	footer, err := m.in.bytes(m.in.size-10-size, size)
	if err != nil {
		return 0, err
	}
	if m.schema, err = schemaMessage(footer); err != nil {
		return 0, err
	}
	const blockSize = 24
	for b := flatRoot(footer).vector(2, blockSize); len(b) > 0; b = b[blockSize:] {
		m.blocks = append(m.blocks, int64(binary.LittleEndian.Uint64(b)))
	}
	for b := flatRoot(footer).vector(3, blockSize); len(b) > 0; b = b[blockSize:] {
		at := int64(binary.LittleEndian.Uint64(b))
		meta, _, err := m.head(at)
		if err != nil {
			return 0, err
		}
		header, n, err := m.views.checkMessage(flatRoot(meta), flatRoot(meta).int64(3))
		if err != nil || header != recordHeader {
			return 0, corruptf("the footer refers to a message that is not a record batch")
		}
		m.blocks, rows = append(m.blocks, at), rows+n
	}
	return rows, nil
}

// limitedAllocator bounds the memory of one record batch, since Arrow's compressed buffers declare
// their uncompressed size in 64 bits. Constant columns legitimately expand several hundred times.
type limitedAllocator struct {
	memory.GoAllocator
	size, left int64
}

func newLimitedAllocator(size int64) *limitedAllocator {
	size = 512<<20 + 64*min(size, math.MaxInt64/128)
	return &limitedAllocator{size: size, left: size}
}

func (a *limitedAllocator) reset() { a.left = a.size }

// Allocate allocates size bytes. If that exceeds the limit it panics, since the allocator interface has no errors.
func (a *limitedAllocator) Allocate(size int) []byte {
	if size < 0 || int64(size) > a.left {
		panic(corruptf("a batch claims more than %d MiB of memory", a.size>>20))
	}
	a.left -= int64(size)
	return a.GoAllocator.Allocate(size)
}

// Reallocate is Allocate and a copy, if b is too small.
func (a *limitedAllocator) Reallocate(size int, b []byte) []byte {
	if size <= cap(b) {
		return b[:size]
	}
	grown := a.Allocate(size)
	copy(grown, b)
	return grown
}
