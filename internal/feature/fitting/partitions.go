package fitting

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/dictionary"
)

// A column of ids has millions of values, and most of them occur once. One node would take longer to merge their counts
// than the whole cluster takes to read the rows. So the counts of categories are divided into partitions by a hash
// of the value, and trainers merge and sort a partition each. They also drop the values that occur once, unless these
// get a column. Only a summary of those reaches the final Fit, which gives the same Transform and the same warnings as
// with all values. It keeps the sorted partitions as they have arrived, and reads them in sequence. Those of the
// training rows become the parts of the job's dictionaries.

// CategoryPartitions is the number of partitions, and so the most cores that can merge them.
const CategoryPartitions = 32

func partitionOf(name []byte) int { return int(dictionary.Hash(name) % CategoryPartitions) }

// PartitionLayout is the version of the encoding of partitions, for the keys of caches.
const PartitionLayout = 3

// namedValues is how many of a column's values each partition keeps by name at least, if it has as many. Where too few
// recur, it adds those that occur once, in the order of their names. That is enough for the most frequent values that
// the baseline for drift lists, which have at most namedBytes.
const namedValues, namedBytes = 1024, 128

// partitionSection has the counts of one column or feature in a partition. An encoded partition is a sequence of
// sections.
type partitionSection struct {
	source       partitionSource
	held         bool            // the counts are of held-out rows
	keepsSingles bool            // values that occur in a single training row get a column
	names        dictionary.Keys // adjacent in their text
	counts       []int64
	terms        []byte // a marshaled text.Counter; a section that has one has nothing else

	// The following are only set in a merged partition, which has a run in place of names and counts.
	run           dictionary.StoredRun
	runBytes      int64                 // its length. The run itself is not encoded with the section (see mergedPartition)
	kept, dropped coltype.CategoryStats // of the values in the run, and of the others
	full          bool                  // the column has more values than a dictionary may have

	sizes []byte // scratch for code
}

// partitionSource names what is counted: an inferred column, a feature that the job lists, or the ids of events. Both
// flags are set for a dictionary of a user's model.
type partitionSource struct {
	name        string
	listed, ids bool
}

func (s *partitionSection) add(name []byte, count int64) {
	s.names.Start = append(s.names.Start, uint32(len(s.names.Text)))
	s.names.Text = append(s.names.Text, name...)
	s.names.End = append(s.names.End, uint32(len(s.names.Text)))
	s.counts = append(s.counts, count)
}

func (s *partitionSection) reset(source partitionSource, held bool) {
	names := dictionary.Keys{Text: s.names.Text[:0], Start: s.names.Start[:0], End: s.names.End[:0]}
	*s = partitionSection{source: source, held: held, names: names, counts: s.counts[:0], sizes: s.sizes}
}

// code encodes or decodes the section. The names are one text, and their lengths and counts are pairs of uvarints.
func (s *partitionSection) code(c *stats.Codec) {
	s.source = partitionSource{c.Text(s.source.name), c.Flag(s.source.listed), c.Flag(s.source.ids)}
	s.held = c.Flag(s.held)
	s.full = c.Flag(s.full)
	s.terms = c.Bytes(s.terms)
	s.keepsSingles, s.runBytes = c.Flag(s.keepsSingles), c.Count(s.runBytes)
	for _, x := range []*coltype.CategoryStats{&s.kept, &s.dropped} {
		c.Counts(&x.Distinct, &x.Recurring, &x.Bytes, &x.Words)
	}
	n, text := c.Len(len(s.counts), 2), c.Bytes(s.names.Text)
	if c.Decoding() {
		s.names.Text = append(s.names.Text[:0], text...)
		c.Require(s.decodeSizes(c.Bytes(nil), n))
		return
	}
	sizes := s.sizes[:0]
	for id, count := range s.counts {
		sizes = binary.AppendUvarint(binary.AppendUvarint(sizes, uint64(s.names.End[id]-s.names.Start[id])), uint64(count))
	}
	s.sizes = c.Bytes(sizes)
}

