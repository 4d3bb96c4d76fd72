// Package scratch keeps what does not fit into memory in temporary files, of the type [File]. Large arrays are mapped from
// them. The system keeps those in its page cache while it has room, and reads them from disk otherwise, so they cannot
// make a process run out of memory.
//
// [Make] decides between the heap and a file, and the garbage collector frees its arrays. Dictionaries use that. [Map] is
// for callers that decide for themselves. All functions are safe for concurrent use.
package scratch

import (
	"io"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"unsafe"
	"weak"

	"parley/internal/process/panics"
)

// Region owns the memory of an array from Make. The garbage collector does not see slices of a mapped file, so whoever
// keeps such a slice must keep its Region too. The Region of an array on the heap is nil.
type Region struct {
	mapped []byte
}

// smallBytes is the size up to which an array is not worth a file.
const smallBytes = 64 << 10

// HeapLimit returns how many bytes the arrays of Make may take on the heap together. Tests replace it.
var HeapLimit = func() int64 { return min(256<<20, debug.SetMemoryLimit(-1)/16) }

var (
	directory            atomic.Value // a string
	heapBytes, fileBytes atomic.Int64 // of the arrays of Make that have not been collected
	regions              sync.Map     // of weak.Pointer[Region], by the address of the mapped memory
)

// SetDirectory says where Make creates its files. The default is TempDir.
func SetDirectory(dir string) { directory.Store(dir) }

// FileBytes returns the size of the arrays of Make that are in files.
func FileBytes() int64 { return fileBytes.Load() }

// element is what arrays consist of. It has no pointers, since the garbage collector does not see a mapped file.
type element interface {
	byte | int32 | uint32 | uint64
}

// Make returns an array of n elements, which fill writes into zeros. The array must not be changed afterwards. It is on
// the heap up to HeapLimit, and also if the disk is read-only or full. If that shows only while the array is written, fill
// is called again, with zeros on the heap.
func Make[T element](n int, fill func([]T)) ([]T, *Region) {
	array, region := allocate[T](n)
	if region != nil {
		fault := panics.CatchFault(func() error {
			fill(array)
			return nil
		})
		if fault == nil {
			return array, region
		}
		array = make([]T, n)
	}
	fill(array)
	return array, nil
}

// allocate returns n zeros, on the heap or in a file.
func allocate[T element](n int) ([]T, *Region) {
	size := int64(n) * int64(unsafe.Sizeof(T(0)))
	if size <= smallBytes {
		return make([]T, n), nil
	}
	r := new(Region)
	if heapBytes.Add(size) > HeapLimit() && r.mapFile(size) {
		heapBytes.Add(-size)
		return unsafe.Slice((*T)(unsafe.Pointer(&r.mapped[0])), n), r
	}
	array := make([]T, n)
	runtime.AddCleanup(&array[0], func(size int64) { heapBytes.Add(-size) }, size)
	return array, nil
}

// mapArray is Map. Tests replace it.
var mapArray = Map

// mapFile gives r its memory, and reports whether that was possible.
func (r *Region) mapFile(size int64) bool {
	dir, _ := directory.Load().(string)
	memory, release, err := mapArray(dir, int(size))
	if err != nil {
		return false
	}
	r.mapped = memory
	regions.Store(&memory[0], weak.Make(r))
	fileBytes.Add(size)
	runtime.AddCleanup(r, func(address *byte) {
		regions.Delete(address)
		fileBytes.Add(-size)
		expire(memory, release)
	}, &memory[0])
	return true
}

// RegionOf returns the Region of a slice that begins where an array in a file does, and nil for other slices. With it, a
// function can keep a text without knowing where that came from.
func RegionOf(text []byte) *Region {
	if r, ok := regions.Load(unsafe.SliceData(text)); ok {
		return r.(weak.Pointer[Region]).Value()
	}
	return nil
}

// AdviseRandom tells the system that the array will be read at random positions. When memory is short, reading ahead would
// evict many pages for each one that is needed.
func (r *Region) AdviseRandom() {
	if r != nil {
		AdviseRandom(r.mapped)
	}
}

// Buffer is Make for bytes that arrive in pieces, and only once. It is not safe for concurrent use.
type Buffer struct {
	// Bytes has what was written so far. Its capacity is the size of the buffer.
	Bytes []byte
	// Region owns the memory of Bytes.
	Region *Region
}

// NewBuffer returns an empty Buffer with room for size bytes.
func NewBuffer(size int) *Buffer {
	array, region := allocate[byte](size)
	return &Buffer{Bytes: array[:0], Region: region}
}

// Write appends p. The error is io.ErrShortBuffer if it does not fit. If the disk fills up, the bytes move to the heap.
func (b *Buffer) Write(p []byte) (int, error) {
	if len(p) > cap(b.Bytes)-len(b.Bytes) {
		return 0, io.ErrShortBuffer
	}
	err := panics.CatchFault(func() error {
		copy(b.Bytes[len(b.Bytes):cap(b.Bytes)], p)
		b.Bytes = b.Bytes[:len(b.Bytes)+len(p)]
		return nil
	})
	if err != nil {
		err = panics.CatchFault(func() error { // the disk may also fail to read the earlier pieces
			moved := append(make([]byte, 0, cap(b.Bytes)), b.Bytes...)
			*b = Buffer{Bytes: append(moved, p...)}
			return nil
		})
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// Read returns the next size bytes of a reader, in memory like that of Make.
func Read(from io.Reader, size int) ([]byte, *Region, error) {
	b := NewBuffer(size)
	if b.Region == nil {
		_, err := io.ReadFull(from, b.Bytes[:size])
		return b.Bytes[:size], nil, err
	}
	// The reader must not write to the mapped memory itself, since it could not go on after a fault.
	n, err := io.CopyBuffer(b, io.LimitReader(from, int64(size)), make([]byte, 256<<10))
	if err == nil && n < int64(size) {
		err = io.ErrUnexpectedEOF
	}
	return b.Bytes, b.Region, err
}
