package dictionary

import (
	"math/bits"

	"parley/internal/linalg/buffer"
	"parley/internal/storage/scratch"
)

// Frozen finds the strings of a List that no longer changes. It is safe for concurrent use.
//
// The table of a Dictionary takes 21 to 43 bytes for each key, which is several times the size of a typical id. So the
// table of a long list has no part of the keys, and takes 6 bytes for each. In return, every lookup reads the List.
type Frozen struct {
	List
	short *Dictionary // nil for a long list
	// A slot is 0 if it is free. Otherwise the bits of idMask are 1 more than an id, and the others are bits of the key's
	// hash, which rule out most other keys without reading them.
	slots  []uint32
	idMask uint32
	table  *scratch.Region // of slots
}

// shortList is the most keys that get the faster table of a Dictionary, which then takes 4 MiB.
const shortList = 190_000

// Freeze indexes the strings, which must be distinct and fewer than 2³¹. The result shares their memory.
func (l *List) Freeze() *Frozen {
	if l.Len() <= shortList {
		return &Frozen{List: *l, short: l.Index()}
	}
	return l.freezeLong()
}

func (l *List) freezeLong() *Frozen {
	n := l.Len()
	f := &Frozen{List: *l, idMask: 1<<bits.Len(uint(n)) - 1}
	_, f.table = scratch.Make(n+n/2+1, f.fill)
	return f
}

// fill makes slots, which are empty, the hash table of the strings.
func (f *Frozen) fill(slots []uint32) {
	f.slots = slots
	n := f.Len()
	var memory [prefetchGroup]search
	for first := 0; first < n; first += prefetchGroup {
		group := memory[:min(prefetchGroup, n-first)]
		for i := range group {
			group[i] = f.begin(f.Key(first + i))
		}
		f.prefetchSlots(group)
		for i, s := range group {
			for f.slots[s.at] != 0 {
				s.at = f.after(s.at)
			}
			f.slots[s.at] = s.tag | uint32(first+i+1)
		}
	}
}

// ExpectLookups says that from now on the keys are looked up, and hardly read in sequence.
func (f *Frozen) ExpectLookups() {
	f.table.AdviseRandom()
	if f.memory != nil {
		f.memory[0].AdviseRandom()
		f.memory[1].AdviseRandom()
	}
}

// search is the next slot to examine for a key, and the bits of its hash that its own slot has.
type search struct{ at, tag uint32 }

func (f *Frozen) begin(key []byte) search {
	hash := mix(wordOf(key)^uint64(len(key))<<56, 0x9E3779B97F4A7C15) * 0xD6E8FEB86659FD93
	return search{uint32(hash >> 32 * uint64(len(f.slots)) >> 32), uint32(hash) &^ f.idMask}
}

func (f *Frozen) after(at uint32) uint32 {
	if int(at)+1 == len(f.slots) {
		return 0
	}
	return at + 1
}

// candidate advances s past the next slot with its tag, and returns that slot's id. It returns -1 at a free slot.
func (f *Frozen) candidate(s *search) int32 {
	for {
		slot := f.slots[s.at]
		s.at = f.after(s.at)
		if slot&^f.idMask == s.tag || slot == 0 {
			return int32(slot&f.idMask) - 1
		}
	}
}

// confirm returns the id of a key or -1, given the first candidate of its search.
func (f *Frozen) confirm(id int32, s *search, key []byte) int32 {
	for id >= 0 && string(f.Key(int(id))) != string(key) {
		id = f.candidate(s)
	}
	return id
}

// Find returns the id of a key, or -1. f may be nil.
func (f *Frozen) Find(key []byte) int {
	if f == nil {
		return -1
	}
	if f.short != nil {
		return f.short.Find(key)
	}
	s := f.begin(key)
	return int(f.confirm(f.candidate(&s), &s, key))
}

// FindAll is Find for many keys, and returns their ids in the memory of ids. It takes each step for a group of keys, so
// that their cache misses overlap.
func (f *Frozen) FindAll(ids []int32, keys *Keys) []int32 {
	if f.short != nil {
		return f.short.FindAll(ids, keys)
	}
	ids = buffer.Resize(ids, len(keys.Start))
	var memory [prefetchGroup]search
	for first := 0; first < len(ids); first += prefetchGroup {
		group := memory[:min(prefetchGroup, len(ids)-first)]
		found := ids[first:][:len(group)]
		for i := range group {
			group[i] = f.begin(keys.Key(first + i))
		}
		f.prefetchSlots(group)
		for i := range group {
			found[i] = f.candidate(&group[i])
		}
		f.prefetchKeys(found)
		for i := range group {
			found[i] = f.confirm(found[i], &group[i], keys.Key(first+i))
		}
	}
	return ids
}

// prefetchSlots loads the next slots of some searches, as Dictionary.Prefetch does.
//
//go:noinline
func (f *Frozen) prefetchSlots(group []search) (ignored uint32) {
	for _, s := range group {
		ignored += f.slots[s.at]
	}
	return ignored
}

// prefetchKeys loads the bounds and the last bytes of some keys. An id may be -1.
//
//go:noinline
func (f *Frozen) prefetchKeys(ids []int32) (ignored byte) {
	var ends [prefetchGroup]uint64
	for i, id := range ids {
		ends[i] = f.ends[max(0, id)]
	}
	for _, end := range ends[:len(ids)] {
		ignored += f.arena[max(1, end)-1]
	}
	return ignored
}
