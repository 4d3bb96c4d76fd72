package feature

import (
	"github.com/twmb/murmur3"

	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/dictionary"
)

// A column of ids has millions of values, and most of them occur once. One node would take longer to merge their counts
// than the whole cluster takes to read the rows. So the counts of inferred columns are divided into partitions by a hash
// of the value, and trainers merge a partition each. They also drop the values that occur once, which get no column.
// Only a summary of those reaches the final Fit, which gives the same Transform and the same warnings as with all values.

// CategoryPartitions is the number of partitions, and so the most cores that can merge them.
const CategoryPartitions = 32

// keptSingles is how many of a column's values that occur only once are kept by name in each partition: the first in
// the order of their names. That is enough for the examples in warnings, and for the most frequent values that the
// baseline for drift lists.
const keptSingles = 1024

// partitionSection has the counts of one column in a partition. An encoded partition is a sequence of sections, so
// those of several Fits can be concatenated.
type partitionSection struct {
	column  string
	held    bool // the counts are of held-out rows
	names   dictionary.Dictionary
	counts  []int64
	dropped coltype.CategoryStats
}

func (s *partitionSection) add(name []byte, count int64) {
	s.names.Append(name)
	s.counts = append(s.counts, count)
}

func (s *partitionSection) reset(column string, held bool) {
	s.names.Reset()
	s.column, s.held, s.counts, s.dropped = column, held, s.counts[:0], coltype.CategoryStats{}
}

// code encodes or decodes the section. To decode, it must be reset.
func (s *partitionSection) code(c *stats.Codec) {
	s.column, s.held = c.Text(s.column), c.Flag(s.held)
	c.Counts(&s.dropped.Distinct, &s.dropped.Bytes, &s.dropped.Words)
	n := c.Len(len(s.counts), 2)
	if c.Decoding() {
		for range n {
			s.add(c.Bytes(nil), c.Count(0))
		}
		return
	}
	c.Reserve(s.names.Bytes() + 4*n)
	for id, count := range s.counts {
		c.Bytes(s.names.Key(id))
		c.Count(count)
	}
}

// eachSection calls visit with each section of an encoded partition. The section is valid during the call.
func eachSection(partition []byte, visit func(*partitionSection) error) error {
	var s partitionSection
	for c := stats.NewDecoder(partition); !c.Complete(); {
		s.reset("", false)
		if s.code(c); c.Failed() {
			return errDamaged
		}
		if err := visit(&s); err != nil {
			return err
		}
	}
	return nil
}

// DetachCategories removes the categories of the inferred columns from f, and returns them in CategoryPartitions encoded
// partitions. It returns nil and leaves f as it is if values that occur once can get a column.
func (f *Fit) DetachCategories() [][]byte {
	if s := &f.plan.spec; len(f.auto) == 0 || f.plan.autoMinCount() == 1 || s.Earlier != "" || s.Stream {
		return nil
	}
	var sections [CategoryPartitions]partitionSection
	encoded := make([][]byte, CategoryPartitions)
	for side := f; side != nil; side = side.held {
		for i, column := range f.plan.config.Auto {
			d := &side.auto[i].values
			if len(d.counts) == 0 {
				continue
			}
			for p := range sections {
				sections[p].reset(column, side != f)
			}
			for id, count := range d.counts {
				name := d.names.Key(id)
				sections[murmur3.Sum32(name)%CategoryPartitions].add(name, count)
			}
			for p := range sections {
				if len(sections[p].counts) > 0 {
					c := stats.NewEncoder(encoded[p])
					sections[p].code(c)
					encoded[p] = c.Encoded()
				}
			}
			*d = newAutoDictionary(f.plan.config.Rules)
		}
	}
	return encoded
}

