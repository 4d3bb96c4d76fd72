package record

import (
	"sync"
	"sync/atomic"
)

// chunkBytes is the usual capacity of a chunk. Only one with a longer line has more.
const chunkBytes = 64 << 10

// chunk holds lines that wait for the disk.
//
// The lines of a request all start with the same 200 bytes or so, which are often most of a line. A chunk stores that
// head once, as a line of its own, followed by the rest of each line. Only a head starts with a brace, since the rest
// starts with the number of the row. Every chunk starts with a head.
type chunk struct {
	text  []byte
	lines int // without the heads
}

func (c *chunk) hasRoom(bytes int) bool { return len(c.text)+bytes <= cap(c.text) }

func countLines(chunks []chunk) (lines int) {
	for _, c := range chunks {
		lines += c.lines
	}
	return lines
}

var buffers = sync.Pool{New: func() any { return new([chunkBytes]byte) }}

// newBuffer returns an empty buffer with exactly this capacity.
func newBuffer(size int) []byte {
	if size == chunkBytes {
		return buffers.Get().(*[chunkBytes]byte)[:0]
	}
	return make([]byte, 0, size)
}

// budget bounds the total capacity of chunks.
type budget struct {
	limit int64
	used  atomic.Int64
}

// reserve reports whether there is room for a chunk of this capacity, and then counts it.
func (b *budget) reserve(bytes int) bool {
	if b.used.Add(int64(bytes)) > b.limit {
		b.used.Add(-int64(bytes))
		return false
	}
	return true
}

// release frees a chunk that was reserved.
func (b *budget) release(c chunk) {
	b.used.Add(-int64(cap(c.text)))
	if cap(c.text) == chunkBytes {
		buffers.Put((*[chunkBytes]byte)(c.text[:chunkBytes]))
	}
}
