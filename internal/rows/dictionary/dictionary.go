// Package dictionary numbers distinct byte strings: the terms of internal/text and the categories of
// internal/feature. A Dictionary is a hash table with open addressing over one array of bytes. Unlike
// a map it has no pointers for the garbage collector to follow, and finding a key of up to 8 bytes
// touches one cache line. Two forms take less memory: a Frozen finds keys but takes no new ones, and a Run
// has sorted keys with counts, which are only read in sequence.
//
// Large dictionaries are stored and sent as Parts that hold Runs. Lists says which of them make up each sorted list of a
// feature transform (docs/adr/0061-dictionaries-in-parts.md).
//
// run.go has the sorted runs, frozen.go the index over a finished list, and lists.go the format of a dictionary in
// parts.
//
// Several goroutines may read a Dictionary at once, unless it was filled by Append.
package dictionary

import (
	"encoding/binary"
	"math/bits"
)

// Dictionary gives keys the ids 0, 1, … in the order in which they are added. The zero value is empty.
type Dictionary struct {
	List
	slots   []slot // a power of two, at most three quarters full
	shift   uint8  // 64 less the logarithm of len(slots)
	indexed int    // keys that have a slot
}

// slot is an entry of the hash table. A key of up to 8 bytes is fully determined by word and size. For a longer key,
// word is its hash.
type slot struct {
	word uint64
	size uint32 // 1 more than the length of the key; 0: free
	id   uint32
}

// Of returns a Dictionary of keys, which are distinct.
func Of(keys []string) *Dictionary {
	l := ListOf(keys)
	return l.Index()
}

// Reset removes all keys and keeps the memory.
func (d *Dictionary) Reset() {
	clear(d.slots)
	d.List.Reset()
	d.indexed = 0
}

// Find returns the id of a key, or -1. d may be nil.
func (d *Dictionary) Find(key []byte) int {
	if d == nil || len(d.ends) == 0 {
		return -1
	}
	if d.indexed < len(d.ends) {
		d.index(1)
	}
	word := wordOf(key)
	if s := d.probe(d.home(word, uint32(len(key)+1)), word, key); s.size > 0 {
		return int(s.id)
	}
	return -1
}

// Add returns the id of a key, which is copied and gets the next id if it is new.
func (d *Dictionary) Add(key []byte) int {
	if d.indexed < len(d.ends) || 4*d.indexed >= 3*len(d.slots) {
		d.index(1)
	}
	word := wordOf(key)
	s := d.probe(d.home(word, uint32(len(key)+1)), word, key)
	if s.size == 0 {
		*s = slot{word, uint32(len(key) + 1), uint32(d.indexed)}
		d.Append(key)
		d.indexed++
	}
	return int(s.id)
}

// Merge adds the keys of e, and returns the ids that they have in d.
func (d *Dictionary) Merge(e *Dictionary) []uint32 {
	ids := make([]uint32, e.Len())
	for id := range ids {
		if id%prefetchGroup == 0 {
			d.Prefetch(id, min(id+prefetchGroup, len(ids)), e.Key)
		}
		ids[id] = uint32(d.Add(e.Key(id)))
	}
	return ids
}

const (
	prefetchGroup = 64      // keys whose slots are loaded together
	cachedSlots   = 1 << 12 // a table up to this size is assumed to be in the processor's cache
)

// Prefetch brings the slots of key(from) to key(to-1) into the processor's cache. Its loads overlap,
// whereas one lookup after another would wait for each. The result only keeps the compiler from
// dropping them.
//
//go:noinline
func (d *Dictionary) Prefetch(from, to int, key func(i int) []byte) (ignored uint32) {
	var homes [prefetchGroup]int
	for ; from < to && len(d.slots) > cachedSlots; from += prefetchGroup {
		group := homes[:min(prefetchGroup, to-from)]
		for i := range group {
			k := key(from + i)
			group[i] = d.home(wordOf(k), uint32(len(k)+1))
		}
		for _, home := range group {
			ignored += d.slots[home].size
		}
	}
	return ignored
}

// probe returns the slot of a key, or the free one where it belongs. The search begins at the key's home.
func (d *Dictionary) probe(home int, word uint64, key []byte) *slot {
	mask, size := len(d.slots)-1, uint32(len(key)+1)
	for i := home; ; i = (i + 1) & mask {
		s := &d.slots[i]
		if s.word == word && s.size == size && (len(key) <= 8 || string(d.Key(int(s.id))) == string(key)) || s.size == 0 {
			return s
		}
	}
}

func (d *Dictionary) home(word uint64, size uint32) int {
	return int(mix(word^uint64(size)<<56, 0x9E3779B97F4A7C15) >> (d.shift & 63))
}

// index gives each key a slot, and makes room for so many more.
func (d *Dictionary) index(more int) {
	if n := len(d.ends) + more - 1; 4*n >= 3*len(d.slots) {
		old, log := d.slots, bits.Len(uint(n+n/3+8))
		d.slots, d.shift = make([]slot, 1<<log), uint8(64-log)
		for _, s := range old {
			if s.size > 0 {
				d.place(s)
			}
		}
	}
	for ; d.indexed < len(d.ends); d.indexed++ {
		if d.indexed%prefetchGroup == 0 {
			d.Prefetch(d.indexed, min(d.indexed+prefetchGroup, len(d.ends)), d.Key)
		}
		key := d.Key(d.indexed)
		d.place(slot{wordOf(key), uint32(len(key) + 1), uint32(d.indexed)})
	}
}

// place puts a key that has no slot into a free one.
func (d *Dictionary) place(s slot) {
	i := d.home(s.word, s.size)
	for d.slots[i].size > 0 {
		i = (i + 1) & (len(d.slots) - 1)
	}
	d.slots[i] = s
}

// wordOf returns the bytes of a key, in some order, or a hash if there are more than 8.
func wordOf(key []byte) uint64 {
	if fillsWord(key) {
		return shortWord(key)
	}
	return otherWord(key)
}

// fillsWord reports whether a key has 4 to 8 bytes, which shortWord reads with two loads.
func fillsWord(key []byte) bool { return uint(len(key)-4) <= 4 }

func shortWord(key []byte) uint64 {
	return uint64(binary.LittleEndian.Uint32(key)) | uint64(binary.LittleEndian.Uint32(key[len(key)-4:]))<<32
}

func otherWord(key []byte) uint64 {
	switch n := len(key); {
	case n == 0:
		return 0
	case n < 4:
		return uint64(key[0]) | uint64(key[n/2])<<8 | uint64(key[n-1])<<16
	}
	h, last := uint64(0), binary.LittleEndian.Uint64(key[len(key)-8:])
	for ; len(key) > 8; key = key[8:] {
		h = mix(h^binary.LittleEndian.Uint64(key), 0xD6E8FEB86659FD93)
	}
	return h ^ last
}

// mix multiplies to 128 bits and folds them.
func mix(x, y uint64) uint64 {
	high, low := bits.Mul64(x, y)
	return high ^ low
}
