package text

import (
	"encoding/binary"
	"slices"

	"parley/internal/rows/dictionary"
)

// mostShared bounds the prefix shared with the previous term, so that a few corrupt bytes cannot claim much memory.
const mostShared = 255

// sortedRun holds the counts of distinct terms in bytewise order, front-coded: each term is stored as the length of the
// prefix that it shares with the previous term, and the remaining suffix. A marshaled Counter uses the same encoding.
// Merging runs reads memory sequentially. A hash table of millions of terms would miss the cache for each, take ten
// times the memory, and still have to be sorted in the end.
type sortedRun struct {
	terms int
	data  []byte
}

// each iterates over the terms and their counts. A term's bytes are valid only until the next iteration.
func (r sortedRun) each(yield func([]byte, termCount) bool) {
	var term []byte
	for c := (runCursor{rest: r.data}); c.next(); {
		if term = append(term[:c.shared], c.suffix...); !yield(term, c.count) {
			return
		}
	}
}

// runCursor reads a sortedRun. The current term is the first shared bytes of the previous term, followed by suffix.
type runCursor struct {
	rest   []byte
	shared int
	suffix []byte
	count  termCount
}

// next moves to the next term, and reports whether there is one.
func (c *runCursor) next() bool {
	b := c.rest
	if len(b) == 0 {
		return false
	}
	shared, at := uvarintAt(b, 0)
	size, at := uvarintAt(b, at)
	c.shared, c.suffix = int(shared), b[at:at+int(size)]
	c.count.documents, at = uvarintAt(b, at+int(size))
	c.count.total, at = uvarintAt(b, at)
	c.rest = b[at:]
	return true
}

// share moves up to n bytes of the suffix to the shared prefix.
func (c *runCursor) share(n int) {
	n = min(n, mostShared-c.shared)
	c.shared, c.suffix = c.shared+n, c.suffix[n:]
}

// uvarintAt returns the number at b[at:], which is known to be valid, and where it ends.
func uvarintAt(b []byte, at int) (n uint64, end int) {
	for shift := 0; ; shift += 7 {
		n |= uint64(b[at]&0x7f) << (shift & 63)
		at++
		if b[at-1] < 0x80 {
			return n, at
		}
	}
}

// runWriter makes a run of terms that are added in ascending order.
type runWriter struct {
	sortedRun
	last []byte
}

// mostNumbers is the most bytes that a term's four varints take in a run: two lengths and two counts.
const mostNumbers = 4 * binary.MaxVarintLen64

// newRunWriter returns a writer whose initial capacity is about size bytes.
func newRunWriter(size int) *runWriter {
	return &runWriter{sortedRun: sortedRun{data: make([]byte, 0, size+2*mostNumbers)}}
}

func (w *runWriter) add(term []byte, count termCount) {
	shared := min(commonPrefix(w.last, term), mostShared)
	w.put(&runCursor{shared: shared, suffix: term[shared:], count: count})
	w.last = append(w.last[:shared], term[shared:]...)
}

// put appends a cursor's current term to the run. c.shared must be relative to the run's last term.
func (r *sortedRun) put(c *runCursor) {
	b := binary.AppendUvarint(dictionary.Grow(r.data, len(c.suffix)+mostNumbers), uint64(c.shared))
	r.data = c.count.append(append(binary.AppendUvarint(b, uint64(len(c.suffix))), c.suffix...))
	r.terms++
}

func commonPrefix(a, b []byte) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

func (c termCount) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, c.documents), c.total)
}

// mergeRuns merges two runs, adding the counts of equal terms. It keeps both cursors' shared prefixes relative to the
// term written last. The cursor that shares more then has the smaller term, so most comparisons read no bytes, and no
// term is ever reassembled (Ng and Kakehi, 2008).
func mergeRuns(x, y sortedRun) sortedRun {
	sum := newRunWriter(len(x.data) + len(y.data)).sortedRun
	a, b := &runCursor{rest: x.data}, &runCursor{rest: y.data}
	inA, inB := a.next(), b.next()
	for inA && inB {
		if a.shared < b.shared {
			a, b = b, a
		} else if a.shared == b.shared {
			n := commonPrefix(a.suffix, b.suffix)
			if n < len(a.suffix) && (n == len(b.suffix) || a.suffix[n] > b.suffix[n]) {
				a, b = b, a
			}
			if n == len(b.suffix) { // both runs have this term
				a.count.add(&b.count)
				inB = b.next()
			} else {
				b.share(n)
			}
		}
		sum.put(a)
		inA = a.next()
	}
	if inB {
		a = b
	}
	for more := inA || inB; more; more = a.next() {
		sum.put(a)
	}
	return sum
}

// addRun adds a run to c's counts. It merges runs of similar length, as a log-structured merge tree does, so that each
// term is copied only a logarithmic number of times.
func (c *Counter) addRun(r sortedRun) {
	if r.terms == 0 {
		return
	}
	for n := len(c.runs); n > 0 && c.runs[n-1].terms <= 2*r.terms; n-- {
		r, c.runs = mergeRuns(c.runs[n-1], r), slices.Delete(c.runs, n-1, n)
	}
	c.runs = append(c.runs, r)
}

// merged moves all counts of c into one run, and returns it.
func (c *Counter) merged() sortedRun {
	if len(c.counts) > 0 {
		w := newRunWriter(c.terms.Bytes()/2 + 4*len(c.counts))
		for _, id := range c.terms.Sorted() {
			w.add(c.terms.Key(int(id)), c.counts[id])
		}
		c.terms, c.counts = new(dictionary.Dictionary), nil
		c.addRun(w.sortedRun)
	}
	if len(c.runs) == 0 {
		return sortedRun{}
	}
	for n := len(c.runs); n > 1; n-- {
		c.runs[n-2] = mergeRuns(c.runs[n-2], c.runs[n-1])
		c.runs = slices.Delete(c.runs, n-1, n)
	}
	return c.runs[0]
}
