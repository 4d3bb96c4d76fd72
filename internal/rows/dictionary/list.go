package dictionary

import (
	"runtime"
	"slices"

	"parley/internal/storage/scratch"
)

// List is a list of byte strings without pointers. A string costs its bytes and 8 more. The zero value is empty.
type List struct {
	ends  []uint64
	arena []byte // string i is arena[ends[i-1]:ends[i]]

	memory *[2]*scratch.Region // of ends and arena, if they come from NewScratchList
}

// NewList returns an empty List with room for n strings of so many bytes in all.
func NewList(n, bytes int) List {
	return List{ends: make([]uint64, 0, n), arena: make([]byte, 0, bytes)}
}

// NewScratchList returns a List of up to n strings of so many bytes in all, which may be too many for the heap. fill
// appends them to an empty List, and may be called again as by scratch.Make. The keys are valid only while the List or a
// copy of it is reachable.
func NewScratchList(n, bytes int, fill func(*List)) (l List) {
	var memory [2]*scratch.Region
	_, memory[0] = scratch.Make(n, func(ends []uint64) {
		_, memory[1] = scratch.Make(bytes, func(arena []byte) {
			l = List{ends: ends[:0], arena: arena[:0]}
			fill(&l)
		})
	})
	l.memory = &memory
	return l
}

// ListOf returns a List of strings.
func ListOf(keys []string) List {
	size := 0
	for _, key := range keys {
		size += len(key)
	}
	l := NewList(len(keys), size)
	for _, key := range keys {
		l.arena = append(l.arena, key...)
		l.ends = append(l.ends, uint64(len(l.arena)))
	}
	return l
}

// Len returns the number of strings.
func (l *List) Len() int { return len(l.ends) }

// Bytes returns their total length.
func (l *List) Bytes() int { return len(l.arena) }

// Key returns string id. The caller must not change it.
func (l *List) Key(id int) []byte {
	begin := uint64(0)
	if id > 0 {
		begin = l.ends[id-1]
	}
	return l.arena[begin:l.ends[id]:l.ends[id]]
}

// Append adds a copy of a string. For a Dictionary it must be a new key, and is not hashed until a key is
// looked up. So a Dictionary that is decoded only to be merged into another never builds its table.
func (l *List) Append(key []byte) {
	if len(l.ends) == cap(l.ends) || cap(l.arena)-len(l.arena) < len(key) { // storing a slice costs a write barrier
		l.Reserve(1, len(key))
	}
	l.arena = append(l.arena, key...)
	l.ends = append(l.ends, uint64(len(l.arena)))
}

// Reserve makes room for n more strings of so many bytes in all.
func (l *List) Reserve(n, bytes int) { l.arena, l.ends = Grow(l.arena, bytes), Grow(l.ends, n) }

// Reset removes all strings and keeps the memory.
func (l *List) Reset() { l.ends, l.arena = l.ends[:0], l.arena[:0] }

// Strings returns all strings, in one allocation.
func (l *List) Strings() []string {
	if len(l.ends) == 0 {
		return nil
	}
	all, keys, begin := string(l.arena), make([]string, len(l.ends)), uint64(0)
	for i, end := range l.ends {
		keys[i], begin = all[begin:end], end
	}
	return keys
}

// SetKeys makes dst refer to the strings, which must take less than 4 GiB.
func (l *List) SetKeys(dst *Keys) {
	dst.Text, dst.Start, dst.End = l.arena, dst.Start[:0], dst.End[:0]
	begin := uint32(0)
	for _, end := range l.ends {
		dst.Start, dst.End = append(dst.Start, begin), append(dst.End, uint32(end))
		begin = uint32(end)
	}
}

// Index returns a Dictionary of the strings, which must be distinct. It shares their memory.
func (l *List) Index() *Dictionary {
	d := &Dictionary{List: List{slices.Clip(l.ends), slices.Clip(l.arena), l.memory}}
	d.index(1)
	return d
}

// copyStep is how many elements Grow copies at a time.
const copyStep = 1 << 18

// Grow is slices.Grow for slices that may get large. It doubles the capacity: append grows them by a
// quarter, and so copies each element five times. It also copies in steps, because Go cannot preempt a
// copy. A garbage collection that begins meanwhile would stop all other goroutines, heartbeats included,
// until the copy has ended.
func Grow[T any](s []T, n int) []T {
	if cap(s)-len(s) >= n {
		return s
	}
	return regrow(s, len(s)+max(n, len(s), 8))
}

func regrow[T any](s []T, capacity int) []T {
	grown := make([]T, 0, capacity)
	for step := range slices.Chunk(s, copyStep) {
		if grown = append(grown, step...); len(grown) < len(s) {
			runtime.Gosched()
		}
	}
	return grown
}
