package source

import (
	"slices"
	"sync"
)

// A request takes tens of milliseconds regardless of its size, and rows are mostly read in small sequential pieces, by
// several goroutines. So sequential reads trigger read-ahead, which doubles each time: the waste is never much more
// than what was used.
const (
	smallRead        = 512 << 10 // larger reads bypass the cache
	initialReadAhead = 256 << 10
	maxReadAhead     = 4 << 20  // it doubles up to here
	aheadLimit       = 64 << 20 // total over all files
)

// readAheadCache holds the read-ahead buffers of all files. A goroutine removes a buffer while it
// reads from it.
type readAheadCache struct {
	mu struct {
		sync.Mutex
		idle  []*readAheadBuffer // least recently used first
		bytes int                // total capacity of idle
	}
}

// readAheadBuffer holds the bytes that were last read at one position of a file.
type readAheadBuffer struct {
	file   *File
	from   int64
	data   []byte
	follow int // number of sequential refills
}

// acquire returns the buffer that contains the byte at a position or ends there, or else a new one.
func (r *readAheadCache) acquire(f *File, at int64) *readAheadBuffer {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.mu.idle, func(x *readAheadBuffer) bool { return x.file == f && x.from <= at && at <= x.from+int64(len(x.data)) })
	if i < 0 {
		return &readAheadBuffer{file: f, from: at}
	}
	found := r.mu.idle[i]
	r.mu.idle = slices.Delete(r.mu.idle, i, i+1)
	r.mu.bytes -= cap(found.data)
	return found
}

// release returns a buffer to the cache, and evicts the oldest ones beyond the limit.
func (r *readAheadCache) release(x *readAheadBuffer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if x.file.ctx.Err() != nil {
		return
	}
	r.mu.idle = append(r.mu.idle, x)
	r.mu.bytes += cap(x.data)
	for r.mu.bytes > aheadLimit {
		r.mu.bytes -= cap(r.mu.idle[0].data)
		r.mu.idle = slices.Delete(r.mu.idle, 0, 1)
	}
}

func (r *readAheadCache) forget(f *File) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.idle = slices.DeleteFunc(r.mu.idle, func(x *readAheadBuffer) bool {
		if x.file == f {
			r.mu.bytes -= cap(x.data)
		}
		return x.file == f
	})
}

// read fills p from a range within the file. From the second sequential refill on, it reads ahead.
func (x *readAheadBuffer) read(p []byte, at int64) (int, error) {
	n := copy(p, x.data[at-x.from:])
	if n == len(p) {
		return n, nil
	}
	size := len(p) - n
	if len(x.data) > 0 {
		x.follow++
	}
	if x.follow > 1 { // with random access, one sequential read may be chance
		size = max(size, min(max(2*len(x.data), initialReadAhead), maxReadAhead))
	}
	x.from = at + int64(n)
	size = int(min(int64(size), x.file.object.Size-x.from))
	if cap(x.data) < size {
		x.data = make([]byte, size)
	}
	got, err := x.file.request(x.data[:size], x.from)
	x.data = x.data[:got]
	return n + copy(p[n:], x.data), err
}
