package stats

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/dictionary"
)

// ValueCount is a value and the number of rows that have it.
type ValueCount struct {
	Value float64
	Rows  int64
}

func codeValueCounts(c *Codec, values []ValueCount) []ValueCount {
	n := c.Len(len(values), 9)
	values = slices.Grow(values[:0], n)[:n]
	for i, v := range values {
		values[i] = ValueCount{c.Bounded(v.Value, math.MaxFloat32), c.Count(v.Rows)}
	}
	return values
}

// TextCounter counts the occurrences of distinct texts. The zero value is empty.
type TextCounter struct {
	Keys   dictionary.Dictionary
	Counts []int64 // by id in Keys
}

// Reset removes all texts, and keeps their memory.
func (t *TextCounter) Reset() {
	if len(t.Counts) > 0 {
		t.Keys.Reset()
		t.Counts = t.Counts[:0]
	}
}

// Add counts n occurrences of a text.
func (t *TextCounter) Add(text []byte, n int64) {
	id := t.Keys.Add(text)
	if id == len(t.Counts) {
		t.Counts = append(t.Counts, 0)
	}
	t.Counts[id] += n
}

// MostFrequent returns the ids of the top most frequent of n texts, by descending count and then by text. It leaves out
// those whose count is 0. Its memory does not grow with the number of texts.
func MostFrequent(n, top int, count func(id int) int64, text func(id int) []byte) []int {
	type entry struct {
		id     int
		count  int64
		prefix uint64 // the first bytes of the text, which decide most ties without reading it again
	}
	order := func(a, b entry) int {
		if a.count != b.count {
			return cmp.Compare(b.count, a.count)
		}
		if a.prefix != b.prefix {
			return cmp.Compare(a.prefix, b.prefix)
		}
		return bytes.Compare(text(a.id), text(b.id))
	}
	var best []entry
	var cutoff entry // the last one that the latest truncation has kept
	for id := range n {
		e := entry{id: id, count: count(id)}
		if e.count < max(1, cutoff.count) {
			continue
		}
		var first [8]byte
		copy(first[:], text(id))
		e.prefix = binary.BigEndian.Uint64(first[:])
		if order(e, cutoff) < 0 {
			best = append(best, e)
		}
		if len(best) == 2*top {
			slices.SortFunc(best, order)
			best, cutoff = best[:top], best[top-1]
		}
	}
	slices.SortFunc(best, order)
	return buffer.Map(best[:min(top, len(best))], func(e entry) int { return e.id })
}

// TailSize is the number of distinct values that are counted at each end of a column.
const TailSize = 8

// smallestValues are the smallest distinct values, ascending.
type smallestValues []ValueCount

func (l *smallestValues) add(x float64, rows int64) {
	if n := len(*l); n == TailSize && x > (*l)[n-1].Value {
		return
	}
	i := 0
	for i < len(*l) && (*l)[i].Value < x {
		i++
	}
	if i < len(*l) && (*l)[i].Value == x {
		(*l)[i].Rows += rows
		return
	}
	*l = slices.Insert(*l, i, ValueCount{x + 0, rows}) // -0 is 0
	*l = (*l)[:min(len(*l), TailSize)]
}

// Tails counts the distinct values at both ends of a column, to detect missing value codes such as -999. Element 0 has
// the smallest values, and element 1 the largest ones, negated.
type Tails [2]smallestValues

// Add counts a value that occurs in a number of rows.
func (e *Tails) Add(x float64, rows int64) {
	e[0].add(x, rows)
	e[1].add(-x, rows)
}

// Between reports whether x lies between the tails, so that Add would ignore it.
func (e *Tails) Between(x float64) bool {
	low, high := e.inner()
	return low < x && x < high
}

// inner returns the range between the tails, which is empty until they are full.
func (e *Tails) inner() (low, high float64) {
	if len(e[0]) < TailSize {
		return 0, 0
	}
	return e[0][TailSize-1].Value, -e[1][TailSize-1].Value
}

// Merge adds the counts of f.
func (e *Tails) Merge(f *Tails) {
	for end := range f {
		for _, t := range f[end] {
			e[end].add(t.Value, t.Rows)
		}
	}
}

// Code encodes or decodes e.
func (e *Tails) Code(c *Codec) {
	stored := Tails{codeValueCounts(c, e[0]), codeValueCounts(c, e[1])}
	if c.Decoding() {
		e.Merge(&stored)
	}
	c.Require(len(e[0]) == len(e[1]))
}
