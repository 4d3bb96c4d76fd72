package trainer

import (
	"math/bits"
	"slices"
	"sync"
)

// This file has two pools of slices, which spare the rounds from allocating their large buffers again and again. The
// host and the training methods use BufferPool for messages. SparseWorkers uses sizedPool for the sums of its workers.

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

// sizedPool is a pool of slices of very different lengths. It keeps them apart by their size, so that a short request
// never takes a long buffer. The garbage collector frees those that are not in use for a while.
type sizedPool[T any] struct {
	// pools has a pool of *[]T for each size class. All buffers of a class have the same capacity.
	pools [bits.UintSize * sizesPerDoubling]sync.Pool
}

// sizesPerDoubling is the number of size classes between one power of two and the next, and must be a power of two.
// With four, a long buffer is at most a quarter larger than the request. More classes would waste less memory, but
// reuse fewer buffers.
const sizesPerDoubling = 4

// poolFor returns the pool for n elements, and the capacity of its buffers. The size class is given by the position of
// the highest bit of n and by the two bits after it, and the capacity exceeds every n of the class.
func (s *sizedPool[T]) poolFor(n int) (pool *sync.Pool, capacity int) {
	shift := max(0, bits.Len(uint(n))-bits.Len(sizesPerDoubling))
	return &s.pools[shift*sizesPerDoubling+n>>shift], (n>>shift + 1) << shift
}

// Get returns a buffer of n elements, with the contents that it had when it was put back, or zeros.
func (s *sizedPool[T]) Get(n int) []T {
	if n == 0 {
		return nil
	}
	pool, capacity := s.poolFor(n)
	if x, ok := pool.Get().(*[]T); ok {
		return (*x)[:n]
	}
	return make([]T, n, capacity)
}

// Put takes back a buffer from Get, with the length that it had then.
func (s *sizedPool[T]) Put(x []T) {
	if pool, _ := s.poolFor(len(x)); len(x) > 0 {
		pool.Put(&x)
	}
}
