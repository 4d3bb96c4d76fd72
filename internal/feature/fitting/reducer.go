package fitting

import (
	"cmp"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/dictionary"
	"parley/internal/text"
)

// reducedColumn has the counts of a column's values in a partition. There are four sides: the training rows and the
// held-out rows of the training data, and the same of the test data.
type reducedColumn struct {
	source partitionSource
	names  dictionary.Dictionary
	counts [4][]int64                     // by side and id; shorter if the side lacks the last values
	sizes  [4]struct{ values, bytes int } // of the distinct values of each side
	ids    []int32                        // scratch for add

	keepsSingles bool // as in the sections of the training rows
}

// isFull reports whether a side has so many values in this partition that its whole dictionary is over its limits. The
// hash gives all partitions nearly the same number, so twice their share is certain enough. Bytes vary more.
func (c *reducedColumn) isFull(side int) bool {
	size := c.sizes[side]
	if c.source.ids {
		return false
	}
	if c.source.listed {
		return size.values > 2*maxCategories/CategoryPartitions
	}
	return size.values > 2*maxAutoCategories/CategoryPartitions ||
		size.bytes > 4*maxAutoBytes/CategoryPartitions && size.values > namedValues
}

// CategoryReducer merges the counts in one partition of the training data and of the test data. The zero value is
// empty. It is not safe for concurrent use.
type CategoryReducer struct {
	columns  []*reducedColumn
	bySource map[partitionSource]*reducedColumn
	terms    [2]*text.Counter // of the training data and of the test data
	section  partitionSection // scratch memory
}

// Add adds a partition that DetachCategories has returned.
func (r *CategoryReducer) Add(partition []byte, test bool) error {
	if r.bySource == nil {
		r.bySource = map[partitionSource]*reducedColumn{}
	}
	return r.section.each(partition, func(s *partitionSection) error {
		if len(s.terms) > 0 {
			return r.addTerms(s.terms, test)
		}
		if r.bySource[s.source] == nil {
			r.bySource[s.source] = &reducedColumn{source: s.source}
			r.columns = append(r.columns, r.bySource[s.source])
		}
		r.bySource[s.source].add(s, int(2*bit(test)+bit(s.held)))
		return nil
	})
}

// Finish returns the merged partitions for AttachCategories. They lack most values that occur in a single row of both
// datasets together, unless these get a column.
func (r *CategoryReducer) Finish() (train, test []byte) {
	// The sources arrive in any order, but the same data should give the same parts, whose hashes are in the keys of
	// caches.
	slices.SortFunc(r.columns, func(a, b *reducedColumn) int {
		return cmp.Or(cmp.Compare(a.source.name, b.source.name), cmp.Compare(bit(a.source.listed), bit(b.source.listed)))
	})
	return r.finishSet(0), r.finishSet(1)
}

// finishSet encodes the mergedPartition of the training data (0) or of the test data (1).
func (r *CategoryReducer) finishSet(set int) []byte {
	var merged mergedPartition
	sections, s := encodeTerms(r.terms[set]), &r.section
	for _, column := range r.columns {
		for held := range merged.runs {
			if column.section(s, 2*set+held); s.runBytes > 0 || s.full {
				s.code(sections)
				merged.runs[held] = append(merged.runs[held], s.run.Run...)
			}
		}
	}
	merged.sections = sections.Encoded()
	c := stats.NewEncoder(nil)
	merged.code(c)
	return c.Encoded()
}

// mergedPartition is the result of a CategoryReducer for one dataset.
type mergedPartition struct {
	sections []byte
	// runs has the runs of the sections one after the other: those of the training rows, and those of the held-out
	// rows. They are kept apart because all trainers will fetch the former.
	runs [2][]byte
}

func (m *mergedPartition) code(c *stats.Codec) {
	m.sections, m.runs[0], m.runs[1] = c.Bytes(m.sections), c.Bytes(m.runs[0]), c.Bytes(m.runs[1])
}

// eachMerged calls visit with each section of an encoded mergedPartition. Their runs are in new parts, and stay valid.
func eachMerged(encoded []byte, visit func(*partitionSection) error) error {
	var merged mergedPartition
	c := stats.NewDecoder(encoded)
	if merged.code(c); !c.Complete() {
		return errDamaged
	}
	parts, offsets := buffer.Map(merged.runs[:], dictionary.NewPart), [2]int{}
	return new(partitionSection).each(merged.sections, func(s *partitionSection) error {
		run, ok := parts[bit(s.held)].RunAt(offsets[bit(s.held)], int(s.runBytes))
		if !ok {
			return errDamaged
		}
		s.run = run
		offsets[bit(s.held)] += len(run.Run)
		return visit(s)
	})
}

func (c *reducedColumn) add(s *partitionSection, side int) {
	if c.isFull(side) {
		return
	}
	if side == 0 {
		c.keepsSingles = s.keepsSingles
	}
	c.ids = c.names.AddAll(c.ids, &s.names)
	counts := dictionary.Grow(c.counts[side], c.names.Len()-len(c.counts[side]))[:c.names.Len()]
	size := c.sizes[side]
	for i, id := range c.ids {
		isNew := int(bit(counts[id] == 0))
		size.values += isNew
		size.bytes += isNew * int(s.names.End[i]-s.names.Start[i])
		counts[id] += s.counts[i]
	}
	c.counts[side], c.sizes[side] = counts, size
}

// total returns the count of a value on all sides.
func (c *reducedColumn) total(id int) (n int64) {
	for side := range c.counts {
		if id < len(c.counts[side]) {
			n += c.counts[side][id]
		}
	}
	return n
}

// section sets s to the counts of a side.
func (c *reducedColumn) section(s *partitionSection, side int) {
	s.reset(c.source, side%2 == 1)
	if s.full = c.isFull(side); s.full {
		return
	}
	counts, drops := c.counts[side], c.drops(side)
	kept := make([]uint64, 0, len(counts))
	for id, n := range counts {
		if name := c.names.Key(id); drops[id] == 1 {
			s.dropped.Add(name, int64(len(name)), 1)
		} else if n > 0 {
			kept = append(kept, uint64(id))
			if !c.source.listed && !c.source.ids { // only the inference of types needs the description
				s.kept.Add(name, int64(len(name)), n)
			}
		}
	}
	s.run.Run = c.names.Run(kept, counts)
	s.runBytes = int64(len(s.run.Run))
}

// drops returns 1 for each value of a side that is replaced by a summary, and 0 for the others.
func (c *reducedColumn) drops(side int) []int64 {
	counts, recurring := c.counts[side], 0
	drops := make([]int64, len(counts))
	if side == 0 && c.keepsSingles {
		return drops
	}
	for id, n := range counts {
		name := c.names.Key(id)
		recurring += int(bit(n > 1 && len(name) <= namedBytes))
		// Outside the training rows, keep values that have a canonical spelling. 3.0 is not an unseen category if
		// training has seen 3, but 3 may be in another partition, so only the final Fit can tell.
		drops[id] = int64(bit(n == 1 && c.total(id) == 1 && string(name) != feature.MissingCategory &&
			(side == 0 || feature.AppendCanonical(nil, name) == nil)))
	}
	singles := max(1, namedValues-recurring) // warnings need one as an example
	for _, id := range stats.MostFrequent(len(counts), singles, func(id int) int64 { return drops[id] }, c.names.Key) {
		drops[id] = 0
	}
	return drops
}
