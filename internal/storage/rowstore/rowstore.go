// Package rowstore keeps what training derives from its rows between passes: in memory while the process has some to
// spare, and then in a temporary file (docs/adr/0059-coded-blocks.md).
//
// A process has one Budget, and each job on a trainer has its own Stores. Everything in a store can be computed again, so no
// operation fails: an item that finds no room, or whose bytes on disk are damaged, is simply absent when it is needed.
// Where an item is kept therefore affects only speed.
//
// All types but Buffer and Codec are safe for concurrent use.
package rowstore

import (
	"hash/crc32"
	"maps"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
)

// Value is what a store keeps. It must not be changed once it is stored.
type Value interface {
	// Code passes all parts of the value to the codec, in a fixed order.
	Code(c *Codec)
}

// Store has items that are freed together.
type Store struct {
	budget *Budget
	file   spillFile
	mu     struct {
		sync.Mutex
		resident map[*Item]bool // the items that are in memory
		closed   bool
	}
}

// Item is a stored value. A nil Item is absent.
type Item struct {
	store *Store
	size  int64

	// These are guarded by the store's lock.
	value  Value // nil unless it is in memory
	onDisk bool
	offset int64
	crc    uint32
}

// NewStore returns an empty store whose file will be in dir. An empty dir stands for the system's temporary directory.
func (b *Budget) NewStore(dir string) *Store {
	s := &Store{budget: b, file: spillFile{dir: dir}}
	s.mu.resident = map[*Item]bool{}
	b.stores.Store(s, true)
	return s
}

// Close frees all items. The store takes no more.
func (s *Store) Close() {
	s.mu.Lock()
	s.mu.closed = true
	s.mu.Unlock()
	s.budget.stores.Delete(s)
	for _, item := range s.residentItems() {
		item.Free()
	}
	s.file.close()
}

func (s *Store) residentItems() []*Item {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.mu.resident))
}

// Put stores a value in memory or on disk. It returns nil if neither has room.
func (s *Store) Put(v Value) *Item {
	if item := s.PutInMemory(v); item != nil {
		return item
	}
	return s.PutOnDisk(v)
}

// PutOnDisk stores a copy of a value, whose memory the caller may then reuse. It returns nil if the disk has no room.
func (s *Store) PutOnDisk(v Value) *Item {
	item := &Item{store: s, size: sizeOf(v)}
	item.offset, item.crc, item.onDisk = s.write(v, item.size)
	if !item.onDisk {
		return nil
	}
	return item
}

// PutInMemory stores a value if there is memory for it, and otherwise returns nil. The item may move to disk later.
func (s *Store) PutInMemory(v Value) *Item {
	item := &Item{store: s, size: sizeOf(v), value: v}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closed || !s.budget.reserve(item.size) {
		return nil
	}
	s.mu.resident[item] = true
	return item
}

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	encoders   = sync.Pool{New: func() any { return &Codec{mode: encoding} }}
)

// write appends a value of the given size to the file.
func (s *Store) write(v Value, size int64) (offset int64, crc uint32, ok bool) {
	offset, ok = s.file.allocate(size)
	if !ok {
		return 0, 0, false
	}
	c := encoders.Get().(*Codec)
	defer encoders.Put(c)
	c.data = buffer.Resize(c.data, int(size))[:0]
	v.Code(c)
	return offset, crc32.Checksum(c.data, castagnoli), s.file.write(c.data, offset)
}

// state returns a copy of the item's fields.
func (item *Item) state() Item {
	if item == nil {
		return Item{}
	}
	item.store.mu.Lock()
	defer item.store.mu.Unlock()
	return *item
}

// InMemory reports whether the item is in memory. If so, it always has been.
func (item *Item) InMemory() bool { return item.state().value != nil }

// evict moves an item from memory to disk, or drops it if the disk has no room.
func (item *Item) evict() {
	s, v := item.store, item.state().value
	if v == nil {
		return
	}
	offset, crc, written := s.write(v, item.size)
	s.mu.Lock()
	defer s.mu.Unlock()
	if item.leaveMemoryLocked() { // it was not freed meanwhile
		item.offset, item.crc, item.onDisk = offset, crc, written
	}
}

// leaveMemoryLocked drops the value, and reports whether it was in memory.
func (item *Item) leaveMemoryLocked() bool {
	if item.value == nil {
		return false
	}
	item.value = nil
	delete(item.store.mu.resident, item)
	item.store.budget.release(item.size)
	return true
}

// Free makes the item absent. Values that Get has returned stay valid.
func (item *Item) Free() {
	if item == nil {
		return
	}
	item.store.mu.Lock()
	item.leaveMemoryLocked()
	last := *item
	item.onDisk = false
	item.store.mu.Unlock()
	if last.onDisk {
		item.store.file.discard(last.offset, last.size)
	}
}

// Prefetch asks the system to read an item from disk in the background.
func (item *Item) Prefetch() {
	if now := item.state(); now.onDisk {
		item.store.file.prefetch(now.offset, now.size)
	}
}

// Buffer is the memory for one value of type T that is read from disk.
type Buffer[T any] struct {
	value T
	words []uint64 // words rather than bytes, so that the arrays in it are aligned
}

// Get returns the value of an item, or nil if it is absent or damaged. The value must not be changed, and is valid
// until the buffer is used again.
func Get[T any, P interface {
	*T
	Value
}](item *Item, b *Buffer[T]) P {
	now := item.state()
	if now.value != nil {
		return now.value.(P)
	}
	if !now.onDisk {
		return nil
	}
	b.words = buffer.Resize(b.words, int(now.size/wordBytes))
	data := buffer.View[byte](b.words)
	if !item.store.file.read(data, now.offset) || crc32.Checksum(data, castagnoli) != now.crc {
		item.Free()
		return nil
	}
	P(&b.value).Code(&Codec{mode: decoding, data: data})
	return &b.value
}
