package feature

import (
	"math"
	"slices"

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
	chosen := cells.countedRows(column, rows, filter)
	keys, first := cells.categoryKeys(column, chosen)
	cells.ids = d.names.AddAll(cells.ids, keys)
	for id := len(d.counts); id < d.names.Len(); id++ {
		if !d.admit(d.names.Key(id)) {
			return
		}
	}
	for at, row := range chosen {
		if first != nil {
			at = int(first[at])
		}
		d.counts[cells.ids[at]] += rows.of(int(row))
	}
}

// countedRows lists the good rows that pass a filter, without those of frequency 0. The result is valid until the next
// call.
func (in *batchParser) countedRows(column int, rows frequencies, filter cellFilter) []int32 {
	var numbers *numericCells
	if filter != allCells {
		numbers = in.number(column)
	}
	in.chosen = buffer.Resize(in.chosen, in.b.Rows)
	chosen, n := in.chosen, 0
	for row, bad := range in.bad {
		isNumber := numbers != nil && numbers.states[row] == present && !cell.TooLarge(numbers.values[row])
		if numbers != nil && isNumber == (filter == exceptNumbers) {
			continue
		}
		chosen[n] = int32(row)
		n += int(bit(rows.of(row) != 0) &^ bit(bad))
	}
	return chosen[:n]
}

// categoryKeys returns the categories of some good rows of a column, which are valid until the next call. Row rows[i]
// has key i, or key first[i] if first is not nil, since a number that recurs is formatted only once.
func (in *batchParser) categoryKeys(column int, rows []int32) (keys *dictionary.Keys, first []int32) {
	k := &in.keys
	k.Start, k.End = buffer.Resize(k.Start, len(rows)), buffer.Resize(k.End, len(rows))
	if c := in.verbatim(column); c != nil && !slices.Contains(c.Missing, true) {
		starts, ends := k.Start, k.End
		for at, row := range rows {
			starts[at], ends[at] = c.Start[row], c.End[row]
		}
		k.Text = c.Text
		return k, nil
	}
	text, n, earlier := in.keyText[:0], int32(0), in.repeats(column)
	if earlier != nil {
		in.keyOfRow, in.firstKeys = buffer.Resize(in.keyOfRow, in.b.Rows), buffer.Resize(in.firstKeys, len(rows))
		first = in.firstKeys
		buffer.Fill(in.keyOfRow, -1)
	}
	for at, row := range rows {
		if earlier != nil {
			key := &in.keyOfRow[earlier[row]]
			if first[at] = *key; *key >= 0 {
				continue
			}
			*key, first[at] = n, n
		}
		k.Start[n] = uint32(len(text))
		text = append(text, in.category(column, int(row))...)
		k.End[n] = uint32(len(text))
		n++
	}
	in.keyText, k.Text, k.Start, k.End = text, text, k.Start[:n], k.End[:n]
	return k, first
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
