package ps

import (
	"math"
	"slices"

	"parley/internal/linalg/buffer"
)

// This file has rowStore, the interface of the memory below a range's parameter store, the choice of its
// implementation, and the simplest one, flatStore. A row is the floats (slots) of one column of parameters (keys): the
// weights and the rule's accumulators. Columns are named by ascending offsets in the range, and values are slot-major,
// with slot 0 of all keys first.
//
// The span is all keys of the range. An update rule is lazy if it leaves alone the keys that a round does not touch,
// so that these need no memory. A Wide model has too many keys to allocate them all. A Snapshot has the slots (State)
// of some columns (Offsets), or of all if Offsets is nil.

// rowStore is a writable parameter store that knows nothing of rounds. Parameters that were never written
// have their initial values.
type rowStore interface {
	parameterStore
	// write sets all slots of some columns.
	write(offsets []uint32, src []float32)
	// drop resets some columns to their initial values.
	drop(offsets []uint32)
	// size returns the number of floats and offsets that save copies.
	size() int
}

// flatKeys is the largest span for which all keys are allocated in advance, although a lazy rule may touch few of them.
// A flat array is the fastest store, and up to this size takes at most 16 MiB for each slot.
const flatKeys = 1 << 22

// flat reports whether a range of a lazy rule has memory for every key.
func (s Spec) flat() bool { return s.Span.Len() <= flatKeys && !s.Wide }

// newRowStore returns a store with so many slots for each key of a range under a lazy rule. Unless the range is flat,
// it has rows only for the columns that are written: in a keyStore if a column is one key, and otherwise in a
// slabStore, which uses a keyStore as its index.
func newRowStore(spec Spec, slots int) rowStore {
	l := spec.layout()
	// draw sets the initial weights of the keys from an offset on. It stays nil if they are all 0.
	var draw func(weights []float32, offset uint32)
	if spec.Initial != nil {
		draw = spec.draw
	}
	switch {
	case spec.flat():
		return newInitializedStore(spec, slots)
	case l.width > 1:
		return newSlabStore(l, slots, draw, newKeyStore(spec, 1, nil))
	}
	return newKeyStore(spec, slots, draw)
}

// loadSparse loads a snapshot into a store that has rows only for the written columns. If the snapshot has all
// columns, it skips those that still have their initial bits, and missing slots count as zeros.
func loadSparse(store rowStore, s *Snapshot, l columnLayout, slots int, draw func(weights []float32, offset uint32)) {
	if s.Offsets != nil {
		store.write(s.Offsets, s.State)
		return
	}
	// The columns are handled readKeys at a time, which is few enough to stay in the processor's cache. l.n is the
	// number of keys in the range, and so the distance between two slots of a key.
	var offsets []uint32
	var rows []float32
	initial := make([]float32, readKeys*l.width)
	zeros := make([]float32, l.width)
	for lo := 0; lo < l.columns(); lo += readKeys {
		offsets = buffer.Consecutive(offsets, lo, min(lo+readKeys, l.columns()))
		if draw != nil {
			draw(initial[:len(offsets)*l.width], uint32(lo*l.width))
		}
		offsets = slices.DeleteFunc(offsets, func(o uint32) bool {
			at := int(o) * l.width
			same := sameBits(s.State[at:][:l.width], initial[at-lo*l.width:][:l.width])
			for at += l.n; same && at < len(s.State); at += l.n {
				same = sameBits(s.State[at:][:l.width], zeros)
			}
			return same
		})
		keys := len(offsets) * l.width
		rows = resize(rows, keys*slots)
		clear(rows)
		l.gather(rows[:keys*(len(s.State)/l.n)], s.State, offsets)
		store.write(offsets, rows)
	}
}

// sameBits reports whether two slices are identical. Unlike ==, it tells -0 from 0.
func sameBits(a, b []float32) bool {
	return slices.EqualFunc(a, b, func(x, y float32) bool { return math.Float32bits(x) == math.Float32bits(y) })
}

// newInitializedStore returns flat rows with the initial weights.
func newInitializedStore(spec Spec, slots int) *flatStore {
	f := newFlatStore(spec.layout(), slots)
	f.draw = spec.draw
	f.draw(f.state[:f.n], 0)
	return f
}

// flatStore is a dense row store: all parameters of a span in one slot-major array.
type flatStore struct {
	columnLayout
	state []float32                              // slot s of key i is state[s*n+i]
	draw  func(weights []float32, offset uint32) // sets initial weights; nil if they are zero
}

func newFlatStore(l columnLayout, slots int) *flatStore {
	f := &flatStore{columnLayout: l, state: make([]float32, l.n*slots)}
	AdviseHugePages(f.state)
	return f
}

func (f *flatStore) read(dst []float32, offsets []uint32) { f.gather(dst, f.state, offsets) }

func (f *flatStore) write(offsets []uint32, src []float32) { f.scatter(f.state, offsets, src) }

func (f *flatStore) drop(offsets []uint32) {
	w := f.width
	for _, o := range offsets {
		at := int(o) * w
		for s := at; s < len(f.state); s += f.n {
			clear(f.state[s : s+w])
		}
		if f.draw != nil {
			f.draw(f.state[at:at+w], uint32(at))
		}
	}
}

func (f *flatStore) weights(dst []float32) []float32 { return append(dst, f.state[:f.n]...) }

func (f *flatStore) setWeights(w []float32) { copy(f.state, w) }

func (f *flatStore) size() int { return len(f.state) }

func (f *flatStore) save(s *Snapshot) {
	s.Offsets = nil
	s.State = resize(s.State, len(f.state))
	copy(s.State, f.state)
}

func (f *flatStore) load(s *Snapshot) {
	if s.Offsets == nil {
		copy(f.state, s.State)
		return
	}
	f.write(s.Offsets, s.State)
}
