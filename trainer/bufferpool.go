package trainer

import (
	"slices"
	"sync"
)

// This file has a pool of slices, which spares the rounds from allocating their large messages again and again.

// BufferPool is a pool of reusable slices of similar lengths. Unlike a sync.Pool, it keeps them through garbage
// collections. The zero value is an empty pool, and it is safe for concurrent use.
type BufferPool[T any] struct {
	// mu guards free.
	mu sync.Mutex
	// free has the buffers that were put back, the most recent one last.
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
		b.free = slices.Delete(b.free, last, last+1) // requests have outgrown it
	}
	return make([]T, n, n+n/16) // the next request is often slightly larger
}

// Put returns a buffer to the pool.
func (b *BufferPool[T]) Put(x []T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free = append(b.free, x)
}

// Clear leaves the free buffers to the garbage collector.
func (b *BufferPool[T]) Clear() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free = nil
}
