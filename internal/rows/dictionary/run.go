package dictionary

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"slices"
)

// Run has distinct keys in bytewise order, each with a count. It is read in sequence and in place, so it takes as little
// memory as it does in a message. An entry is three uvarints and a suffix: the length of the prefix that the key shares
// with the previous one, the length of its remaining bytes, its count, and those bytes.
type Run []byte

// Run returns the strings with the given ids, which must be distinct, and their counts, which are indexed by id. It
// overwrites the ids.
func (l *List) Run(ids []uint64, counts []int64) (r Run) {
	if len(ids) > 1 {
		newKeySorter(l).sort(ids, 0)
	}
	var previous []byte
	for _, entry := range ids {
		id, shared := int(uint32(entry)), 0
		key := l.Key(id)
		for shared < min(len(key), len(previous)) && key[shared] == previous[shared] {
			shared++
		}
		if len(r) > 0 && shared == len(key) { // readers would stop here
			panic("dictionary: a Run would have a key twice")
		}
		r = Grow(r, 3*binary.MaxVarintLen64+len(key))
		r = binary.AppendUvarint(r, uint64(shared))
		r = binary.AppendUvarint(r, uint64(len(key)-shared))
		r = binary.AppendUvarint(r, uint64(counts[id]))
		r, previous = append(r, key[shared:]...), key
	}
	return r
}

// Tally sums up keys with counts.
type Tally struct {
	Keys        int
	Bytes, Rows int64 // the sums of their lengths and of their counts
	Once        int64 // the keys whose count is 1
}

// Add counts a key.
func (t *Tally) Add(key []byte, count int64) {
	t.Keys, t.Bytes, t.Rows = t.Keys+1, t.Bytes+int64(len(key)), t.Rows+count
	if count == 1 {
		t.Once++
	}
}

// Merge adds the sums of other keys.
func (t *Tally) Merge(u Tally) {
	*t = Tally{t.Keys + u.Keys, t.Bytes + u.Bytes, t.Rows + u.Rows, t.Once + u.Once}
}

// Measure sums r up, and reports whether it is well formed and in order. A Run from another process must pass this check,
// since readers stop silently at a malformed entry.
func (r Run) Measure() (t Tally, ok bool) {
	c := cursor{run: r}
	for c.next() {
		t.Add(c.key, c.count)
	}
	return t, c.at == len(r)
}

// All yields the keys and their counts. A key is valid until the next one.
func (r Run) All(yield func(key []byte, count int64) bool) {
	c := cursor{run: r}
	for c.next() && yield(c.key, c.count) {
	}
}

// AtLeast is like All, but skips the keys whose count is below *least, which the caller may raise as it goes.
func (r Run) AtLeast(least *int64) iter.Seq2[[]byte, int64] {
	return func(yield func([]byte, int64) bool) {
		c := cursor{run: r}
		for c.next() && (c.count < *least || yield(c.key, c.count)) {
		}
	}
}

// cursor reads a Run.
type cursor struct {
	run   Run
	at    int // of the next entry
	key   []byte
	count int64
}

// next reads an entry, and reports whether there was a valid one.
func (c *cursor) next() bool {
	var head [3]uint64
	rest := c.run[c.at:]
	if len(rest) >= 3 && rest[0]|rest[1]|rest[2] < 0x80 {
		head[0], head[1], head[2], rest = uint64(rest[0]), uint64(rest[1]), uint64(rest[2]), rest[3:]
	} else {
		for i := range head {
			x, n := binary.Uvarint(rest)
			if n <= 0 || x >= 1<<62 {
				return false
			}
			head[i], rest = x, rest[n:]
		}
	}
	shared, size, before := head[0], head[1], uint64(len(c.key))
	if shared > before || size > uint64(len(rest)) {
		return false
	}
	if c.at > 0 && (size == 0 || shared < before && rest[0] <= c.key[shared]) { // the keys do not ascend
		return false
	}
	if end := shared + size; size <= 16 && len(rest) >= 16 && int(shared)+16 <= cap(c.key) { // a move of fixed size needs no call
		*(*[16]byte)(c.key[shared : shared+16]) = [16]byte(rest)
		c.key = c.key[:end]
	} else {
		c.key = append(slices.Grow(c.key[:shared], int(size)+16), rest[:size]...)
	}
	c.count, c.at = int64(head[2]), len(c.run)-len(rest)+int(size)
	return true
}

