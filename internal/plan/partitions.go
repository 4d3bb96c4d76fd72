package plan

import "parley/internal/storage/partition"

// Window describes which partitions of a dataset a job has read, by the values of its outermost partition key.
type Window struct {
	Key        string `json:"key"`        // the name of the outermost partition key, such as dt
	First      string `json:"first"`      // its least value, as it is written in the data
	Last       string `json:"last"`       // its greatest value
	Partitions int    `json:"partitions"` // the number of its distinct values
}

// String returns the range of values, such as dt=2026-03-04..2026-03-06, or "" if w is nil.
func (w *Window) String() string {
	switch {
	case w == nil:
		return ""
	case w.First == w.Last:
		return w.Key + "=" + w.Last
	}
	return w.Key + "=" + w.First + ".." + w.Last
}

// EndsBefore reports whether the last value of w comes before that of other, in the order of last_partitions. It is
// false if either is nil, or if their keys differ.
func (w *Window) EndsBefore(other *Window) bool {
	if w == nil || other == nil || w.Key != other.Key {
		return false
	}
	return partition.Before(w.Last, other.Last, w.First, other.First)
}
