package feature

import (
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/batch"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
	"parley/internal/storage/scratch"
)

// A small id is the usual spelling of an integer from 0 to below smallIDs. Most logs have only these. They index a
// bitmap or an array, which stays in the processor's cache where a hash table would not, and typed ones need no text.
const smallIDs = 1 << 24

// smallID returns the value of a small id, and -1 for any other.
func smallID(id []byte) int32 {
	if len(id) == 0 || len(id) > 1 && id[0] == '0' {
		return -1
	}
	n := int32(0)
	for _, c := range id {
		n = 10*n + int32(c-'0')
		if c-'0' > 9 || n >= smallIDs {
			return -1
		}
	}
	return n
}

// IDCells are the ids of a column of a batch.
type IDCells struct {
	Small  []int32         // by row: the value of a small id, or -1 for another (see smallIDs)
	Others dictionary.List // the ids that are not small; a missing one is empty
	Rows   []int           // the row of each of Others
	found  []int32         // by row, see idIndex.find
	text   []byte          // scratch for the text of an id
	keys   dictionary.Keys // the others
	ofKeys []int32         // their positions
}

func (ids *IDCells) set(c *table.Column, rows int, options *cell.Options) {
	ids.Small, ids.Rows = buffer.Resize(ids.Small, rows), ids.Rows[:0]
	ids.Others.Reset()
	for row := range rows {
		var id []byte
		switch {
		case c.IsMissing(row):
		case c.Kind == table.Text:
			id = options.ID(c.Cell(row))
		case c.Kind == table.Number && c.Numbers[row] == float64(int32(c.Numbers[row])&(smallIDs-1)):
			ids.Small[row] = int32(c.Numbers[row])
			continue
		default:
			ids.text = c.AppendText(ids.text[:0], row)
			id = ids.text
		}
		ids.Small[row] = smallID(id)
		if ids.Small[row] < 0 {
			ids.Others.Append(id)
			ids.Rows = append(ids.Rows, row)
		}
	}
}

// idIndex finds the positions of ids in a dictionary. It is immutable.
type idIndex struct {
	all    *dictionary.Frozen
	small  []int32         // 1 more than the position, by the value of a small id
	memory *scratch.Region // of small
}

func newIDIndex(all *dictionary.Frozen) idIndex {
	largest := int32(-1)
	for i := range all.Len() {
		largest = max(largest, smallID(all.Key(i)))
	}
	small, memory := scratch.Make(int(largest+1), func(small []int32) {
		for i := range all.Len() {
			if n := smallID(all.Key(i)); n >= 0 {
				small[n] = int32(i + 1)
			}
		}
	})
	return idIndex{all, small, memory}
}

// find returns for each row the position of its id, or else its batch.UnknownID.
func (x *idIndex) find(ids *IDCells) []int32 {
	ids.found = buffer.Resize(ids.found, len(ids.Small))
	for row, n := range ids.Small {
		if uint(n) < uint(len(x.small)) && x.small[n] > 0 {
			ids.found[row] = x.small[n] - 1
		} else if n >= 0 {
			ids.text = strconv.AppendInt(ids.text[:0], int64(n), 10)
			ids.found[row] = int32(batch.UnknownID(ids.text))
		}
	}
	ids.Others.SetKeys(&ids.keys)
	ids.ofKeys = x.all.FindAll(ids.ofKeys, &ids.keys)
	for i, row := range ids.Rows {
		ids.found[row] = ids.ofKeys[i]
		if ids.found[row] < 0 {
			ids.found[row] = int32(batch.UnknownID(ids.Others.Key(i)))
		}
	}
	return ids.found
}
