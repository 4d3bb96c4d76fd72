package ps

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// This file adds two contributions to a full-batch method that list different keys. A trainer pushes only the keys that
// its own rows have, so the roundCollector needs the union of the lists whenever it joins the sums of two teams of
// workers.
//
// A key is one parameter, which a contribution lists by its offset in the range (Push.Offsets). A team is a run of
// workers whose contributions are already added up. Push.Change has the first float (slot) of all listed keys, then
// the second, and so on, and ends with scalars such as the loss.

// UnionKeys merges two strictly ascending lists of keys. It also returns the position of each one's elements in the
// result: both[places[0][i]] is a[i], and both[places[1][j]] is b[j].
func UnionKeys(a, b []uint32) (both []uint32, places [2][]uint32) {
	both = make([]uint32, len(a)+len(b))
	left, right := make([]uint32, len(a)), make([]uint32, len(b))
	i := 0
	j := 0
	n := 0
	// This loop has no branches on the keys, which the processor could not predict. A shifted difference is -1 for the
	// list with the larger key, which therefore stays where it is, and its position is overwritten later.
	for ; i < len(a) && j < len(b); n++ {
		x, y := int64(a[i]), int64(b[j])
		both[n] = uint32(min(x, y))
		left[i] = uint32(n)
		right[j] = uint32(n)
		i, j = i+1+int((y-x)>>63), j+1+int((x-y)>>63)
	}
	for ; i < len(a); i, n = i+1, n+1 {
		both[n] = a[i]
		left[i] = uint32(n)
	}
	for ; j < len(b); j, n = j+1, n+1 {
		both[n] = b[j]
		right[j] = uint32(n)
	}
	return both[:n], [2][]uint32{left, right}
}

// keyUnion caches the union of the key lists of two teams (param.WorkerTeam) whose contributions are added. The lists
// are usually the same in every pass, so the union is computed only when they change.
type keyUnion struct {
	keys   []uint32    // the union, which is the key list of the sum
	places [2][]uint32 // for the left and for the right team, the positions of its keys in the union
	used   bool        // the current pass has needed this union; otherwise the roundCollector drops it
}

// madeOf reports whether the union was computed from this key list, as its left (0) or its right (1) side.
func (u *keyUnion) madeOf(side int, keys []uint32) bool {
	return slices.EqualFunc(u.places[side], keys, func(place, key uint32) bool { return u.keys[place] == key })
}

// unionSums has the memory for the sums of all unions. A sum is needed only until it has been added to its sibling, so
// few of them are in use at a time.
var unionSums buffer.SizedPool[float32]

// add returns the sum of two contributions. Each has slots float32s for each of its keys, followed by equally many
// scalars. The caller calls done when it no longer needs the sum, whose memory is then reused.
func (u *keyUnion) add(left, right *Push, slots int) (change []float32, done func()) {
	if !u.madeOf(0, left.Offsets) || !u.madeOf(1, right.Offsets) {
		u.keys, u.places = UnionKeys(left.Offsets, right.Offsets)
	}
	n := len(u.keys)
	// The sum begins as zeros for the keys, followed by the scalars of the left team.
	scalars := left.Change[len(left.Offsets)*slots:]
	change = unionSums.Get(n*slots + len(scalars))
	clear(change[:n*slots])
	copy(change[n*slots:], scalars)
	for side, p := range [2]*Push{left, right} {
		for s, m := 0, len(p.Offsets); s < slots; s++ {
			// This adds slot s of the side's i-th key to that of the key at places[side][i] in the sum.
			linalg.ScatterAdd(change[s*n:(s+1)*n], u.places[side], p.Change[s*m:(s+1)*m])
		}
	}
	// The scalars are float64s, each stored as two float32 words. The 0 says that no plain float32s precede them.
	linalg.AddMixed(change[n*slots:], right.Change[len(right.Offsets)*slots:], 0)
	return change, func() { unionSums.Put(change) }
}
