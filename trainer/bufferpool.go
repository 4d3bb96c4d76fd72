package trainer

import (
	"math/bits"
	"slices"
	"sync"
)

// BufferPool is a pool of reusable slices. It is safe for concurrent use.
type BufferPool[T any] struct {
	mu   sync.Mutex
	free [][]T
}

// Get returns a buffer of n elements with arbitrary contents.
func (b *BufferPool[T]) Get(n int) []T {
	b.mu.Lock()
	defer b.mu.Unlock()
	for last := len(b.free) - 1; last >= 0; last-- {
		if x := b.free[last]; cap(x) >= n {
			b.free = slices.Delete(b.free, last, last+1)
			return x[:n]
		}
	}
	if last := len(b.free) - 1; last >= 0 {
		b.free = b.free[:last] // requests have outgrown it
	}
	return make([]T, n, n+n/16) // the next request is often slightly larger
}

// Put returns a buffer to the pool.
func (b *BufferPool[T]) Put(x []T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free = append(b.free, x)
}

// sizedPool is a BufferPool for slices of very different lengths. It keeps them apart by their order of magnitude, so
// that a short request never takes a long buffer.
type sizedPool[T any] struct {
	pools [bits.UintSize]BufferPool[T]
}

// Get returns a buffer of n elements, with the contents that it had when it was put back, or zeros.
func (s *sizedPool[T]) Get(n int) []T {
	if n == 0 {
		return nil
	}
	return s.pools[bits.Len(uint(n))].Get(n)
}

// Put takes back a buffer from Get, with the length that it had then.
func (s *sizedPool[T]) Put(x []T) {
	if len(x) > 0 {
		s.pools[bits.Len(uint(len(x)))].Put(x)
	}
}
