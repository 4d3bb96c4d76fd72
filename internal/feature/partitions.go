package feature

import (
	"github.com/twmb/murmur3"

	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/dictionary"
	"parley/internal/text"
)

// A column of ids has millions of values, and most of them occur once. One node would take longer to merge their counts
// than the whole cluster takes to read the rows. So the counts of inferred columns are divided into partitions by a hash
// of the value, and trainers merge a partition each. They also drop the values that occur once, which get no column.
// Only a summary of those reaches the final Fit, which gives the same Transform and the same warnings as with all values.

// CategoryPartitions is the number of partitions, and so the most cores that can merge them.
const CategoryPartitions = 32

// namedValues is how many of a column's values each partition keeps by name at least, if it has as many. Where too few
// recur, it adds those that occur once, in the order of their names. That is enough for the most frequent values that the
// baseline for drift lists, which have at most namedBytes.
const namedValues, namedBytes = 1024, 128

// partitionSection has the counts of one column in a partition. An encoded partition is a sequence of sections.
type partitionSection struct {
	column string
	held   bool // the counts are of held-out rows
	names  dictionary.Dictionary
	counts []int64
	terms  []byte // a marshaled text.Counter; a section that has one has nothing else

	// The following are only set in a merged partition.
	kept, dropped coltype.CategoryStats // of the values in names, and of the others
	full          bool                  // the column has more values than a dictionary may have
}

func (s *partitionSection) add(name []byte, count int64) {
	s.names.Append(name)
	s.counts = append(s.counts, count)
}

func (s *partitionSection) reset(column string, held bool) {
	s.names.Reset()
	*s = partitionSection{column: column, held: held, names: s.names, counts: s.counts[:0]}
}

