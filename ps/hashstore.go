package ps

import (
	"math"
	"runtime"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/radix"
)

// This file has keyStore, the interface of the stores that hold a row of floats (slots) only for the keys that were
// written, and hashStore, its implementation for the widest models. A key is named by its offset in the range. The
// parameter stores of sparse ranges keep their values in one, and slabStore its row numbers. The methods are described
// at the interfaces, such as rowStore.
//
// Values are slot-major: slot s of the i-th of m keys is at s*m+i, and slot 0 is the weight. read fills its argument
// with as many slots as fit, and a key without a row reads as its initial weight and zeros. drop removes rows. A
// frozen copy is one from which a checkpoint is written while rounds continue. Keys are handled in batches of
// readKeys, so that their cache misses overlap.

// keyStore is a sparse row store for single parameters: a pagedStore or a hashStore.
type keyStore interface {
	rowStore
	frozenRows
	listedRows
	// count returns the number of keys that have rows.
	count() int
	// frozen returns a copy that later writes leave as it is.
	frozen() keyStore
}

// listedRows is a store that has rows for only some columns.
type listedRows interface {
	// eachColumn calls visit with the offsets of the columns that have rows, in ascending batches. visit may drop these
	// columns from the store.
	eachColumn(visit func(offsets []uint32))
	// bytes returns the memory of the store.
	bytes() int64
	// freezeBytes returns the memory that a frozen copy takes beside it.
	freezeBytes() int64
}

// maxPagedColumns is the largest number of columns of a model for which a pagedStore is used. Its page headers take two
// bits for every column, used or not, which is 64 MiB at this limit. Wider models use a hashStore.
const maxPagedColumns = 1 << 28

// newKeyStore returns a store with a key for each column of a range. draw sets the initial weight of a key, and is nil
// if all are zero.
func newKeyStore(spec Spec, slots int, draw func(weights []float32, offset uint32)) keyStore {
	// Wide marks a model that is too large to allocate its unused keys. Penalized, the number of regularized keys of
	// the whole model, stands in for its size, so all its ranges choose alike. A column has Width keys.
	if spec.Wide && uint64(spec.Penalized)/uint64(spec.Width) > maxPagedColumns {
		return newHashStore(spec.Columns(), slots, draw)
	}
	return newPagedStore(spec.Columns(), slots, draw)
}

// hashStore is a keyStore whose memory does not depend on the span: a hash table with linear probing.
// An entry is the offset plus 1, as the bits of a float, and then the row. Empty entries are all zeros.
type hashStore struct {
	n       int                                    // the number of keys in the span
	slots   int                                    // the number of floats in a row
	draw    func(weights []float32, offset uint32) // sets initial weights; nil if they are zero
	keys    int                                    // the number of entries in use
	entries int                                    // the number of entries in table
	table   []float32                              // the entries, of 1+slots floats each
}

func newHashStore(n, slots int, draw func(weights []float32, offset uint32)) *hashStore {
	const first = 64 // entries; few, since an unused store should cost nothing, and reserve grows the table
	return &hashStore{n: n, slots: slots, draw: draw, entries: first, table: make([]float32, first*(1+slots))}
}

// home returns the index in the table at which probing for a key begins. It grows with the key's hash, so rehashing
// into a larger table writes that table sequentially.
func (t *hashStore) home(o uint32) int {
	// Two multiplications by large odd numbers, with a shift between them, mix the bits of neighbouring offsets. The
	// last product and shift scale the hash to the number of entries without a division.
	o *= 0x9E3779B1
	return int(uint64((o^o>>15)*0x85EBCA6B)*uint64(t.entries)>>32) * (1 + t.slots)
}

// next returns the index of the entry after the one at an index, and wraps around at the end.
func (t *hashStore) next(at int) int {
	at += 1 + t.slots
	if at == len(t.table) {
		return 0
	}
	return at
}

// find returns the entry of a key, or the empty one that it would get.
func (t *hashStore) find(o uint32) (at int, found bool) {
	for at = t.home(o); ; at = t.next(at) {
		if key := math.Float32bits(t.table[at]); key == o+1 || key == 0 {
			return at, key != 0
		}
	}
}

// prefetch brings the homes of some keys to the cache, by loads that do not wait for one another. A second load, half a
// cache line further on, covers an entry or a probe that crosses into the next line.
func (t *hashStore) prefetch(offsets []uint32) {
	var sum uint32
	for _, o := range offsets {
		at := t.home(o)
		sum += math.Float32bits(t.table[at]) + math.Float32bits(t.table[min(at+8, len(t.table)-1)])
	}
	runtime.KeepAlive(sum) // the compiler keeps the loads
}

