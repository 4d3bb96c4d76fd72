package trainer

import (
	"runtime"
	"unsafe"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/storage/rowstore"
	"parley/internal/storage/scratch"
)

// This file gives memory to training methods that keep their rows in a form of their own, such as boosted trees, als
// and nmf. They change that memory in place, so it cannot move to disk later as the items of a rowstore.Store can. It
// is either reserved in the process's budget (rowstore.Process), or mapped from a temporary file from the start. In
// both cases it is released when the garbage collector finds its owner unreachable.
//
// The budget counts the bytes that all jobs of the process use for rows, and to pin memory is to reserve it there. The
// owner is any object of the caller that lives as long as the memory is used.

// MemoryLimit returns how many bytes the node may use, or 0 if that is unknown.
func (h *Host) MemoryLimit() int64 { return h.memory.limit }

// HostedRows estimates how many rows of the training data the host's workers have.
func (h *Host) HostedRows() int64 {
	return h.config.Plan.Train.Rows / int64(h.config.Plan.Job.Run.Workers) * int64(h.workerCount())
}

// PinMemory reserves size bytes for as long as owner is reachable, and reports whether it could. It does so only if
// headroom more bytes would fit too. limit is the result of Host.MemoryLimit.
func PinMemory[T any](owner *T, size int, headroom, limit int64) bool {
	// The headroom is pinned only to test that it fits, and is given back at once.
	if !rowstore.Process.Pin(int64(size)+headroom, limit) {
		return false
	}
	rowstore.Process.Unpin(headroom)
	runtime.AddCleanup(owner, rowstore.Process.Unpin, int64(size))
	return true
}

// CacheMemory returns size zeroed bytes for data that a training method derives from its rows. If the node is short of
// memory, they are backed by a temporary file and onDisk is true. They are valid only while owner is reachable. It
// leaves headroom bytes of memory for data that has more need of it. what names the contents in the error message.
func CacheMemory[T any](c *Config, owner *T, size int, headroom int64,
	what string) (memory []byte, onDisk bool, err error) {
	var limit int64
	if size > 0 && c.Memory != nil {
		limit = c.Memory.Limit()
	}
	if PinMemory(owner, size, headroom, limit) {
		return make([]byte, size), false, nil
	}
	memory, release, err := scratch.Map(c.TempDir, size)
	if err != nil {
		return nil, false, param.Errorf(param.Full, "%s do not fit into memory, and cannot be kept on disk: %w: "+
			"free space in the node's data directory, or add memory or trainers", what, err)
	}
	runtime.AddCleanup(owner, func(release func()) { release() }, release)
	return memory, true, nil
}

// CacheList is a list of values without pointers in CacheMemory. Items is valid only while the list is reachable.
type CacheList[T any] struct {
	// Items are the values. The caller appends to them, within the room that Grow has made.
	Items []T
	// owner keeps the memory of Items alive. Grow replaces it, which releases the former memory.
	owner *[]byte
}

// Grow makes room for appending n items. what is as for CacheMemory. It allocates half as much again as is needed, so
// that appending takes amortized constant time.
func (l *CacheList[T]) Grow(c *Config, n int, what string) error {
	if len(l.Items)+n <= cap(l.Items) {
		return nil
	}
	var item T
	owner := new([]byte)
	memory, _, err := CacheMemory(c, owner, (len(l.Items)+n)*3/2*int(unsafe.Sizeof(item)), 0, what)
	if err == nil {
		l.Items = append(buffer.View[T](memory)[:0], l.Items...)
		l.owner = owner
	}
	return err
}
