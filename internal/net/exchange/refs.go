package exchange

import "sync/atomic"

// Refs counts the users of a buffer, and frees it after the last. A reference that is never released only leaves
// the buffer to the garbage collector. It is safe for concurrent use.
type Refs struct {
	count atomic.Int32
	// Release ends one reference. It is a field so that passing it on allocates nothing.
	Release func()
}

// NewRefs returns n references.
func NewRefs(n int, free func()) *Refs {
	r := new(Refs)
	r.count.Store(int32(n))
	r.Release = func() {
		if r.count.Add(-1) == 0 {
			free()
		}
	}
	return r
}

// Retain adds a reference while another one is held, and returns what releases it. For nil it returns nil.
func (r *Refs) Retain() (release func()) {
	if r == nil {
		return nil
	}
	r.count.Add(1)
	return r.Release
}