// read relies on empty entries being all zeros: a key that is not found gets the row of the empty entry.
func (t *hashStore) read(dst []float32, offsets []uint32) {
	m := len(offsets)
	for i, o := range offsets {
		if i%readKeys == 0 {
			t.prefetch(offsets[i:min(i+readKeys, m)])
		}
		at, found := t.find(o)
		for s := i; s < len(dst); s += m {
			at++
			dst[s] = t.table[at]
		}
		if t.draw != nil && !found {
			t.draw(dst[i:i+1], o)
		}
	}
}

func (t *hashStore) write(offsets []uint32, src []float32) {
	m := len(offsets)
	for i, o := range offsets {
		if i%readKeys == 0 {
			t.reserve(min(readKeys, m-i))
			t.prefetch(offsets[i:min(i+readKeys, m)])
		}
		at, found := t.find(o)
		if !found {
			t.table[at] = math.Float32frombits(o + 1)
			t.keys++
		}
		for s := i; s < len(src); s += m {
			at++
			t.table[at] = src[s]
		}
	}
}

// reserve makes room for more keys. Linear probing slows down as the table fills, so a table that would be over 70%
// full is replaced by one that is 40% full.
func (t *hashStore) reserve(more int) {
	if 10*(t.keys+more) <= 7*t.entries {
		return
	}
	old := t.table
	stride := 1 + t.slots
	t.entries = (t.keys + more) * 5 / 2
	t.table = make([]float32, t.entries*stride)
	AdviseHugePages(t.table)
	for ; len(old) > 0; old = old[stride:] {
		if key := math.Float32bits(old[0]); key != 0 {
			at, _ := t.find(key - 1)
			copy(t.table[at:], old[:stride])
		}
	}
}

func (t *hashStore) drop(offsets []uint32) {
	stride := 1 + t.slots
	size := len(t.table)
	for _, o := range offsets {
		hole, found := t.find(o)
		if !found {
			continue
		}
		// Backward-shift deletion: a later entry fills the hole, unless it would then precede its home position.
		for at := t.next(hole); math.Float32bits(t.table[at]) != 0; at = t.next(at) {
			if home := t.home(math.Float32bits(t.table[at]) - 1); (at-home+size)%size >= (at-hole+size)%size {
				copy(t.table[hole:], t.table[at:at+stride])
				hole = at
			}
		}
		clear(t.table[hole : hole+stride])
		t.keys--
	}
}

func (t *hashStore) eachColumn(visit func(offsets []uint32)) {
	keys := make([]uint64, 0, t.keys)
	for at := 0; at < len(t.table); at += 1 + t.slots {
		if key := math.Float32bits(t.table[at]); key != 0 {
			keys = append(keys, uint64(key-1))
		}
	}
	new(radix.Sorter).Sort(keys, 0, 32)
	offsets := make([]uint32, readKeys)
	for some := range slices.Chunk(keys, readKeys) {
		for i, key := range some {
			offsets[i] = uint32(key)
		}
		visit(offsets[:len(some)])
	}
}

// weights appends the weights of all keys of the span, including those without a row.
func (t *hashStore) weights(dst []float32) []float32 {
	return appendWeights(dst, t, columnLayout{t.n, 1})
}

// setWeights gives every key of the span a row, with its weight from w and zeros in the other slots.
func (t *hashStore) setWeights(w []float32) {
	t.load(&Snapshot{State: append(w[:len(w):len(w)], make([]float32, len(w)*(t.slots-1))...)})
}

func (t *hashStore) save(s *Snapshot) {
	s.Offsets = listColumns(t)
	s.State = resize(s.State, t.keys*t.slots)
	t.read(s.State, s.Offsets)
}

// load writes the rows of a snapshot, in which nil offsets stand for all keys.
func (t *hashStore) load(s *Snapshot) {
	offsets := s.Offsets
	if offsets == nil {
		offsets = buffer.Consecutive(nil, 0, t.n)
	}
	t.reserve(max(0, len(offsets)-t.keys))
	t.write(offsets, s.State)
}

// frozen returns a full copy, so thaw has nothing to release.
func (t *hashStore) frozen() keyStore {
	f := *t
	f.table = slices.Clone(t.table)
	return &f
}

func (t *hashStore) freeze() frozenRows { return t.frozen() }
func (t *hashStore) thaw()              {}
func (t *hashStore) count() int         { return t.keys }
func (t *hashStore) size() int          { return t.keys * (1 + t.slots) }
func (t *hashStore) bytes() int64       { return 4 * int64(len(t.table)) }
func (t *hashStore) freezeBytes() int64 { return t.bytes() }
