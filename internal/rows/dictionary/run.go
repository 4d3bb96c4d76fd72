package dictionary

import (
	"bytes"
	"encoding/binary"
	"math"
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
	c.key = c.key[:shared]
	c.key = append(c.key, rest[:size]...)
	c.count, c.at = int64(head[2]), len(c.run)-len(rest)+int(size)
	return true
}

// Merger reads Runs that have no key in common as one sorted sequence. It is not safe for concurrent use.
type Merger struct {
	inputs []mergeInput
	// winners is a tournament tree with its root at 1. A node has the input with the least key among its leaves, and
	// the leaf of input i is at len(inputs)+i.
	winners []int32
	owners  []StoredRun // they keep the memory of the inputs mapped
}

type mergeInput struct {
	cursor
	prefix uint64 // the first bytes of the key, which decide most comparisons
	done   bool
}

func (in *mergeInput) advance() {
	in.done, in.prefix = !in.next(), math.MaxUint64
	if !in.done {
		var first [8]byte
		copy(first[:], in.key)
		in.prefix = binary.BigEndian.Uint64(first[:])
	}
}

// NewMerger returns a Merger that is at the least key of one or more runs.
func NewMerger(runs []Run) *Merger {
	n := len(runs)
	m := &Merger{inputs: make([]mergeInput, n), winners: make([]int32, 2*n)}
	for i, r := range runs {
		m.inputs[i].run, m.winners[n+i] = r, int32(i)
		m.inputs[i].advance()
	}
	for node := n - 1; node > 0; node-- {
		m.winners[node] = m.lesser(m.winners[2*node], m.winners[2*node+1])
	}
	return m
}

// lesser returns the one of two inputs whose key comes first.
func (m *Merger) lesser(i, j int32) int32 {
	a, b := &m.inputs[i], &m.inputs[j]
	if a.prefix == b.prefix && (a.done || !b.done && bytes.Compare(b.key, a.key) < 0) {
		return j
	}
	if b.prefix < a.prefix {
		i = j
	}
	return i
}

// Valid reports whether m is at a key, and not past the last one.
func (m *Merger) Valid() bool { return !m.inputs[m.winners[1]].done }

// Key returns the current key, which is valid until Next.
func (m *Merger) Key() []byte { return m.inputs[m.winners[1]].key }

// Count returns the count of the current key.
func (m *Merger) Count() int64 { return m.inputs[m.winners[1]].count }

// Next moves to the next key.
func (m *Merger) Next() {
	winner := m.winners[1]
	m.inputs[winner].advance()
	for node := len(m.inputs) + int(winner); node > 1; node /= 2 {
		winner = m.lesser(winner, m.winners[node^1])
		m.winners[node/2] = winner
	}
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
