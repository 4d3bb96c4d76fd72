package wire

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"parley/internal/param"
	"parley/internal/storage/checksum"
)

const (
	// firstBytes bounds what is allocated on a peer's declared length alone. The buffer grows as data arrives.
	firstBytes = 2 << 20
	// pieceBytes is the size of a read, so that data is checksummed while it is in the CPU cache.
	pieceBytes = 256 << 10
)

// Body is the buffer of an incoming frame: the connection reads directly into the slice that Next
// returns. It lives until the frame and all references to parts of it are released. Only Release may
// be called concurrently.
type Body struct {
	buf  *[]byte
	size int // of the complete frame
	have int
	sum  uint32
	refs atomic.Int32
}

var bodies = sync.Pool{New: func() any { return new(Body) }}

// NewBody returns a body for a frame of n bytes. The error is Corrupt for an invalid size.
func NewBody(n int) (*Body, error) {
	if n < headerBytes || n > MaxMessage {
		return nil, param.Errorf(param.Corrupt, "a frame of %d bytes: the size must be %d to %d", n, headerBytes, MaxMessage)
	}
	b := bodies.Get().(*Body)
	b.buf, b.size, b.have, b.sum = Buffers.Get(min(n, firstBytes)), n, 0, 0
	b.refs.Store(1)
	return b, nil
}

// Size returns the bytes of the whole frame.
func (b *Body) Size() int { return b.size }

// Next returns the buffer for the next read. It is empty when the frame is complete.
func (b *Body) Next() []byte {
	if b.have == len(*b.buf) && b.have < b.size {
		larger := Buffers.Get(min(b.size, 4*b.have))
		copy(*larger, *b.buf)
		Buffers.Put(b.buf)
		b.buf = larger
	}
	return (*b.buf)[b.have:min(len(*b.buf), b.have+pieceBytes)]
}

// Add records that n bytes were read into the result of Next.
func (b *Body) Add(n int) {
	from := max(b.have, checkedBehind)
	b.have += n
	if b.have > from {
		b.sum = checksum.Update(b.sum, (*b.buf)[from:b.have])
	}
}

// Release drops a reference. The last one frees the buffer.
func (b *Body) Release() {
	if b == nil || b.refs.Add(-1) > 0 {
		return
	}
	Buffers.Put(b.buf)
	b.buf = nil
	bodies.Put(b)
}

func (b *Body) check() error {
	if b.have != b.size {
		return param.Errorf(param.Corrupt, "only %d of a frame's %d bytes were received", b.have, b.size)
	}
	h := *b.buf
	if string(h[:2]) != magic || h[3] != version {
		return param.Errorf(param.Invalid, "the peer's frames are from a different version of Parley: they begin with % x", h[:4])
	}
	if want := binary.LittleEndian.Uint32(h[4:]); want != b.sum {
		return param.Errorf(param.Corrupt, "a frame of %d bytes has checksum %08x, not %08x: it was corrupted in transit", b.size, b.sum, want)
	}
	return nil
}