// decodeSizes sets the bounds and the counts of n names, and reports whether they are valid.
func (s *partitionSection) decodeSizes(sizes []byte, n int) bool {
	starts, ends, counts := buffer.Resize(s.names.Start, n), buffer.Resize(s.names.End, n), buffer.Resize(s.counts, n)
	s.names.Start, s.names.End, s.counts = starts, ends, counts
	end := uint64(0)
	at := 0
	limit := min(uint64(len(s.names.Text)), math.MaxUint32)
	for i := range counts {
		var size, count uint64
		if at+1 < len(sizes) && sizes[at]|sizes[at+1] < 0x80 {
			size, count, at = uint64(sizes[at]), uint64(sizes[at+1]), at+2
		} else {
			var first, second int
			size, first = binary.Uvarint(sizes[at:])
			count, second = binary.Uvarint(sizes[at+max(0, first):])
			if at += first + second; first <= 0 || second <= 0 || size > limit || count >= 1<<62 {
				return false
			}
		}
		starts[i], ends[i], counts[i] = uint32(end), uint32(end+size), int64(count)
		end += size
	}
	return at == len(sizes) && end == limit
}

// each decodes the sections of a partition into s, one at a time, and calls visit with it.
func (s *partitionSection) each(partition []byte, visit func(*partitionSection) error) error {
	for c := stats.NewDecoder(partition); !c.Complete(); {
		s.reset(partitionSource{}, false)
		if s.code(c); c.Failed() {
			return errDamaged
		}
		if err := visit(s); err != nil {
			return err
		}
	}
	return nil
}

// HasPartitions reports whether there are categories whose counts a CategoryReducer may merge.
func (p *Plan) HasPartitions() bool { return len(p.partitioned()) > 0 || p.config.HasEvents() }

// partitioned returns the positions of the inferred columns and of the features whose counts go into partitions.
func (p *Plan) partitioned() map[partitionSource]int {
	all, r := map[partitionSource]int{}, &p.config
	if p.spec.Earlier != "" || p.spec.Stream {
		return nil
	}
	for i, tables := range p.tables {
		all[idSource(tables)] = i
	}
	for i := range r.Auto {
		all[partitionSource{name: r.Auto[i]}] = i
	}
	for i := range r.Features {
		// The combinations of a cross with bins or numbers are merged into fewer later, so even single ones count.
		f := &r.Features[i]
		final := f.IsPlain() || len(f.Parts) > 1 && f.Slope == "" && !slices.ContainsFunc(f.Parts, r.MayMultiply)
		if f.Kind == feature.CategoryKind && final && !r.WithBins(i) && r.HashBits == 0 {
			all[partitionSource{name: identityOf(f), listed: true}] = i
		}
	}
	return all
}

// minCountAt returns the min_count of a source, given its position.
func (p *Plan) minCountAt(source partitionSource, i int) int64 {
	if source.ids {
		return p.spec.MinCount
	}
	if source.listed {
		return p.config.Features[i].MinCount
	}
	return p.autoMinCount()
}

// countsAt returns the counts of a source, given its position.
func (f *Fit) countsAt(source partitionSource, i int) *categoryCounts {
	if source.ids {
		return &f.module.ids[i]
	}
	if source.listed {
		return &f.features.listed[i].dictionary
	}
	return &f.features.auto[i].values
}

// detachMemory is the memory of DetachCategories.
type detachMemory struct {
	sections [CategoryPartitions]partitionSection
	encoded  [CategoryPartitions][]byte
}

// DetachCategories removes the categories and the terms from f, as far as HasPartitions and TermsRecur allow, and
// returns them in CategoryPartitions encoded partitions. These are valid until another Fit reuses f.
func (f *Fit) DetachCategories() [][]byte {
	if f.detaching == nil {
		f.detaching = new(detachMemory)
	}
	m := f.detaching
	for p, terms := range f.detachTerms() {
		m.encoded[p] = append(m.encoded[p][:0], terms...)
	}
	positions := f.plan.partitioned()
	byName := func(a, b partitionSource) int { return cmp.Compare(a.name, b.name) }
	for _, source := range slices.SortedFunc(maps.Keys(positions), byName) {
		for side := f; side != nil; side = side.held {
			if d := side.countsAt(source, positions[source]); len(d.byID) > 0 {
				m.detach(d, source, side != f, f.plan.minCountAt(source, positions[source]) <= 1)
			}
		}
	}
	for side := f; side != nil && f.events != nil; side = side.held { // the ids of held-out rows belong to the model too
		for _, source := range []partitionSource{userSource, itemSource} {
			m.detachIDs(&side.events.of(source).others, source)
		}
	}
	return m.encoded[:]
}

