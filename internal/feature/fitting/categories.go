package fitting

import (
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/coltype"
	"parley/internal/rows/dictionary"
)

// categoryCounts counts how often each category occurs. Once it exceeds its limit of distinct values or of bytes, it is
// full and drops all counts, so that the result does not depend on the order of the rows.
type categoryCounts struct {
	limit int
	room  int64 // bytes that are left
	full  bool
	names dictionary.Dictionary
	byID  []int64 // the counts of names
	// runs have further categories: those of the partitions that trainers have merged and sorted. No rows are counted
	// after these have arrived. To read the categories in both places, use all or sorted.
	runs   []dictionary.StoredRun
	inRuns dictionary.Tally
	// singles describes further categories, which occur once and whose names were dropped (CategoryReducer).
	singles coltype.CategoryStats
}

// distinct returns the number of categories, including the singles.
func (d *categoryCounts) distinct() int { return d.named() + int(d.singles.Distinct) }

// named returns the number of categories without the singles.
func (d *categoryCounts) named() int { return len(d.byID) + d.inRuns.Keys }

// namedRows returns the sum of their counts.
func (d *categoryCounts) namedRows() int64 { return d.tally().Rows - d.singles.Distinct }

// tally sums up all categories, including the singles.
func (d *categoryCounts) tally() dictionary.Tally {
	t, singles := d.inRuns, d.singles.Distinct
	t.Merge(dictionary.Tally{Keys: int(singles), Bytes: d.singles.Bytes, Rows: singles, Once: singles})
	for id, n := range d.byID {
		t.Add(d.names.Key(id), n)
	}
	return t
}

// rowsOf returns the count of a named category, or 0.
func (d *categoryCounts) rowsOf(name []byte) int64 {
	for id, n := range d.byID {
		if string(d.names.Key(id)) == string(name) {
			return n
		}
	}
	for _, run := range d.runs {
		m := dictionary.MergeStored([]dictionary.StoredRun{run})
		if m.Valid() && partitionOf(m.Key()) == partitionOf(name) && m.SkipTo(name) {
			return m.Count()
		}
	}
	return 0
}

// all yields the named categories and their counts, in no particular order. A name is valid until the next one.
func (d *categoryCounts) all(yield func(name []byte, count int64) bool) {
	for id, n := range d.byID {
		if !yield(d.names.Key(id), n) {
			return
		}
	}
	for _, run := range d.runs {
		for name, n := range run.All {
			if !yield(name, n) {
				return
			}
		}
	}
}

// allRuns returns the named categories as runs, which later changes of d do not affect.
func (d *categoryCounts) allRuns() []dictionary.StoredRun {
	return append(slices.Clip(d.runs), dictionary.StoredRun{Run: d.names.Run(buffer.Sequence[uint64](len(d.byID)), d.byID)})
}

// sorted returns a reader of the named categories in bytewise order.
func (d *categoryCounts) sorted() *dictionary.Merger { return dictionary.MergeStored(d.allRuns()) }

// byPartition returns the named categories as runs, for each of the CategoryPartitions.
func (d *categoryCounts) byPartition() (runs [CategoryPartitions][]dictionary.StoredRun) {
	var names [CategoryPartitions]dictionary.List
	var counts [CategoryPartitions][]int64
	for id, n := range d.byID {
		p := partitionOf(d.names.Key(id))
		names[p].Append(d.names.Key(id))
		counts[p] = append(counts[p], n)
	}
	for p := range runs {
		runs[p] = append(runs[p], dictionary.StoredRun{Run: names[p].Run(buffer.Sequence[uint64](len(counts[p])), counts[p])})
	}
	for _, run := range d.runs {
		for first := range run.All { // its other keys are in the same partition
			runs[partitionOf(first)] = append(runs[partitionOf(first)], run)
			break
		}
	}
	return runs
}

