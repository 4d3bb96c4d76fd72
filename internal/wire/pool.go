package wire

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"
)

// smallest and largest are the logarithms of the sizes that are pooled.
const smallest, largest = 10, 26

// Pool hands out byte buffers whose lengths are rounded up to powers of two and
// whose contents are what they were. It is the pool of gRPC's connections too
// (google.golang.org/grpc/mem.BufferPool), and safe for concurrent use. What is
// never given back is garbage like any other.
type Pool struct {
	tiers [largest - smallest + 1]sync.Pool
}

// Buffers is the process's pool.
var Buffers Pool

// Get returns a buffer of n bytes, 8-byte aligned.
func (p *Pool) Get(n int) *[]byte {
	t := max(bits.Len(uint(max(n, 1)-1)), smallest)
	if t > largest {
		b := make([]byte, n)
		return &b
	}
	if b, ok := p.tiers[t-smallest].Get().(*[]byte); ok {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n, 1<<t)
	return &b
}

// Put takes a buffer back.
func (p *Pool) Put(b *[]byte) {
	c := cap(*b)
	if c < 1<<smallest || c > 1<<largest || c&(c-1) != 0 {
		return
	}
	p.tiers[bits.Len(uint(c))-1-smallest].Put(b)
}

// headers are slice headers without memory, for buffers that nobody owns.
var headers = sync.Pool{New: func() any { return new([]byte) }}

// BufferOwner takes a buffer back after it was sent, or when it will not be.
type BufferOwner interface{ Put(b *[]byte) }

// ReleaseFunc is the BufferOwner of memory that is not from the pool. It is called, unless it is nil,
// when the memory may be reused.
type ReleaseFunc func()

// Put keeps the header alone.
func (l ReleaseFunc) Put(b *[]byte) {
	*b = nil
	headers.Put(b)
	l.call()
}

func (l ReleaseFunc) call() {
	if l != nil {
		l()
	}
}

// Free gives back the values of a reply that is not sent.
func (r *Reply) Free() { r.home().Put(owned(r.Values)) }

func (r *Reply) home() BufferOwner {
	if r.Home == nil {
		return ReleaseFunc(nil)
	}
	return r.Home
}

// Floats returns n floats of the pool, with any contents. FreeFloats, or a Reply
// whose Home it is, gives them back.
func Floats(n int) []float32 {
	if n == 0 {
		return nil
	}
	b := Buffers.Get(4 * n)
	f := unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(*b))), cap(*b)/4)[:n]
	*b = nil
	headers.Put(b)
	return f
}

// FreeFloats gives floats back to the pool.
func FreeFloats(f []float32) {
	if cap(f) > 0 {
		Buffers.Put(owned(f))
	}
}

// owned returns floats as a buffer of the pool.
func owned(f []float32) *[]byte {
	b := headers.Get().(*[]byte)
	*b = unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(f))), 4*cap(f))[:4*len(f)]
	return b
}

// floatBytes returns the memory of floats. Hosts are little-endian, as the wire.
func floatBytes(f []float32) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(f))), 4*len(f))
}

// byteFloats is its inverse; b is aligned to 4 bytes.
func byteFloats(b []byte) []float32 {
	return unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/4)
}

// BufferRef keeps the memory of one received request or reply alive: a part of a frame, and what was
// unpacked from it.
type BufferRef struct {
	body     *Body
	list     *keyList
	values   []float32   // unpacked, of the pool
	lender   ReleaseFunc // of values that were not copied
	released atomic.Bool
	// Done is Release as a value, so that handing it on costs no memory.
	Done func()
}

var holds sync.Pool

func newHold(b *Body) *BufferRef {
	h, ok := holds.Get().(*BufferRef)
	if !ok {
		h = &BufferRef{}
		h.Done = h.Release
	}
	h.released.Store(false)
	if b != nil {
		b.refs.Add(1)
	}
	h.body = b
	return h
}

// borrow returns values of this process as their encoding would deliver them, valid until Release. They are the
// same memory if the encoding changes nothing and the lender wants to be told.
func (h *BufferRef) borrow(values []float32, e Encoding, lender ReleaseFunc) []float32 {
	if e == F32 && lender != nil {
		h.lender = lender
		return values
	}
	h.values = Floats(len(values))
	e.Round(h.values, values)
	lender.call()
	return h.values
}

// Release gives the memory back: neither keys nor values may be used any more. It
// must be called once at the most. A nil Hold has nothing.
func (h *BufferRef) Release() {
	if h == nil || !h.released.CompareAndSwap(false, true) {
		return
	}
	h.body.Release()
	h.list.release()
	FreeFloats(h.values)
	h.lender.call()
	h.body, h.list, h.values, h.lender = nil, nil, nil, nil
	holds.Put(h)
}
