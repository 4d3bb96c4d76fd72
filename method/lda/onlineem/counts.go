package onlineem

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/method/lda"
	"parley/ps"
	"parley/trainer"
)

// sparseMethod is the part of the method that runs on a parameter server, for a range of terms with sparse counts. It
// implements ps.FullBatch.
type sparseMethod struct {
	ps.PackedMethod
	method Method
}

func (sparseMethod) Slots() int  { return 1 }
func (sparseMethod) Pulled() int { return 1 }

func (sparseMethod) Bytes(spec ps.Spec) int64 { return 6 * 4 * int64(spec.Columns()) }

func (m sparseMethod) Check(spec ps.Spec) error {
	if topics := m.method.Job.Model.Topics; spec.Width != topics || topics > topicmath.MaxTopics {
		return fmt.Errorf("columns of %d parameters cannot hold %d topics", spec.Width, topics)
	}
	return nil
}

var _ ps.PackedState = (*counts)(nil)

func (m sparseMethod) NewState(spec ps.Spec) ps.State {
	c := &counts{method: m.method, first: uint64(spec.Span.Lo) / uint64(spec.Width), topics: spec.Width, terms: spec.Columns(),
		sum: make([]float32, spec.Width)}
	for _, t := range []*table{&c.current, &c.previous, &c.earlier} {
		c.load(t, make([]float32, c.terms))
	}
	return c
}

// table has a sparse row for each term of a range.
type table struct {
	rows   topicmath.SparseRows
	starts []uint32 // where each row starts, followed by the end of the last
	// compact has the rows that have been pulled, since most are pulled by several workers. compactEnds says where that of
	// each term ends, and is 0 for the others.
	compact     []byte
	compactEnds []uint32
}

// compactRow returns a term's counts as workers pull them.
func (t *table) compactRow(term uint32, topics int) []byte {
	entries := t.entries(term)
	if t.compactEnds[term] == 0 {
		t.compact = topicmath.AppendCompact(t.compact, entries, topics)
		t.compactEnds[term] = uint32(len(t.compact))
	}
	end := int(t.compactEnds[term])
	return t.compact[end-topicmath.CompactSize(len(entries), topics) : end]
}

func (t *table) entries(term uint32) []float32 { return t.rows[t.starts[term]+1 : t.starts[term+1]] }

// counts is the moving average of the expected counts. It implements ps.PackedState.
type counts struct {
	method            Method
	first             uint64 // the index of the range's first term
	topics, terms     int
	current, previous table
	earlier           table     // in a warm start, the earlier model's counts, which never decay
	sum               []float32 // one term's dense counts while they are summed; otherwise all zeros
	buffers           trainer.BufferPool[float32]
}

// Small counts are rounded stochastically, to 0 or to a limit, which keeps the table sparse. The limit is the lower of
// leastCount tokens and the fraction leastShare of the term's tokens.
const leastCount, leastShare = 0.02, 0.005

// leastOf returns the rounding limit for a term whose counts are multiplied by scale. counts may be sparse entries,
// since the topic number in an entry's low bits hardly changes its value.
func leastOf(counts []float32, scale float32) (least float32) {
	for _, n := range counts {
		if least += float32(leastShare * scale * n); least >= leastCount {
			return leastCount
		}
	}
	return least
}

// rounding returns the stochastic rounding of a term in a round. Its seed uses the term's global index, so the result
// does not depend on how the terms are divided among ranges.
func (c *counts) rounding(term uint32, round param.Round, scale, least float32) topicmath.Rounding {
	return topicmath.Rounding{Scale: scale, Least: least, Seed: uint32(linalg.Mix(uint64(round)<<32 + c.first + uint64(term)))}
}

func (c *counts) version(previous bool) *table {
	if previous {
		return &c.previous
	}
	return &c.current
}