// mostFrequent returns up to top of the eligible categories with their counts, in the order of stats.MostFrequent.
func (d *categoryCounts) mostFrequent(top int, eligible func(name []byte) bool) (names []string, counts []int64) {
	var candidates dictionary.List
	least := int64(0) // the count of the last name, once there are enough
	truncate := func() {
		before := counts
		names, counts = nil, nil
		for _, id := range stats.MostFrequent(len(before), top, func(id int) int64 { return before[id] }, candidates.Key) {
			names, counts = append(names, string(candidates.Key(id))), append(counts, before[id])
		}
		if candidates = dictionary.ListOf(names); len(names) == top {
			least = counts[top-1]
		}
	}
	offer := func(name []byte, n int64) {
		last := len(names) - 1
		beaten := len(names) == top && (n < counts[last] || n == counts[last] && string(name) > names[last])
		if beaten || !eligible(name) {
			return
		}
		candidates.Append(name)
		counts = append(counts, n)
		if len(counts) == 4*top {
			truncate()
		}
	}
	for id, n := range d.byID {
		offer(d.names.Key(id), n)
	}
	for _, run := range d.runs {
		for name, n := range run.AtLeast(&least) {
			offer(name, n)
		}
	}
	truncate()
	return names, counts
}

func newCategoryCounts(limit int) categoryCounts {
	return categoryCounts{limit: limit, room: math.MaxInt64}
}

// add counts n occurrences of a category.
func (d *categoryCounts) add(name []byte, n int64) {
	if d.full {
		return
	}
	if id := d.id(name); !d.full {
		d.byID[id] += n
	}
}

// id returns the id of a name, which is added if it is new. That may make d full.
func (d *categoryCounts) id(name []byte) int {
	id := d.names.Add(name)
	if id == len(d.byID) {
		d.admit(name)
	}
	return id
}

// admit gives a count to the name that has just been added, unless that makes d full.
func (d *categoryCounts) admit(name []byte) bool {
	d.room -= int64(len(name))
	if d.distinct() >= d.limit || d.room < 0 {
		d.forget()
		return false
	}
	if len(d.byID) == cap(d.byID) {
		d.byID = dictionary.Grow(d.byID, 1)
	}
	d.byID = append(d.byID, 0)
	return true
}

// addColumn counts the cells of a column in the good rows.
func (d *categoryCounts) addColumn(in *profile.Counter, column int, filter feature.CellFilter) {
	if d.full {
		return
	}
	cells, rows := &in.Parser, in.Counts
	if rows == nil {
		cells, rows = in.Frequencies(column)
	}
	chosen := cells.CountedRows(column, rows, filter)
	keys, first := cells.CategoryKeys(column, chosen)
	in.IDs = d.names.AddAll(in.IDs, keys)
	for id := len(d.byID); id < d.names.Len(); id++ {
		if !d.admit(d.names.Key(id)) {
			return
		}
	}
	for at, row := range chosen {
		if first != nil {
			at = int(first[at])
		}
		d.byID[in.IDs[at]] += rows.Of(int(row))
	}
}

func (d *categoryCounts) forget() {
	*d = categoryCounts{limit: d.limit, full: true}
}

// merge adds the counts of e, which must not be used afterwards. Neither may have runs.
func (d *categoryCounts) merge(e *categoryCounts) {
	if d.full || e.full {
		d.forget()
		return
	}
	for i, id := range d.names.Merge(&e.names) {
		if int(id) == len(d.byID) && !d.admit(e.names.Key(i)) {
			return
		}
		d.byID[id] += e.byID[i]
	}
}

// mergeFew is merge for a d that may have runs, and an e that rarely shares a category with it. Only then does it build
// a hash table of the runs.
func (d *categoryCounts) mergeFew(e *categoryCounts) {
	if e.full {
		d.forget()
	}
	if !d.overlaps(e) {
		for name, n := range e.all {
			d.addNew(name, n)
		}
		return
	}
	for _, run := range d.runs {
		for name, n := range run.All {
			d.names.Append(name)
			d.byID = append(d.byID, n)
		}
	}
	d.runs, d.inRuns = nil, dictionary.Tally{}
	d.merge(e)
}

// overlaps reports whether d has a category of e, which has no runs.
func (d *categoryCounts) overlaps(e *categoryCounts) bool {
	var inE [256]uint8 // 1 for the bytes that e's categories have; numbers have few, which rules out most lookups
	for name := range e.all {
		for _, c := range name {
			inE[c] = 1
		}
	}
	for name := range d.all {
		possible := uint8(1)
		for _, c := range name {
			possible &= inE[c]
		}
		if possible == 1 && e.names.Find(name) >= 0 {
			return true
		}
	}
	return false
}

// addNew is add for a category that d does not have, and that therefore need not be looked up.
func (d *categoryCounts) addNew(name []byte, count int64) {
	if !d.full && d.admit(name) {
		d.names.Append(name)
		d.byID[len(d.byID)-1] = count
	}
}
