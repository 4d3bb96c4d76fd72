package wire

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"
)

// smallest and largest are the logarithms of the sizes that are pooled.
const smallest, largest = 10, 26

// Pool hands out uninitialized byte buffers with capacities that are powers of two. It implements gRPC's
// mem.BufferPool, and is safe for concurrent use. Returning a buffer is optional.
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

// headers pools empty *[]byte values, so that wrapping existing memory as a buffer does not allocate.
var headers = sync.Pool{New: func() any { return new([]byte) }}

// BufferOwner takes a buffer back after it was sent, or when it will not be.
type BufferOwner interface{ Put(b *[]byte) }

// ReleaseFunc is the BufferOwner of memory that is not from the pool. It is called, unless it is nil,
// when the memory may be reused.
type ReleaseFunc func()

// Put calls the function, and recycles only the slice header.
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

// BufferRef keeps the memory of one received request or reply alive: a part of a frame, and what was
// unpacked from it.
type BufferRef struct {
	body     *Body
	list     *keyList
	values   []float32   // unpacked, of the pool
	lender   ReleaseFunc // of values that were not copied
	released atomic.Bool
	// Done is the method value Release, stored so that passing it does not allocate.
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

// borrow returns in-process values as their encoding would round them, valid until Release. It does not copy if the
// encoding is lossless and there is a lender.
func (h *BufferRef) borrow(values []float32, e Encoding, lender ReleaseFunc) []float32 {
	if e.isExact() && lender != nil {
		h.lender = lender
		return values
	}
	h.values = Floats(len(values))
	e.Round(h.values, values)
	lender.call()
	return h.values
}

// Release frees the keys and values. Call it at most once. It does nothing on nil.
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
