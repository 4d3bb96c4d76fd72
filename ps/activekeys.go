package ps

import (
	"slices"
	"sort"

	"parley/internal/linalg"
)

// activeKeys is the set of parameters in a span that the data uses. Only these are stored. Values are
// slot-major.
type activeKeys struct {
	span      int      // keys that there could be
	below     int      // of them subject to l2, from the first on
	open      bool     // it is not known yet which the data uses: only those with initial weights are held
	keys      []uint32 // offsets, ascending; nil: all of the span
	n         int      // how many
	penalized int      // of them subject to l2, from the first on
}

// activate sets the active parameters, nil for the whole span, and takes ownership of the slice.
func (h *activeKeys) activate(keys []uint32) {
	h.open, h.keys, h.n, h.penalized = false, nil, h.span, h.below
	if keys != nil && len(keys) < h.span {
		h.keys, h.n, h.penalized = keys, len(keys), countBelow(keys, h.below)
	}
}

// offset returns that of the key at a place.
func (h *activeKeys) offset(place int) int {
	if h.keys == nil {
		return place
	}
	return int(h.keys[place])
}

// until returns the first place from one on whose key is not below the offset end, which is
// a few keys away.
func (h *activeKeys) until(place, end int) int {
	if h.keys == nil {
		return min(h.span, end)
	}
	for place < h.n && int(h.keys[place]) < end {
		place++
	}
	return place
}

// seek returns the first place from one on whose key is not below an offset, however far away that is.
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

// contains reports whether all offsets are held. If they are not ascending, it may say
// either.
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

// gather sets dst to the leading slots of some keys, of which those that are not held are
// 0.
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

// expand expands the leading slots of some active parameters to all active ones, with zeros for the rest.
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

// spread returns what one slot of the keys that are held is of the span.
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

// unionKeys merges two ascending lists, and returns the position of each one's elements in the result.
func unionKeys(a, b []uint32) (both []uint32, places [2][]uint32) {
	both = make([]uint32, 0, len(a)+len(b))
	places = [2][]uint32{make([]uint32, len(a)), make([]uint32, len(b))}
	for i, j := 0, 0; i < len(a) || j < len(b); {
		mine := i < len(a) && (j == len(b) || a[i] <= b[j])
		theirs := j < len(b) && (i == len(a) || b[j] <= a[i])
		place := uint32(len(both))
		if theirs {
			places[1][j] = place
			both = append(both, b[j])
			j++
		}
		if mine {
			places[0][i] = place
			both = append(both[:place], a[i])
			i++
		}
	}
	return both, places
}

// widen sets the keys of a contribution to others, where its own have these places; what
// is new is 0. It has so many slots a key, and words behind them.
func (p *Push) widen(keys, places []uint32, slots int) {
	m, n := len(p.Offsets), len(keys)
	change := make([]float32, n*slots, n*slots+len(p.Change)-m*slots)
	for s := range slots {
		linalg.ScatterAdd(change[s*n:(s+1)*n], places, p.Change[s*m:(s+1)*m])
	}
	change = append(change, p.Change[m*slots:]...)
	p.Release()
	p.Offsets, p.Change = keys, change
}
