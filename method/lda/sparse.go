package lda

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/topicmath"
	"parley/internal/rows/batch"
)

// leastShare is the fraction of a token below which expected counts are rounded stochastically, to it or to 0.
const leastShare = 0.02

// sparseBatch lets the dense kernels work on sparse counts. A batch's frequent terms get a dense row in table for the
// whole batch. The other terms are expanded into the rows after those, one document at a time.
type sparseBatch struct {
	topics          int
	seed            uint64
	terms           []batchTerm
	malformed       bool                 // whether a pulled count has had a topic that the model lacks
	result          topicmath.SparseRows // the memory in which contribution works
	denseRows       uint32
	table, expected []float32 // the dense rows of counts and of expected counts; expected is zero between batches
	// A term without a dense row gets its expected counts as one sparse row in added for each occurrence. occurrences
	// links those of a term into a list.
	added       topicmath.SparseRows
	occurrences []occurrence

	// The current document, with the terms that have a dense row first.
	index, rows []uint32
	values      []float32
	denseTerms  int
	others      []topicmath.CompactRow // the pulled counts of its other terms
	givenRows   []uint32
}

type batchTerm struct {
	counts topicmath.CompactRow // as they were pulled
	row    uint32               // the term's dense row in table, or none
	last   uint32               // the index of the term's latest occurrence, or none
	tokens float32              // the term's tokens in the batch, weighted by their documents
}

type occurrence struct{ start, previous uint32 }

const none = math.MaxUint32

// locate adds the terms of a range, whose pulled counts stay where they are. It reports whether rows has
// exactly one row for each of them.
func (x *sparseBatch) locate(rows []byte, terms int) bool {
	for range terms {
		counts, rest, ok := topicmath.CutCompact(rows, x.topics)
		if !ok {
			return false
		}
		x.terms, rows = append(x.terms, batchTerm{counts: counts, row: none, last: none}), rest
	}
	return len(rows) < 4 // the padding to whole words
}

// begin fills the dense rows, once all terms have been located.
func (x *sparseBatch) begin(b *batch.Block) {
	terms := len(x.terms)
	x.terms = append(x.terms, batchTerm{}) // for the bias column
	documents, longest := make([]uint32, terms+1), uint32(0)
	for i := range b.Rows() {
		lo, hi, weight := b.Offsets[i], b.Offsets[i+1], float32(batch.Weight(b.Weights, i))
		longest = max(longest, hi-lo)
		for j, term := range b.Index[lo:hi] {
			documents[term]++
			x.terms[term].tokens += float32(weight * b.Values[int(lo)+j])
		}
	}
	x.terms, x.added, x.occurrences, x.others = x.terms[:terms], x.added[:0], x.occurrences[:0], x.others[:0]
	x.seed, x.denseRows, x.malformed = b.Seed, 0, false
	for i := range x.terms {
		// A term gets a dense row if expanding it for each further document would cost more than one. rowCost is the
		// fixed cost of an expansion, measured in sparse entries.
		const rowCost = 24
		if t := &x.terms[i]; int(documents[i]-1)*(t.counts.Entries()+rowCost) > x.topics {
			t.row = x.denseRows
			x.denseRows++
		}
	}
	size := int(x.denseRows+longest+1)*x.topics + 8
	clear(atLeast(&x.table, size)[int(x.denseRows)*x.topics : size])
	atLeast(&x.expected, size)
	for i := range x.terms {
		if t := &x.terms[i]; t.row != none {
			x.setRow(t.row, t.counts)
		}
	}
}

// setRow sets a row of the table to a term's pulled counts.
func (x *sparseBatch) setRow(row uint32, counts topicmath.CompactRow) {
	if !counts.Expand(x.rowOf(x.table, row)) {
		x.malformed = true
	}
}

func (x *sparseBatch) rowOf(table []float32, row uint32) []float32 {
	return table[int(row)*x.topics:][:x.topics]
}

// expand makes a document the current one, and expands the counts of its terms that have no dense row. It returns each
// term's row in the table, in the order of index.
func (x *sparseBatch) expand(index []uint32, values []float32) []uint32 {
	n := len(index)
	x.index, x.rows, x.values = slices.Grow(x.index[:0], n)[:n], slices.Grow(x.rows[:0], n)[:n], slices.Grow(x.values[:0], n)[:n]
	x.denseTerms, x.others, x.givenRows = 0, x.others[:0], x.givenRows[:0]
	for j, term := range index {
		at, row := x.denseTerms, x.terms[term].row
		if row == none {
			at, row = n-1-len(x.others), x.denseRows+uint32(len(x.others))
			x.others = append(x.others, x.terms[term].counts)
			x.terms[term].counts.Prefetch()
		} else {
			x.denseTerms++
		}
		x.index[at], x.rows[at], x.values[at] = term, row, values[j]
		x.givenRows = append(x.givenRows, row)
	}
	for i, counts := range x.others {
		x.setRow(x.denseRows+uint32(i), counts)
	}
	return x.givenRows
}

// rounding returns the stochastic rounding for a term's expected counts, with a fresh seed.
func (x *sparseBatch) rounding(t *batchTerm, scale float32) topicmath.Rounding {
	x.seed++
	return topicmath.Rounding{Scale: scale, Least: leastShare * min(1, t.tokens), Seed: uint32(linalg.Mix(x.seed))}
}

// add records an occurrence of a term, whose tokens are divided among the topics by shares.
func (x *sparseBatch) add(term uint32, tokens float32, topics []uint32, shares []float32) {
	t := &x.terms[term]
	x.occurrences = append(x.occurrences, occurrence{uint32(len(x.added)), t.last})
	t.last = uint32(len(x.occurrences) - 1)
	x.added.AppendCounts(shares, topics, x.rounding(t, tokens))
}

// addShares adds the expected counts of the current document's terms without a dense row.
func (x *sparseBatch) addShares(d *pruned, weight float32) {
	for j := x.denseTerms; j < len(x.index); j++ {
		x.add(x.index[j], weight*x.values[j], d.Topics, d.shares[j*topicmath.Padded(len(d.Topics)):])
	}
}

// appendExpected appends the expected counts of a term to result.
func (x *sparseBatch) appendExpected(t *batchTerm) {
	if t.row == none && t.last != none && x.occurrences[t.last].previous == none {
		x.result.Append(x.added.At(x.occurrences[t.last].start))
		return
	}
	sum := x.rowOf(x.expected, min(t.row, x.denseRows))
	for i := t.last; i != none; i = x.occurrences[i].previous {
		topicmath.AddEntries(sum, x.added.At(x.occurrences[i].start), 1)
	}
	x.result.AppendDense(sum, x.rounding(t, 1))
}

// contribution returns the part for each range: the expected counts of its terms, followed by the moves. The last part
// is the tail.
func (x *sparseBatch) contribution(offsets [][]uint32, moves Moves, tail []float32, allocate func(int) []float32) (parts [][]float32) {
	x.result = x.result[:0]
	terms, bounds := x.terms, []int{0}
	for _, own := range offsets {
		for i := range own {
			x.appendExpected(&terms[i])
		}
		x.result = append(x.result, moves...)
		terms, bounds = terms[len(own):], append(bounds, len(x.result))
	}
	x.result = append(x.result, tail...)
	memory := allocate(len(x.result))
	copy(memory, x.result)
	for i, end := range append(bounds[1:], len(memory)) {
		parts = append(parts, memory[bounds[i]:end:end])
	}
	return parts
}
