package feature

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/dictionary"
)

// Dictionaries are faster with many keys at once than with one at a time. The functions here collect the categories of
// a column for that: an Applier looks them up, and a fit counts them.

// CellFilter selects the cells of a column that are counted.
type CellFilter uint8

// The filters of CountedRows. A number that is too large for a float32 does not count as a number.
const (
	AllCells CellFilter = iota
	OnlyNumbers
	ExceptNumbers
)

// CountedRows lists the good rows that pass a filter, without those of frequency 0. The result is valid until the next
// call.
func (in *Parser) CountedRows(column int, rows RowCounts, filter CellFilter) []int32 {
	var numbers *NumericCells
	if filter != AllCells {
		numbers = in.Numbers(column)
	}
	in.chosen = buffer.Resize(in.chosen, in.Batch.Rows)
	chosen, n := in.chosen, 0
	for row, bad := range in.Bad {
		isNumber := numbers != nil && numbers.States[row] == CellPresent && !cell.TooLarge(numbers.Values[row])
		if numbers != nil && isNumber == (filter == ExceptNumbers) {
			continue
		}
		chosen[n] = int32(row)
		n += int(bit(rows.Of(row) != 0) &^ bit(bad))
	}
	return chosen[:n]
}

// CategoryKeys returns the categories of some good rows of a column, which are valid until the next call. Row rows[i]
// has key i, or key first[i] if first is not nil, since a number that recurs is formatted only once.
func (in *Parser) CategoryKeys(column int, rows []int32) (keys *dictionary.Keys, first []int32) {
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
	text := in.keyText[:0]
	n := int32(0)
	earlier := in.repeats(column)
	if earlier != nil {
		in.keyOfRow, in.firstKeys = buffer.Resize(in.keyOfRow, in.Batch.Rows), buffer.Resize(in.firstKeys, len(rows))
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
	in.keyText = text
	k.Text = text
	k.Start = k.Start[:n]
	k.End = k.End[:n]
	return k, first
}
