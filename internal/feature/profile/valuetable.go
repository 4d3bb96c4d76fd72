package profile

import (
	"parley/internal/numeric/stats"
	"parley/internal/parse/coltype"
)

// This file has the hash table of Values, and its limits.

// count adds the rows of e to the entry of the same value, and returns that, or nil if there is none.
func (v *Values) count(e *entry) *entry {
	if len(v.slots) == 0 {
		return nil
	}
	slot := *v.find(e.hash)
	if slot == 0 {
		return nil
	}
	known := &v.entries[slot&positionMask-1]
	known.rows += e.rows
	v.recurs = true
	if known.runs < mostRuns && v.RunRows > 0 {
		sameRun := int64(e.at-known.at) < v.RunRows
		known.runs = min(mostRuns, known.runs+e.runs-bit(sameRun))
		if !sameRun {
			known.at = e.at
		}
	}
	return known
}

// find returns the slot of a hash, or the empty one where it belongs.
func (v *Values) find(hash uint64) *uint64 {
	mask := uint64(len(v.slots) - 1)
	for i := hash & mask; ; i = (i + 1) & mask {
		// The upper bits avoid most reads of entries.
		if n := v.slots[i]; n == 0 || (n^hash)&^positionMask == 0 && v.entries[n&positionMask-1].hash == hash {
			return &v.slots[i]
		}
	}
}

// admits reports whether there is room for a new value. If there is none, it counts the value as distinct.
func (v *Values) admits(e *entry, text []byte) bool {
	switch {
	case e.form != otherText && v.hasRoomForNumbers():
		v.numbers++
		v.recurs = v.recurs || e.rows > 1
		return true
	case e.form == otherText && len(v.entries)-v.numbers < v.Most:
		return true
	case e.form == otherText && v.markers <= coltype.MostMarkers && coltype.IsMarker(text):
		v.markers++
		return true
	case v.uncounted == nil:
		v.uncounted = new(stats.HyperLogLog)
	}
	v.uncounted.Add(e.hash)
	if e.form != otherText && v.filter == nil {
		v.filter = new(hashFilter)
		for i := range v.entries {
			word, mask := v.filter.bit(v.entries[i].hash)
			*word |= mask
		}
	}
	return false
}

// hasRoomForNumbers reports whether another number is counted. If the first few hundred all differ, the column will
// exceed a low limit anyway, so the counting stops early.
func (v *Values) hasRoomForNumbers() bool {
	const probed = 256
	return v.filter == nil && v.numbers < v.MostNumbers && (v.numbers < probed || v.recurs || v.MostNumbers == MostValues)
}

// hashFilter has a bit for each counted number. Most numbers of a measurement miss it, and so need no search.
type hashFilter [1 << 10]uint64

func (f *hashFilter) bit(hash uint64) (word *uint64, mask uint64) {
	return &f[hash>>6%uint64(len(f))], 1 << (hash % 64)
}

// lacks reports whether a number is certainly not counted, and has no room.
func (v *Values) lacks(hash uint64) bool {
	if v.filter == nil {
		return false
	}
	word, mask := v.filter.bit(hash)
	return *word&mask == 0
}

func (v *Values) insert(e entry, text []byte) {
	if 2*len(v.entries) >= len(v.slots) {
		v.slots = make([]uint64, max(64, 4*len(v.slots)))
		for n := range v.entries {
			hash := v.entries[n].hash
			*v.find(hash) = hash&^positionMask | uint64(n+1)
		}
		v.entries = append(make([]entry, 0, len(v.slots)/2), v.entries...)
	}
	slot := v.find(e.hash)
	e.start = uint32(len(v.text))
	v.entries = append(v.entries, e)
	v.text = append(v.text, text[:min(len(text), KeptBytes)]...)
	v.lastInsert = int64(e.at)
	*slot = e.hash&^positionMask | uint64(len(v.entries))
}

func (v *Values) textOf(e *entry) []byte { return v.text[e.start:][:min(e.size, KeptBytes)] }

// prefetch brings the slots and the entries of v.hashes into the processor's cache. The counts of all columns do not fit
// there, and in these short loops the cache misses of many cells overlap.
func (v *Values) prefetch() {
	const leastWorthwhile = 1024 // fewer entries are soon loaded anyway
	if len(v.entries) < leastWorthwhile {
		return
	}
	mask, sum := uint64(len(v.slots)-1), uint64(0)
	for _, hash := range v.hashes {
		sum += v.slots[hash&mask]
	}
	for _, hash := range v.hashes {
		e := &v.entries[max(v.slots[hash&mask]&positionMask, 1)-1]
		sum += e.hash + uint64(e.runs) // an entry may span two cache lines
	}
	v.prefetched = sum
}