// Pack returns a topicmath.CompactRow for each term, padded with zeros to whole words.
func (c *counts) Pack(offsets []uint32, previous bool, allocate func(int) []float32) []float32 {
	t, size := c.version(previous), 0
	for _, term := range offsets {
		size += len(t.compactRow(term, c.topics))
	}
	packed := allocate((size + 3) / 4)
	rows := buffer.View[byte](packed)
	for _, term := range offsets {
		rows = rows[copy(rows, t.compactRow(term, c.topics)):]
	}
	clear(rows)
	return packed
}

func (c *counts) Accepts(p *ps.Push) bool {
	rest, ok := topicmath.SparseRows(p.Change).Skip(len(p.Offsets), c.topics)
	return ok && lda.Moves(rest).Valid(c.topics)
}

func (c *counts) Floats(p *ps.Push) []float32 { return p.Change }

// pushedRows reads the rows of a contribution.
type pushedRows struct {
	terms []uint32
	rows  topicmath.SparseRows
}

func (p *pushedRows) nextTerm() uint32 {
	if len(p.terms) == 0 {
		return math.MaxUint32
	}
	return p.terms[0]
}

// take returns the entries of a term, or nil if the contribution lacks it. Calls must be in ascending order of terms,
// and skip none that the contribution has.
func (p *pushedRows) take(term uint32) []float32 {
	if p.nextTerm() != term {
		return nil
	}
	p.terms = p.terms[1:]
	return p.rows.Next()
}

func (c *counts) Join(left, right *ps.Push) (offsets []uint32, change []float32, done func()) {
	a, b := pushedRows{left.Offsets, left.Change}, pushedRows{right.Offsets, right.Change}
	memory := c.buffers.Get(len(a.rows) + len(b.rows) + c.topics + topicmath.RowSlack)
	rows, offsets := topicmath.SparseRows(memory[:0]), make([]uint32, 0, min(c.terms, len(a.terms)+len(b.terms)))
	for len(a.terms)+len(b.terms) > 0 {
		term := min(a.nextTerm(), b.nextTerm())
		offsets = append(offsets, term)
		// A pushed row may have several entries for a topic, since Apply adds them all. So short rows need no merging.
		if x, y := a.take(term), b.take(term); len(x)+len(y) <= c.topics {
			rows = append(append(append(rows, float32(len(x)+len(y))), x...), y...)
		} else {
			topicmath.AddEntries(c.sum, x, 1)
			topicmath.AddEntries(c.sum, y, 1)
			rows.AppendDense(c.sum, c.rounding(term, left.Round, 1, 0))
		}
	}
	// The moves follow the left rows, since only worker 0 sends any.
	return offsets, append(rows, a.rows...), func() { c.buffers.Put(memory) }
}

func (c *counts) Apply(p *ps.Push) {
	defer p.Release()
	rate := c.method.rate(int64(p.Round))
	kept, gained := float32(1-rate), float32(rate*float64(c.method.PerEpoch))
	c.current, c.previous = c.previous, c.current
	c.current.rows, c.current.compact = c.current.rows[:0], c.current.compact[:0]
	clear(c.current.compactEnds)
	pushed := pushedRows{p.Offsets, p.Change}
	var moves lda.Moves
	if _, reorganizes := lda.Schedule(c.method.Job, c.method.PerEpoch, int64(p.Round)); reorganizes {
		moves, _ = pushed.rows.Skip(len(p.Offsets), c.topics)
	}
	for term := range uint32(c.terms) {
		old, added, earlier := c.previous.entries(term), pushed.take(term), c.earlier.entries(term)
		if len(added)+len(earlier)+len(moves) == 0 {
			c.current.rows.AppendRounded(old, c.rounding(term, p.Round, kept, leastOf(old, kept)))
		} else {
			by := c.rounding(term, p.Round, 1, c.blend(old, kept, added, gained))
			topicmath.AddEntries(c.sum, earlier, float32(rate))
			// Each term gives a random 25% to 75% of its count to the new topic. The halves must differ, or EM could
			// not separate them.
			moves.Apply(c.sum, float32(128+by.Seed%256)/512)
			c.current.rows.AppendDense(c.sum, by)
		}
		c.current.starts[term+1] = uint32(len(c.current.rows))
	}
}

