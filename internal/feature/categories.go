package feature

import (
	"math"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/dictionary"
)

// categoryCounts counts how often each category occurs. Once it exceeds its limit of distinct values or of bytes, it is
// full and drops all counts, so that the result does not depend on the order of the rows.
type categoryCounts struct {
	limit  int
	room   int64 // bytes that are left
	full   bool
	names  dictionary.Dictionary
	counts []int64 // by id in names
	// singles describes further categories, which occur once and whose names were dropped (CategoryReducer).
	singles coltype.CategoryStats
}

// distinct returns the number of categories, including the singles.
func (d *categoryCounts) distinct() int { return len(d.counts) + int(d.singles.Distinct) }

func newCategoryCounts(limit int) categoryCounts {
	return categoryCounts{limit: limit, room: math.MaxInt64}
}

// add counts n occurrences of a category.
func (d *categoryCounts) add(name []byte, n int64) {
	if d.full {
		return
	}
	if id := d.id(name); !d.full {
		d.counts[id] += n
	}
}

// id returns the id of a name, which is added if it is new. That may make d full.
func (d *categoryCounts) id(name []byte) int {
	id := d.names.Add(name)
	if id == len(d.counts) {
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
	if len(d.counts) == cap(d.counts) {
		d.counts = dictionary.Grow(d.counts, 1)
	}
	d.counts = append(d.counts, 0)
	return true
}

// cellFilter selects the cells of a column that are counted.
type cellFilter uint8

const (
	allCells cellFilter = iota
	onlyNumbers
	exceptNumbers
)

// addColumn counts the cells of a column in the good rows.
func (d *categoryCounts) addColumn(in *batchParser, column int, filter cellFilter) {
	if d.full {
		return
	}
	cells, rows := in, in.counts
	if rows == nil {
		cells, rows = in.frequenciesOf(column)
	}
	ids := d.idsOf(cells, column, rows, filter)
	if d.full {
		return
	}
	for i, id := range ids { // a loop separate from the lookups, so that its cache misses overlap
		if id >= 0 {
			d.counts[id] += rows.of(i)
		}
	}
}

// idsOf sets in.ids to the ids of the cells that addColumn counts, and to -1 for the others. It stops
// when d is full.
func (d *categoryCounts) idsOf(in *batchParser, column int, rows frequencies, filter cellFilter) []int {
	var n *numericCells
	if filter != allCells {
		n = in.number(column)
	}
	if filter != onlyNumbers { // numeric cells are too few for prefetching to pay
		in.prefetch(&d.names, column)
	}
	in.ids = buffer.Resize(in.ids, in.b.Rows)
	ids, first, verbatim := in.ids, in.repeats(column), in.verbatim(column)
	for row, bad := range in.bad {
		switch {
		case bad || rows.of(row) == 0,
			n != nil && (n.states[row] == present && !cell.TooLarge(n.values[row])) == (filter == exceptNumbers):
			ids[row] = -1
		case verbatim != nil && !verbatim.IsMissing(row):
			ids[row] = d.id(verbatim.Cell(row))
		case first != nil && int(first[row]) < row && ids[first[row]] >= 0:
			ids[row] = ids[first[row]]
		default:
			ids[row] = d.id(in.category(column, row))
		}
		if d.full {
			break
		}
	}
	return ids
}

func (d *categoryCounts) forget() {
	*d = categoryCounts{limit: d.limit, full: true}
}

// merge adds the counts of e, which must not be used afterwards.
func (d *categoryCounts) merge(e *categoryCounts) {
	if d.full || e.full {
		d.forget()
		return
	}
	for i, id := range d.names.Merge(&e.names) {
		if int(id) == len(d.counts) && !d.admit(e.names.Key(i)) {
			return
		}
		d.counts[id] += e.counts[i]
	}
}

// mergeFew is merge for an e that is much smaller than d. It looks up the categories of d in e, and so spares building
// the hash table of d, which a dictionary made of merged partitions does not have yet.
func (d *categoryCounts) mergeFew(e *categoryCounts) {
	if e.full {
		d.forget()
	}
	shared := make([]bool, len(e.counts))
	var inE [256]uint8 // 1 for the bytes that e's categories have; numbers have few, which rules out most lookups
	for i := range e.counts {
		for _, c := range e.names.Key(i) {
			inE[c] = 1
		}
	}
	for id := range d.counts {
		possible := uint8(1)
		for _, c := range d.names.Key(id) {
			possible &= inE[c]
		}
		if possible == 0 {
			continue
		}
		if i := e.names.Find(d.names.Key(id)); i >= 0 {
			d.counts[id], shared[i] = d.counts[id]+e.counts[i], true
		}
	}
	for i, count := range e.counts {
		if !shared[i] {
			d.addNew(e.names.Key(i), count)
		}
	}
}

// addNew is add for a category that d does not have, and that therefore need not be looked up.
func (d *categoryCounts) addNew(name []byte, count int64) {
	if !d.full && d.admit(name) {
		d.names.Append(name)
		d.counts[len(d.counts)-1] = count
	}
}