// Merger reads Runs that have no key in common as one sorted sequence. It is not safe for concurrent use.
type Merger struct {
	inputs []mergeInput
	// losers is a tournament tree with its root at 1, in which the leaf of input i is at len(inputs)+i. A node has the input
	// that has lost the match there, and element 0 has the winner: the input with the least key.
	losers []contender
	owners []StoredRun // they keep the memory of the inputs mapped
}

type mergeInput struct {
	cursor
	done bool
}

// contender is an input with the first bytes of its key, which decide most matches without reading the input.
type contender struct {
	prefix uint64
	input  int
}

// advance moves an input to its next key.
func (m *Merger) advance(input int) contender {
	in := &m.inputs[input]
	if in.done = !in.next(); in.done {
		return contender{math.MaxUint64, input}
	}
	unused := 8 * uint(8-min(8, len(in.key))) // cursor.next leaves room for eight bytes
	return contender{binary.BigEndian.Uint64(in.key[:8]) >> unused << unused, input}
}

// NewMerger returns a Merger that is at the least key of one or more runs.
func NewMerger(runs []Run) *Merger {
	n := len(runs)
	m, winners := &Merger{inputs: make([]mergeInput, n), losers: make([]contender, n)}, make([]contender, 2*n)
	for i, r := range runs {
		m.inputs[i].run = r
		winners[n+i] = m.advance(i)
	}
	for node := n - 1; node > 0; node-- {
		a, b := winners[2*node], winners[2*node+1]
		if b.prefix < a.prefix || b.prefix == a.prefix && m.winsTie(b.input, a.input) {
			a, b = b, a
		}
		winners[node], m.losers[node] = a, b
	}
	m.losers[0] = winners[1]
	return m
}

// winsTie reports whether the key of input i comes before that of input j, which has the same prefix.
func (m *Merger) winsTie(i, j int) bool {
	a, b := &m.inputs[i], &m.inputs[j]
	return b.done || !a.done && bytes.Compare(a.key, b.key) < 0
}

// Valid reports whether m is at a key, and not past the last one.
func (m *Merger) Valid() bool { return !m.inputs[m.losers[0].input].done }

// Key returns the current key, which is valid until Next.
func (m *Merger) Key() []byte { return m.inputs[m.losers[0].input].key }

// Count returns the count of the current key.
func (m *Merger) Count() int64 { return m.inputs[m.losers[0].input].count }

// Next moves to the next key.
func (m *Merger) Next() {
	losers := m.losers
	winner := m.advance(losers[0].input)
	for node := (len(losers) + winner.input) / 2; node > 0; node /= 2 {
		other := losers[node]
		// The result of a match cannot be predicted, so the contenders are swapped by a mask instead of a branch.
		_, loses := bits.Sub64(other.prefix, winner.prefix, 0)
		if other.prefix == winner.prefix && m.winsTie(other.input, winner.input) {
			loses = 1
		}
		prefixes, inputs := (other.prefix^winner.prefix)&-loses, (other.input^winner.input)&-int(loses)
		losers[node] = contender{other.prefix ^ prefixes, other.input ^ inputs}
		winner = contender{winner.prefix ^ prefixes, winner.input ^ inputs}
	}
	losers[0] = winner
}

// SkipTo moves forward to the first key that is not less than key, and reports whether they are equal.
func (m *Merger) SkipTo(key []byte) bool {
	for ; m.Valid(); m.Next() {
		if order := bytes.Compare(m.Key(), key); order >= 0 {
			return order == 0
		}
	}
	return false
}
