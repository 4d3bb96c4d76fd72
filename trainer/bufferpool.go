package trainer

import (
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
