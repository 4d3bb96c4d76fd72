package wire

import (
	"encoding/binary"
	"hash/crc32"
	"sync"
	"sync/atomic"

	"parley/internal/param"
)

// castagnoli is the table of CRC32C, the checksum of frames.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// firstBytes bounds what is allocated on a peer's declared length alone. The buffer grows as data arrives.
const firstBytes = 2 << 20

// Body is the buffer of an incoming frame. It lives until the frame and all references to parts of it are released.
// Only Release may be called concurrently.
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

// Append adds the next bytes of the frame, which must not exceed its size. It computes their checksum at once, while
// they are in the CPU cache.
func (b *Body) Append(data []byte) {
	end := b.have + len(data)
	if end > len(*b.buf) {
		larger := Buffers.Get(min(b.size, max(end, 4*len(*b.buf))))
		copy(*larger, (*b.buf)[:b.have])
		Buffers.Put(b.buf)
		b.buf = larger
	}
	copy((*b.buf)[b.have:end], data)
	if from := max(b.have, checkedBehind); end > from {
		b.sum = crc32.Update(b.sum, castagnoli, (*b.buf)[from:end])
	}
	b.have = end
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
