package ps

import (
	"slices"
	"sort"
)

// activeKeys is the set of a range's parameters (keys) that occur in the training data. Under a sparse full-batch
// method (solverState), a range stores state only for these, and this type translates between the two ways to name
// one. An offset is a parameter's index among all keys of the range, its span, and is what pulls and pushes list. A
// place is its index among the active keys, and indexes the stored arrays.
//
// Those arrays have several floats (slots) for each key, and are slot-major: slot s of place i is at s*n+i.
type activeKeys struct {
	span          int      // the number of keys in the span
	spanPenalized int      // how many keys at the start of the span are regularized
	extensible    bool     // the contributions to the first round may still add keys
	keys          []uint32 // by place, the offset, ascending; nil if all keys of the span are active
	n             int      // the number of active keys
	penalized     int      // how many of the active keys are regularized; they come first
}

// activate sets the active parameters, nil for the whole span, and takes ownership of the slice. The set is then final,
// unless the caller makes it extensible again.
func (h *activeKeys) activate(keys []uint32) {
	h.extensible = false
	h.keys = nil
	h.n = h.span
	h.penalized = h.spanPenalized
	if keys != nil && len(keys) < h.span {
		h.keys = keys
		h.n = len(keys)
		h.penalized = countBelow(keys, h.spanPenalized)
	}
}

// offset returns the offset of the key at a place, which is an index into the active keys.
func (h *activeKeys) offset(place int) int {
	if h.keys == nil {
		return place
	}
	return int(h.keys[place])
}

// scanTo advances place to the first key whose offset is at least end. It searches linearly.
func (h *activeKeys) scanTo(place, end int) int {
	if h.keys == nil {
		return min(h.span, end)
	}
	for place < h.n && int(h.keys[place]) < end {
		place++
	}
	return place
}

// seek is like scanTo, with an exponential search, which is faster if the key is far ahead.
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

// gather sets dst to as many leading slots as fit of the keys at some ascending offsets. values has the slots of all
// active keys. Inactive keys read as 0.
func (h *activeKeys) gather(dst, values []float32, offsets []uint32) {
	switch m := len(offsets); {
	case h.keys == nil:
		// All keys are active, so offsets are places. The layout is that of n keys, of which each is a column of its
		// own.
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
// for those not in offsets. The offsets must ascend, and all must be active.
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

// expandToSpan takes one slot of the active keys, and returns that of the whole span, with zeros for the other keys.
// Like expand, it returns its argument if no key is missing.
func (h *activeKeys) expandToSpan(values []float32) []float32 {
	if h.keys == nil {
		return values
	}
	all := make([]float32, h.span)
	for i, o := range h.keys {
		all[o] = values[i]
	}
	return all
}