// code encodes or decodes the section. To decode, it must be reset.
func (s *partitionSection) code(c *stats.Codec) {
	s.column, s.held, s.full, s.terms = c.Text(s.column), c.Flag(s.held), c.Flag(s.full), c.Bytes(s.terms)
	for _, x := range []*coltype.CategoryStats{&s.kept, &s.dropped} {
		c.Counts(&x.Distinct, &x.Recurring, &x.Bytes, &x.Words)
	}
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

// each decodes the sections of a partition into s, one at a time, and calls visit with it.
func (s *partitionSection) each(partition []byte, visit func(*partitionSection) error) error {
	for c := stats.NewDecoder(partition); !c.Complete(); {
		s.reset("", false)
		if s.code(c); c.Failed() {
			return errDamaged
		}
		if err := visit(s); err != nil {
			return err
		}
	}
	return nil
}

// DropsSingles reports whether the values of inferred columns that occur once get no column, so that a CategoryReducer
// may merge their counts.
func (p *Plan) DropsSingles() bool {
	return len(p.config.Auto) > 0 && p.autoMinCount() > 1 && p.spec.Earlier == "" && !p.spec.Stream
}

// DetachCategories removes the categories of the inferred columns and the terms from f, as far as DropsSingles and
// TermsRecur allow, and returns them in CategoryPartitions encoded partitions.
func (f *Fit) DetachCategories() [][]byte {
	var sections [CategoryPartitions]partitionSection
	encoded := f.detachTerms()
	for side := f; side != nil && f.plan.DropsSingles(); side = side.held {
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

// AttachCategories adds a merged partition to f, which must not have any other counts of that partition.
func (f *Fit) AttachCategories(partition []byte) error {
	f.all = nil
	return new(partitionSection).each(partition, func(s *partitionSection) error {
		if len(s.terms) > 0 {
			return f.attachTerms(s.terms)
		}
		side, i := f, f.plan.auto.Of(s.column)
		if s.held {
			side = f.held
		}
		if side == nil || i < 0 {
			return errDamaged
		}
		a := &side.auto[i]
		described := a.categoryStats()
		described.Merge(s.kept)
		described.Merge(s.dropped)
		a.described = &described
		if a.values.extend(s); a.values.full {
			a.described = nil
		}
		return nil
	})
}

// extend adds the values of a section, none of which d has.
func (d *categoryCounts) extend(s *partitionSection) {
	if len(d.counts) == 0 && !d.full { // the other partitions have about as many
		const expected = CategoryPartitions * 9 / 8
		d.names.Reserve(expected*len(s.counts), int(min(expected*int64(s.names.Bytes()), d.room)))
		d.counts = make([]int64, 0, expected*len(s.counts))
	}
	for id, count := range s.counts {
		d.addNew(s.names.Key(id), count)
	}
	d.singles.Merge(s.dropped)
	if d.room -= s.dropped.Bytes; s.full || d.full || d.room < 0 || d.distinct() > d.limit {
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
	sizes  [4]struct{ values, bytes int } // of the distinct values of each side
}

// isFull reports whether a side has so many values in this partition that its whole dictionary is over its limits. The
// hash gives all partitions nearly the same number, so twice their share is certain enough. Bytes vary more.
func (c *reducedColumn) isFull(side int) bool {
	size := c.sizes[side]
	return size.values > 2*maxAutoCategories/CategoryPartitions || size.bytes > 4*maxAutoBytes/CategoryPartitions && size.values > namedValues
}

// CategoryReducer merges the counts in one partition of the training data and of the test data. The zero value is
// empty. It is not safe for concurrent use.
type CategoryReducer struct {
	columns []*reducedColumn
	byName  map[string]*reducedColumn
	terms   [2]*text.Counter // of the training data and of the test data
	section partitionSection // scratch memory
}

// Add adds a partition that DetachCategories has returned.
func (r *CategoryReducer) Add(partition []byte, test bool) error {
	if r.byName == nil {
		r.byName = map[string]*reducedColumn{}
	}
	return r.section.each(partition, func(s *partitionSection) error {
		if len(s.terms) > 0 {
			return r.addTerms(s.terms, test)
		}
		if r.byName[s.column] == nil {
			r.byName[s.column] = &reducedColumn{name: s.column}
			r.columns = append(r.columns, r.byName[s.column])
		}
		r.byName[s.column].add(s, int(2*bit(test)+bit(s.held)))
		return nil
	})
}

// Finish returns the merged partitions for AttachCategories. They lack most values that occur in a single row of both
// datasets together.
func (r *CategoryReducer) Finish() (train, test []byte) {
	sets, s := [2]*stats.Codec{encodeTerms(r.terms[0]), encodeTerms(r.terms[1])}, &r.section
	for _, column := range r.columns {
		for side := range column.counts {
			if column.section(s, side); len(s.counts) > 0 || s.full {
				s.code(sets[side/2])
			}
		}
	}
	return sets[0].Encoded(), sets[1].Encoded()
}

func (c *reducedColumn) add(s *partitionSection, side int) {
	if c.isFull(side) {
		return
	}
	ids := c.names.Merge(&s.names)
	lengthen := func(counts []int64) []int64 {
		return dictionary.Grow(counts, c.names.Len()-len(counts))[:c.names.Len()]
	}
	c.counts[side], c.total = lengthen(c.counts[side]), lengthen(c.total)
	for i, id := range ids {
		if c.counts[side][id] == 0 {
			c.sizes[side].values++
			c.sizes[side].bytes += len(s.names.Key(i))
		}
		c.counts[side][id] += s.counts[i]
		c.total[id] += s.counts[i]
	}
}

// section sets s to the counts of a side.
func (c *reducedColumn) section(s *partitionSection, side int) {
	s.reset(c.name, side%2 == 1)
	if s.full = c.isFull(side); s.full {
		return
	}
	counts, recurring := c.counts[side], 0
	drops := make([]int64, len(counts)) // 1 for the values that may be dropped
	for id, n := range counts {
		name := c.names.Key(id)
		recurring += int(bit(n > 1 && len(name) <= namedBytes))
		// Outside the training rows, keep values that have a canonical spelling. 3.0 is not an unseen category if
		// training has seen 3, but 3 may be in another partition, so only the final Fit can tell.
		drops[id] = int64(bit(n == 1 && c.total[id] == 1 && string(name) != missing && (side == 0 || cell.AppendCanonical(nil, name) == nil)))
	}
	singles := max(1, namedValues-recurring) // warnings need one as an example
	for _, id := range stats.MostFrequent(len(counts), singles, func(id int) int64 { return drops[id] }, c.names.Key) {
		drops[id] = 0
	}
	for id, n := range counts {
		if name := c.names.Key(id); drops[id] == 1 {
			s.dropped.Add(name, int64(len(name)), 1)
		} else if n > 0 {
			s.add(name, n)
			s.kept.Add(name, int64(len(name)), n)
		}
	}
}
