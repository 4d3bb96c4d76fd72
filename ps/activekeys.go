package ps

import (
	"slices"
	"sort"

	"parley/internal/linalg"
)

// activeKeys is the set of parameters in a span that occur in the training data. A range stores state only for these,
// in slot-major arrays that are indexed by a key's position in the set.
type activeKeys struct {
	span      int      // the number of keys in the span
	below     int      // how many keys at the start of the span are regularized
	open      bool     // the first round may still add keys
	keys      []uint32 // offsets, ascending; nil: all of the span
	n         int      // the number of active keys
	penalized int      // how many of the active keys are regularized; they come first
}

// activate sets the active parameters, nil for the whole span, and takes ownership of the slice.
func (h *activeKeys) activate(keys []uint32) {
	h.open, h.keys, h.n, h.penalized = false, nil, h.span, h.below
	if keys != nil && len(keys) < h.span {
		h.keys, h.n, h.penalized = keys, len(keys), countBelow(keys, h.below)
	}
}

// offset returns the offset of the key at a place, which is an index into the active keys.
func (h *activeKeys) offset(place int) int {
	if h.keys == nil {
		return place
	}
	return int(h.keys[place])
}

// until advances place to the first key whose offset is at least end. It searches linearly.
func (h *activeKeys) until(place, end int) int {
	if h.keys == nil {
		return min(h.span, end)
	}
	for place < h.n && int(h.keys[place]) < end {
		place++
	}
	return place
}

// seek is like until, with an exponential search.
func (h *activeKeys) seek(place int, offset uint32) int {
	if h.keys == nil {
		return int(offset)
	}
	step := 1
	for ; place+step < h.n && h.keys[place+step] < offset; step *= 2 {
		place += step
	}
	at, _ := slices.BinarySearch(h.keys[place:min(h.n, place+step)], offset)
	return place + at
}

// contains reports whether all offsets are active. The result is undefined unless they ascend.
func (h *activeKeys) contains(offsets []uint32) bool {
	if h.keys == nil || slices.Equal(offsets, h.keys) {
		return true
	}
	at := 0
	for _, o := range offsets {
		for at < h.n && h.keys[at] < o {
			at++
		}
		if at == h.n || h.keys[at] != o {
			return false
		}
	}
	return true
}

// gather sets dst to the leading slots of some keys. Inactive keys are 0.
func (h *activeKeys) gather(dst, values []float32, offsets []uint32) {
	switch m := len(offsets); {
	case h.keys == nil:
		columnLayout{h.n, 1}.gather(dst, values, offsets)
	case slices.Equal(offsets, h.keys):
		copy(dst, values)
	default:
		clear(dst)
		at := sort.Search(h.n, func(i int) bool { return m > 0 && h.keys[i] >= offsets[0] })
		for i, o := range offsets {
			for at < h.n && h.keys[at] < o {
				at++
			}
			if at == h.n {
				return
			}
			if h.keys[at] != o {
				continue
			}
			for s := 0; s*m < len(dst); s++ {
				dst[s*m+i] = values[s*h.n+at]
			}
		}
	}
}

// expand takes slot-major values for a subset of the active keys, and returns values for all active keys, with zeros
// for those not in offsets.
func (h *activeKeys) expand(values []float32, offsets []uint32, slots int) []float32 {
	m := len(offsets)
	if m == h.n {
		return values
	}
	all := make([]float32, h.n*slots)
	at := 0
	for i, o := range offsets {
		for h.offset(at) < int(o) {
			at++
		}
		for s := range slots {
			all[s*h.n+at] = values[s*m+i]
		}
	}
	return all
}

// spread expands one slot of the active keys to the whole span.
func (h *activeKeys) spread(values []float32) []float32 {
	if h.keys == nil {
		return values
	}
	all := make([]float32, h.span)
	for i, o := range h.keys {
		all[o] = values[i]
	}
	return all
}

// UnionKeys merges two ascending lists, and returns the position of each one's elements in the result.
func UnionKeys(a, b []uint32) (both []uint32, places [2][]uint32) {
	both = make([]uint32, len(a)+len(b))
	left, right := make([]uint32, len(a)), make([]uint32, len(b))
	i, j, n := 0, 0, 0
	for ; i < len(a) && j < len(b); n++ { // without branches on the keys, which the processor could not predict
		x, y := int64(a[i]), int64(b[j])
		both[n], left[i], right[j] = uint32(min(x, y)), uint32(n), uint32(n)
		i, j = i+1+int((y-x)>>63), j+1+int((x-y)>>63)
	}
	for ; i < len(a); i, n = i+1, n+1 {
		both[n], left[i] = a[i], uint32(n)
	}
	for ; j < len(b); j, n = j+1, n+1 {
		both[n], right[j] = b[j], uint32(n)
	}
	return both[:n], [2][]uint32{left, right}
}

// keyUnion caches the union of the key lists of two teams (param.WorkerTeam) whose contributions are added. The lists
// are usually the same in every pass, so the union is computed only when they change.
type keyUnion struct {
	terms  [2][]uint32 // the keys of the left and of the right team
	both   []uint32
	places [2][]uint32 // as UnionKeys returns them
	spare  []float32   // memory for the sum, or nil while that is in use
	used   bool        // the current round has needed this union
}

// add returns the sum of two contributions. Each has slots float32s for each of its keys, followed by equally many
// scalars. The caller calls done when it no longer needs the sum, whose memory is then reused.
func (u *keyUnion) add(left, right *Push, slots int) (change []float32, done func()) {
	if !slices.Equal(u.terms[0], left.Offsets) || !slices.Equal(u.terms[1], right.Offsets) {
		u.terms = [2][]uint32{slices.Clone(left.Offsets), slices.Clone(right.Offsets)}
		u.both, u.places = UnionKeys(left.Offsets, right.Offsets)
	}
	n := len(u.both)
	change = append(append(u.spare[:0], make([]float32, n*slots)...), left.Change[len(left.Offsets)*slots:]...)
	u.spare = nil
	for side, p := range [2]*Push{left, right} {
		for s, m := 0, len(p.Offsets); s < slots; s++ {
			linalg.ScatterAdd(change[s*n:(s+1)*n], u.places[side], p.Change[s*m:(s+1)*m])
		}
	}
	linalg.AddMixed(change[n*slots:], right.Change[len(right.Offsets)*slots:], 0)
	return change, func() { u.spare = change }
}