// detach moves the counts of a source into the partitions.
func (m *detachMemory) detach(d *categoryCounts, source partitionSource, held, keepsSingles bool) {
	for p := range m.sections {
		m.sections[p].reset(source, held)
		m.sections[p].keepsSingles = keepsSingles
	}
	for id, count := range d.byID {
		name := d.names.Key(id)
		m.sections[partitionOf(name)].add(name, count)
	}
	for p := range m.sections {
		if len(m.sections[p].counts) > 0 {
			c := stats.NewEncoder(m.encoded[p])
			m.sections[p].code(c)
			m.encoded[p] = c.Encoded()
		}
	}
	d.room, d.byID = d.room+int64(d.names.Bytes()), d.byID[:0]
	d.names.Reset()
}

// detachIDs moves ids into the partitions, as categories that occur once.
func (m *detachMemory) detachIDs(ids *dictionary.Dictionary, source partitionSource) {
	d := categoryCounts{names: *ids, byID: slices.Repeat([]int64{1}, ids.Len())}
	m.detach(&d, source, false, true)
	*ids = d.names
}

// Reuse gives a new Fit the memory of another one of the same Plan, which must not be used afterwards. Growing the
// dictionaries anew for each unit would take as long as filling them.
func (f *Fit) Reuse(old *Fit) {
	f.in = old.in
	f.some = old.some
	f.detaching = old.detaching
	reuse := func(d, old *categoryCounts) {
		d.names, d.byID = old.names, old.byID[:0]
		if d.names.Len() > 0 {
			d.names.Reset()
		}
	}
	for i := range f.features.auto {
		reuse(&f.features.auto[i].values, &old.features.auto[i].values)
	}
	for i := range f.features.listed {
		reuse(&f.features.listed[i].dictionary, &old.features.listed[i].dictionary)
		f.binding.Prepared[i], f.binding.Dense[i] = old.binding.Prepared[i], old.binding.Dense[i]
	}
	for i := range f.module.ids {
		reuse(&f.module.ids[i], &old.module.ids[i])
	}
	if f.module.encoder != nil {
		f.module.encoder.Words = old.module.encoder.Words
		f.module.counter = old.module.counter
	}
	if f.held != nil {
		f.held.Reuse(old.held)
	}
}

// AttachCategories adds a merged partition to f, which must not have any other counts of that partition. It keeps no
// reference to the bytes.
func (f *Fit) AttachCategories(partition []byte) error {
	f.all, f.types = nil, nil
	positions := f.plan.partitioned()
	return eachMerged(partition, func(s *partitionSection) error {
		if len(s.terms) > 0 {
			return f.attachTerms(slices.Clone(s.terms))
		}
		if s.source.ids && f.events != nil {
			return f.events.of(s.source).extend(s.run)
		}
		side := f
		i, known := positions[s.source]
		if s.held {
			side = f.held
		}
		if side == nil || !known {
			return errDamaged
		}
		if s.source.listed {
			return side.countsAt(s.source, i).extend(s)
		}
		a := &side.features.auto[i]
		described := a.categoryStats()
		described.Merge(s.kept)
		described.Merge(s.dropped)
		a.described = &described
		err := a.values.extend(s)
		if err == nil && a.reading == cell.Undecided { // a partition does not describe its markers
			for name, rows := range s.run.All {
				if described.AddMarker(name, rows); described.Markers > coltype.MostMarkers {
					break
				}
			}
		}
		if a.values.full {
			a.described = nil
		}
		return err
	})
}

// extend adds the values of a merged section, none of which d has.
func (d *categoryCounts) extend(s *partitionSection) error {
	tally, ok := s.run.Measure()
	if !ok || len(s.counts) > 0 {
		return errDamaged
	}
	d.runs = append(d.runs, s.run)
	d.inRuns.Merge(tally)
	d.singles.Merge(s.dropped)
	if d.room -= tally.Bytes + s.dropped.Bytes; s.full || d.full || d.room < 0 || d.distinct() > d.limit {
		d.forget()
	}
	return nil
}