// blend sets c.sum to kept·old + gained·added, and returns the larger of their rounding limits.
func (c *counts) blend(old []float32, kept float32, added []float32, gained float32) (least float32) {
	const fewEntries = 24 // from here on, it is faster to scale the whole row
	if len(old) < fewEntries {
		least = c.addFew(old, kept)
	} else {
		least = leastOf(old, kept)
		topicmath.Expand(c.sum, old)
		linalg.Scale(c.sum, kept)
	}
	if least < leastCount {
		return max(least, c.addFew(added, gained))
	}
	topicmath.AddEntries(c.sum, added, gained)
	return leastCount
}

// addFew does the work of topicmath.AddEntries and leastOf in one loop. Most terms have few entries, so the mispredicted
// branch at the end of each loop costs more than its arithmetic.
func (c *counts) addFew(entries []float32, scale float32) (least float32) {
	for _, entry := range entries {
		k, n := topicmath.SplitEntry(entry)
		c.sum[k] += float32(scale * n)
		least += float32(leastShare * scale * entry)
	}
	return min(least, leastCount)
}

func (c *counts) Read(dst []float32, offsets []uint32, previous bool) {
	clear(dst)
	for i, term := range offsets {
		topicmath.Expand(dst[i*c.topics:], c.version(previous).entries(term))
	}
}

func (c *counts) Weights(dst []float32) []float32 {
	at := len(dst)
	dst = append(dst, make([]float32, c.terms*c.topics)...)
	for term := range c.terms {
		topicmath.Expand(dst[at+term*c.topics:], c.current.entries(uint32(term)))
	}
	return dst
}

func (c *counts) SetWeights(w []float32) {
	var rows topicmath.SparseRows
	for term := range c.terms {
		copy(c.sum, w[term*c.topics:])
		rows.AppendDense(c.sum, c.rounding(uint32(term), math.MaxUint32, 1, leastOf(c.sum, 1)))
	}
	c.load(&c.current, rows)
	c.load(&c.earlier, rows)
}

// load copies a table from the start of some words. It returns the rest, and whether the table was well formed.
func (c *counts) load(t *table, words topicmath.SparseRows) (rest []float32, ok bool) {
	if rest, ok = words.Skip(c.terms, c.topics); !ok {
		return nil, false
	}
	t.rows, t.starts = slices.Clone(words[:len(words)-len(rest)]), make([]uint32, c.terms+1)
	t.compact, t.compactEnds = nil, make([]uint32, c.terms)
	for term := range c.terms {
		t.starts[term+1] = t.starts[term] + 1 + uint32(len(words.Next()))
	}
	return rest, true
}

func (c *counts) Save(s *ps.Snapshot) {
	s.Offsets, s.State, s.Memory = []uint32{}, []float32{}, slices.Concat(c.current.rows, c.earlier.rows)
}

func (c *counts) Load(s *ps.Snapshot) error {
	rest, _ := c.load(&c.current, s.Memory)
	if rest, ok := c.load(&c.earlier, rest); !ok || len(rest) > 0 {
		return errors.New("its sparse counts are malformed")
	}
	return nil
}

func (c *counts) Undo() []float32 { return slices.Clone(c.previous.rows) }

func (c *counts) LoadUndo(values []float32) bool {
	rest, ok := c.load(&c.previous, values)
	return ok && len(rest) == 0
}

func (c *counts) Bytes() int64 {
	return 4*int64(cap(c.current.rows)+cap(c.previous.rows)+cap(c.earlier.rows)) + int64(cap(c.current.compact)+cap(c.previous.compact))
}

func (*counts) Attachment(param.Worker, bool) [][]float32 { return nil }
