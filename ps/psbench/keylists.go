package psbench

import (
	"math/rand/v2"
	"slices"

	"parley/internal/linalg/buffer"
)

// sparseKeys is the number of keys of a sparse request, over all servers. It stands for the distinct features of a
// large mini-batch.
const sparseKeys = 100_000

// keyLists generates the ascending lists of parameter indices (keys) that the requests of a benchmark workload have.
// Client and server cache the lists that they have exchanged, so there are three sources with different costs: next
// repeats a few lists, mixed makes new lists of old keys, and fresh makes lists of new keys.
type keyLists struct {
	known  [][]uint32 // the lists that next repeats, all of one length
	free   [][]uint32 // recycled buffers for mixed and fresh
	count  int        // the number of calls of next
	cut    int        // where the last list of mixed was cut
	shift  uint32     // what the last call of fresh added to the keys
	shifts uint32     // the bound on shift; the known lists leave so many keys free at the end of the range
}

// firstKeys returns a single list, of the first n keys.
func firstKeys(n int) *keyLists { return &keyLists{known: [][]uint32{buffer.Sequence[uint32](n)}} }

// newKeyLists returns four lists, each of n distinct keys that are drawn uniformly from a range of space keys.
func newKeyLists(seed, n, space int) *keyLists {
	l := &keyLists{shifts: uint32(space / 64)}
	for i := range 4 {
		r := rand.New(rand.NewPCG(uint64(seed), uint64(i)))
		keys := make([]uint32, 0, 2*n)
		for len(keys) < n {
			for len(keys) < n+n/8 { // a few more, since duplicates are removed
				keys = append(keys, r.Uint32N(uint32(space)-l.shifts))
			}
			slices.Sort(keys)
			keys = slices.Compact(keys)
		}
		r.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
		keys = keys[:n]
		slices.Sort(keys)
		l.known = append(l.known, keys)
	}
	return l
}

// next returns the known lists in turn.
func (l *keyLists) next() []uint32 {
	l.count++
	return l.known[l.count%len(l.known)]
}

// mixed returns a list that the server has not cached, although it has seen all of its keys: the start of one known
// list, followed by the end of another.
func (l *keyLists) mixed() []uint32 {
	first, last := l.next(), l.known[(l.count+1)%len(l.known)]
	l.cut = (l.cut + len(first)*5/13) % len(first) // the stride spreads the cuts and rarely repeats one
	at, _ := slices.BinarySearch(last, first[l.cut])
	last = last[at:]
	out := append(l.empty(), first[:l.cut]...)
	return append(out, last[:min(len(last), len(first)-l.cut)]...)
}

// fresh returns a known list shifted by a new amount, so that most of its keys are new to the server.
func (l *keyLists) fresh() []uint32 {
	l.shift = l.shift%(l.shifts-1) + 1
	out := l.empty()
	for _, k := range l.next() {
		out = append(out, k+l.shift)
	}
	return out
}

// empty returns an empty buffer with the capacity for one list.
func (l *keyLists) empty() []uint32 {
	n := len(l.free)
	if n == 0 {
		return make([]uint32, 0, len(l.known[0]))
	}
	out := l.free[n-1]
	l.free = l.free[:n-1]
	return out[:0]
}

// recycle takes a list back when its request is done, unless it is one of the known lists.
func (l *keyLists) recycle(keys []uint32) {
	for _, k := range l.known {
		if len(keys) == 0 || &k[0] == &keys[0] {
			return
		}
	}
	l.free = append(l.free, keys)
}
