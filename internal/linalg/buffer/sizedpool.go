package buffer

import (
	"math/bits"
	"sync"
)

// SizedPool is a pool of slices of very different lengths. It keeps them apart by their size, so that a short request
// never takes a long buffer. The garbage collector frees those that are not in use for a while. The zero value is an
// empty pool, and it is safe for concurrent use.
type SizedPool[T any] struct {
	// pools has a pool of *[]T for each size class. All buffers of a class have the same capacity.
	pools [bits.UintSize * sizesPerDoubling]sync.Pool
}

// sizesPerDoubling is the number of size classes between one power of two and the next, and must be a power of two.
// With four, a long buffer is at most a quarter larger than the request. More classes would waste less memory, but
// reuse fewer buffers.
const sizesPerDoubling = 4

// poolFor returns the pool for n elements, and the capacity of its buffers. The size class is given by the position of
// the highest bit of n and by the two bits after it, and the capacity exceeds every n of the class.
func (s *SizedPool[T]) poolFor(n int) (pool *sync.Pool, capacity int) {
	shift := max(0, bits.Len(uint(n))-bits.Len(sizesPerDoubling))
	return &s.pools[shift*sizesPerDoubling+n>>shift], (n>>shift + 1) << shift
}

// Get returns a buffer of n elements, with the contents that it had when it was put back, or zeros.
func (s *SizedPool[T]) Get(n int) []T {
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
func (s *SizedPool[T]) Put(x []T) {
	if pool, _ := s.poolFor(len(x)); len(x) > 0 {
		pool.Put(&x)
	}
}
