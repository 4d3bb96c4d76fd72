package fitting

import (
	"math/bits"
	"slices"
	"strconv"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/dictionary"
)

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
func (s *idSet) add(ids *feature.IDCells, bad []bool) {
	for row, n := range ids.Small {
		if n < 0 || bad[row] {
			continue
		}
		if int(n/64) >= len(s.small) {
			s.small = buffer.Resize(s.small, int(n/64)+1)
		}
		s.small[n/64] |= 1 << (n % 64)
	}
	s.others.Prefetch(0, len(ids.Rows), ids.Others.Key)
	for i, row := range ids.Rows {
		if !bad[row] {
			s.others.Add(ids.Others.Key(i))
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
func (s *idSet) sorted() *feature.CategoryList {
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
	return feature.MergedCategories(list)
}

// eventStats has the ids of some events.
type eventStats struct{ users, items idSet }

var userSource, itemSource = partitionSource{name: "user", ids: true}, partitionSource{name: "item", ids: true}

func (e *eventStats) of(source partitionSource) *idSet {
	if source == userSource {
		return &e.users
	}
	return &e.items
}
