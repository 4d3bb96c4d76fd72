package dictionary

import (
	"bytes"

	"parley/internal/linalg/buffer"
)

// Totals are the sizes of a list of names.
type Totals struct {
	Names, Bytes int
	JSONBytes    int // without the commas between the names
}

// Add counts a name.
func (t *Totals) Add(name []byte) {
	t.Names++
	t.Bytes += len(name)
	if IsPlain(name) {
		t.JSONBytes += len(name) + len(`""`)
	} else {
		t.JSONBytes += len(appendName(nil, name))
	}
}

// Merge adds the totals of another list.
func (t *Totals) Merge(u Totals) {
	*t = Totals{t.Names + u.Names, t.Bytes + u.Bytes, t.JSONBytes + u.JSONBytes}
}

// Merged is a sorted list of names that is not written out. It consists of the keys of some runs that occur at least
// MinCount times, and each reader merges these anew. So the list is complete as soon as the runs are.
type Merged struct {
	Totals
	Runs     []StoredRun `json:"-"` // they have no key in common
	MinCount int64
	// Tuples says that each key stands for several consecutive names (see AppendToTuple).
	Tuples bool `json:",omitempty"`
}

// All yields the names in order. A name is valid until the next one.
func (l *Merged) All(yield func(name []byte) bool) {
	if l.Names == 0 {
		return
	}
	for m := MergeStored(l.Runs); m.Valid(); m.Next() {
		if m.Count() < l.MinCount {
			continue
		}
		if l.Tuples && !eachOfTuple(m.Key(), yield) || !l.Tuples && !yield(m.Key()) {
			return
		}
	}
}

// MergeStored is NewMerger for stored runs.
func MergeStored(runs []StoredRun) *Merger {
	m := NewMerger(buffer.Map(runs, func(r StoredRun) Run { return r.Run }))
	m.owners = runs
	return m
}

// In a tuple each name is followed by nameEnd, which sorts before any continuation of that name.
var zero, escapedZero, nameEnd = []byte{0}, []byte{0, 2}, []byte{0, 1}

// AppendToTuple appends a name to a key. Such keys sort bytewise as their names do, by the first name that differs.
func AppendToTuple(key, name []byte) []byte {
	if bytes.Contains(name, zero) {
		name = bytes.ReplaceAll(name, zero, escapedZero)
	}
	return append(append(key, name...), nameEnd...)
}

// eachOfTuple yields the names of a tuple, and reports whether the caller wants more.
func eachOfTuple(key []byte, yield func(name []byte) bool) bool {
	for len(key) > 0 {
		var name []byte
		name, key, _ = bytes.Cut(key, nameEnd)
		if bytes.Contains(name, zero) {
			name = bytes.ReplaceAll(name, escapedZero, zero)
		}
		if !yield(name) {
			return false
		}
	}
	return true
}