// AttachCategories adds a partition to f. If it is reduced, f must not have any other counts of that partition.
func (f *Fit) AttachCategories(partition []byte, reduced bool) error {
	f.all = nil
	return eachSection(partition, func(s *partitionSection) error {
		side, i := f, f.plan.auto.Of(s.column)
		if s.held {
			side = f.held
		}
		if side == nil || i < 0 {
			return errDamaged
		}
		a := &side.auto[i]
		a.described = nil
		if reduced {
			a.values.extend(s)
		} else {
			a.values.merge(&categoryCounts{names: s.names, counts: s.counts})
		}
		return nil
	})
}

// extend adds the values of a section, none of which d has. So they need not be looked up.
func (d *categoryCounts) extend(s *partitionSection) {
	for id, count := range s.counts {
		name := s.names.Key(id)
		if d.full || !d.admit(name) {
			return
		}
		d.names.Append(name)
		d.counts[len(d.counts)-1] = count
	}
	d.singles.Distinct += s.dropped.Distinct
	d.singles.Bytes += s.dropped.Bytes
	d.singles.Words += s.dropped.Words
	if d.room -= s.dropped.Bytes; d.room < 0 || d.distinct() > d.limit {
		d.forget()
	}
}

// reducedColumn has the counts of a column's values in a partition. There are four sides: the training rows and the
// held-out rows of the training data, and the same of the test data.
type reducedColumn struct {
	name   string
	names  dictionary.Dictionary
	counts [4][]int64 // by side and id; shorter if the side lacks the last values
	total  []int64
}

// ReduceCategories merges the counts in one partition of the training data and of the test data. Each is a concatenation
// of results of DetachCategories, and may be empty. It drops most values that occur in a single row of both together.
func ReduceCategories(sets [2][]byte) (reduced [2][]byte, err error) {
	var columns []*reducedColumn
	byName := map[string]*reducedColumn{}
	for set, partition := range sets {
		err := eachSection(partition, func(s *partitionSection) error {
			if byName[s.column] == nil {
				byName[s.column] = &reducedColumn{name: s.column}
				columns = append(columns, byName[s.column])
			}
			byName[s.column].add(s, 2*set+int(bit(s.held)))
			return nil
		})
		if err != nil {
			return reduced, err
		}
	}
	var s partitionSection
	for _, column := range columns {
		for side := range column.counts {
			if column.section(&s, side); len(s.counts) > 0 {
				c := stats.NewEncoder(reduced[side/2])
				s.code(c)
				reduced[side/2] = c.Encoded()
			}
		}
	}
	return reduced, nil
}

func (c *reducedColumn) add(s *partitionSection, side int) {
	ids := c.names.Merge(&s.names)
	lengthen := func(counts []int64) []int64 {
		return dictionary.Grow(counts, c.names.Len()-len(counts))[:c.names.Len()]
	}
	c.counts[side], c.total = lengthen(c.counts[side]), lengthen(c.total)
	for i, id := range ids {
		c.counts[side][id] += s.counts[i]
		c.total[id] += s.counts[i]
	}
}

// section sets s to the counts of a side.
func (c *reducedColumn) section(s *partitionSection, side int) {
	s.reset(c.name, side%2 == 1)
	counts := c.counts[side]
	drops := make([]int64, len(counts)) // 1 for the values that may be dropped
	for id, n := range counts {
		name := c.names.Key(id)
		// Outside the training rows, keep values that have a canonical spelling. 3.0 is not an unseen category if
		// training has seen 3, but 3 may be in another partition, so only the final Fit can tell.
		drops[id] = int64(bit(n == 1 && c.total[id] == 1 && string(name) != missing && (side == 0 || cell.AppendCanonical(nil, name) == nil)))
	}
	for _, id := range stats.MostFrequent(len(counts), keptSingles, func(id int) int64 { return drops[id] }, c.names.Key) {
		drops[id] = 0
	}
	for id, n := range counts {
		if name := c.names.Key(id); drops[id] == 1 {
			s.dropped.Add(name, int64(len(name)), 1)
		} else if n > 0 {
			s.add(name, n)
		}
	}
}
