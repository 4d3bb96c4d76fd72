package feature

import (
	"math/bits"
	"slices"
	"strconv"

	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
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

// idCells are the ids of a column of a batch.
type idCells struct {
	small  []int32         // by row, as smallID returns them
	others dictionary.List // the ids that are not small; a missing one is empty
	rows   []int           // of the others
	found  []int32         // by row, see idIndex.find
	text   []byte
	keys   dictionary.Keys // the others
	ofKeys []int32         // their positions
}

func (ids *idCells) set(c *table.Column, rows int, rules compat.DataRules) {
	ids.small, ids.rows = buffer.Resize(ids.small, rows), ids.rows[:0]
	ids.others.Reset()
	for row := range rows {
		var id []byte
		switch {
		case c.IsMissing(row):
		case c.Kind == table.Text:
			id = idOf(c.Cell(row), rules)
		case c.Kind == table.Number && c.Numbers[row] == float64(int32(c.Numbers[row])&(smallIDs-1)):
			ids.small[row] = int32(c.Numbers[row])
			continue
		default:
			ids.text = c.AppendText(ids.text[:0], row)
			id = ids.text
		}
		ids.small[row] = smallID(id)
		if ids.small[row] < 0 {
			ids.others.Append(id)
			ids.rows = append(ids.rows, row)
		}
	}
}

// idSet has distinct ids.
type idSet struct {
	small  []uint64 // a bitmap
	others dictionary.Dictionary
	runs   []dictionary.StoredRun // in place of others, if trainers have merged and sorted those
}

// extend adds a merged partition.
func (s *idSet) extend(run dictionary.StoredRun) error {
	if _, ok := run.Measure(); !ok || s.others.Len() > 0 {
		return errDamaged
	}
	s.runs = append(s.runs, run)
	return nil
}

// add adds the ids of the rows that are not bad.
func (s *idSet) add(ids *idCells, bad []bool) {
	for row, n := range ids.small {
		if n < 0 || bad[row] {
			continue
		}
		if int(n/64) >= len(s.small) {
			s.small = buffer.Resize(s.small, int(n/64)+1)
		}
		s.small[n/64] |= 1 << (n % 64)
	}
	s.others.Prefetch(0, len(ids.rows), ids.others.Key)
	for i, row := range ids.rows {
		if !bad[row] {
			s.others.Add(ids.others.Key(i))
		}
	}
}

func (s *idSet) merge(other *idSet) {
	s.small = buffer.Resize(s.small, max(len(s.small), len(other.small)))
	for i, word := range other.small {
		s.small[i] |= word
	}
	s.others.Merge(&other.others)
}

// code encodes or decodes the set. It does not sort the ids: in one unit of the data most users occur only once, so
// sorting would cost more than reading the rows.
func (s *idSet) code(c *stats.Codec) {
	stats.CodeList(c, &s.small, func(word *uint64) { *word = c.Uvarint(*word) })
	for i := range c.Len(s.others.Len(), 2) {
		if c.Decoding() {
			s.others.Append(c.Bytes(nil))
		} else {
			c.Bytes(s.others.Key(i))
		}
	}
}

// sorted returns the ids in bytewise order.
func (s *idSet) sorted() *categoryList {
	list := &dictionary.Merged{Runs: slices.Clip(s.runs)}
	add := func(ids *dictionary.List) {
		if n := ids.Len(); n > 0 {
			list.Runs = append(list.Runs, ids.Run(buffer.Sequence[uint64](n), make([]int64, n)).Store())
		}
	}
	add(&s.others.List)
	const runIDs = 1 << 19 // bounds the memory for sorting
	var some dictionary.List
	var id []byte
	for i, word := range s.small {
		for ; word != 0; word &= word - 1 {
			id = strconv.AppendInt(id[:0], int64(64*i+bits.TrailingZeros64(word)), 10)
			some.Append(id)
		}
		if some.Len() >= runIDs || i == len(s.small)-1 {
			add(&some)
			some.Reset()
		}
	}
	for _, run := range list.Runs {
		list.Merge(totalsOf(run, 0))
	}
	return mergedCategories(list)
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
func (x *idIndex) find(ids *idCells) []int32 {
	ids.found = buffer.Resize(ids.found, len(ids.small))
	for row, n := range ids.small {
		if uint(n) < uint(len(x.small)) && x.small[n] > 0 {
			ids.found[row] = x.small[n] - 1
		} else if n >= 0 {
			ids.text = strconv.AppendInt(ids.text[:0], int64(n), 10)
			ids.found[row] = int32(batch.UnknownID(ids.text))
		}
	}
	ids.others.SetKeys(&ids.keys)
	ids.ofKeys = x.all.FindAll(ids.ofKeys, &ids.keys)
	for i, row := range ids.rows {
		ids.found[row] = ids.ofKeys[i]
		if ids.found[row] < 0 {
			ids.found[row] = int32(batch.UnknownID(ids.others.Key(i)))
		}
	}
	return ids.found
}
