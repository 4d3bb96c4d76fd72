package ps

import (
	"slices"
	"sort"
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
