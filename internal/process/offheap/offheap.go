// Package offheap allocates large arrays of numbers outside the Go heap. The garbage collector lets garbage grow in
// proportion to the heap, so arrays that stay for long would otherwise cost more memory than they hold.
package offheap

import (
	"runtime"
	"unsafe"

	"parley/internal/linalg/buffer"
)

// Make returns n zeros that are valid while owner is reachable. A slice of them does not keep owner alive, so its user
// may need runtime.KeepAlive. If the system does not map memory, the zeros are on the heap.
func Make[T float32 | int16 | int8, Owner any](owner *Owner, n int) []T {
	memory := mapZeros(n * int(unsafe.Sizeof(T(0))))
	if memory == nil {
		return make([]T, n)
	}
	runtime.AddCleanup(owner, unmap, memory)
	return buffer.View[T](memory)
}
