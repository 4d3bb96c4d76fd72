package text

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/rows/dictionary"
)

// Encoder turns documents into sparse rows. It reuses its buffers, so it allocates nothing for a document that is no
// larger than an earlier one.
type Encoder struct {
	v       *Vectorizer
	numbers *dictionary.Dictionary // the result of v.numbers, which maps a term to its index
	scanner *tokenizer
	counts  documentCounts
	queued  dictionary.List // terms that await a batched lookup; see cachedTerms
	logs    [64]float64     // logs[n] is ln n, precomputed for small counts
	row     []float64       // the weights of the current row, before normalization
	factors []float64       // the IDF factor of each column of the current row
	entries []uint64        // the entries of all fields of a document, as column<<32 | float32 bits
	// Terms counts the term occurrences that were looked up in the vocabulary, and Dropped those that were not found.
	Terms, Dropped int64
}

// NewEncoder returns an Encoder for one goroutine.
func (v *Vectorizer) NewEncoder() *Encoder {
	e := &Encoder{v: v, numbers: v.numbers()}
	emit := func([]byte) {}
	switch {
	case v.terms.Len() > cachedTerms:
		emit = e.queueTerm
	case v.source == documents:
		emit = e.addTerm
	case v.source != bags && v.options.HashBits > 0:
		emit = e.addHash
	}
	e.scanner = newScanner(v.options, emit)
	for i := range e.logs {
		e.logs[i] = linalg.Log(float64(i))
	}
	return e
}

func (e *Encoder) addTerm(term []byte) {
	e.Terms++
	if id := e.numbers.Find(term); id >= 0 {
		e.counts.add(uint32(id), 1)
	} else {
		e.Dropped++
	}
}

// A vocabulary of more than cachedTerms does not fit the processor's cache, so up to queueLength terms are
// looked up together, and their cache misses overlap.
const cachedTerms, queueLength = 1 << 15, 64

func (e *Encoder) queueTerm(term []byte) {
	e.queued.Append(term)
	if e.queued.Len() == queueLength {
		e.addQueued()
	}
}

func (e *Encoder) addQueued() {
	e.numbers.Prefetch(0, e.queued.Len(), e.queued.Key)
	for i := range e.queued.Len() {
		e.addTerm(e.queued.Key(i))
	}
	e.queued.Reset()
}

func (e *Encoder) addHash(term []byte) { e.counts.add(hash(term, e.v.options.HashBits)) }

// Append vectorizes a UTF-8 document, and appends its columns, in strictly ascending order, and their values. A
// document without known terms appends nothing, as does any document if the Vectorizer was fitted to bags of words. A
// hashed column whose signed counts cancel out is omitted, except with binary weights, where it is 1 as in
// scikit-learn.
func (e *Encoder) Append(columns []uint32, values []float32, doc []byte) ([]uint32, []float32) {
	return e.appendField(columns, values, Field{Text: doc})
}

// AppendFields is Append for a document of several fields. Each field is weighted and
// normalized by itself, so that a long one does not drown a short one.
func (e *Encoder) AppendFields(columns []uint32, values []float32, doc []Field) ([]uint32, []float32) {
	if len(doc) == 1 {
		return e.appendField(columns, values, doc[0])
	}
	first, firstValue := len(columns), len(values)
	for _, f := range doc {
		columns, values = e.appendField(columns, values, f)
	}
	e.entries = e.entries[:0]
	for i, column := range columns[first:] {
		e.entries = append(e.entries, uint64(column)<<32|uint64(math.Float32bits(values[firstValue+i])))
	}
	return e.merge(columns[:first], values[:firstValue])
}

// merge appends e.entries in the order of their columns. The values of fields that hash to
// the same column are added up.
func (e *Encoder) merge(columns []uint32, values []float32) ([]uint32, []float32) {
	slices.Sort(e.entries)
	for i := 0; i < len(e.entries); {
		column, sum := uint32(e.entries[i]>>32), float32(0)
		for ; i < len(e.entries) && uint32(e.entries[i]>>32) == column; i++ {
			sum += math.Float32frombits(uint32(e.entries[i]))
		}
		if sum != 0 {
			columns, values = append(columns, column), append(values, sum)
		}
	}
	return columns, values
}

func (e *Encoder) appendField(columns []uint32, values []float32, f Field) ([]uint32, []float32) {
	e.counts.reset()
	e.scanner.field(f)
	if e.queued.Len() > 0 {
		e.addQueued()
	}
	e.row = e.row[:0]
	sorted := e.counts.sorted()
	factors := slices.Grow(e.factors[:0], len(sorted))[:len(sorted)]
	for i, touched := range sorted { // a separate loop, so that the cache misses of the lookups overlap
		factors[i] = e.factor(uint32(touched >> 32))
	}
	e.factors = factors
	for i, touched := range sorted {
		columns = e.add(columns, uint32(touched>>32), float64(e.counts.count(touched)), factors[i])
	}
	return columns, e.finish(values)
}

// Weigh converts the counts of one bag-of-words row to weights, in place, and returns the shortened row. Columns keep
// their numbers, but those that the fit removed and those with the count 0 are dropped. It panics if the Vectorizer was
// fitted to text documents.
func (e *Encoder) Weigh(columns []uint32, values []float32) ([]uint32, []float32) {
	if e.v.source == documents || e.v.source == hashed {
		panic("text: a bag of words for a Vectorizer of documents")
	}
	e.row = e.row[:0]
	kept := columns[:0]
	for i, column := range columns {
		if values[i] != 0 {
			kept = e.add(kept, column, float64(values[i]), e.factor(column))
		}
	}
	return kept, e.finish(values[:0])
}

// add appends a column to columns and its weight to e.row, unless the weight is 0.
func (e *Encoder) add(columns []uint32, column uint32, tf, factor float64) []uint32 {
	w := e.weight(tf, factor)
	if w == 0 {
		return columns
	}
	e.row = append(e.row, w)
	return append(columns, column)
}

// weight returns the weight of a term that occurs tf times, before the row is normalized. With hashing, tf may be
// negative, and sublinear scaling keeps its sign.
func (e *Encoder) weight(tf, factor float64) float64 {
	switch {
	case e.v.options.Weight == "binary":
		return factor
	case e.v.options.Sublinear && tf > 0:
		tf = 1 + e.log(tf)
	case e.v.options.Sublinear && tf < 0:
		tf = -(1 + e.log(-tf))
	}
	return float64(tf * factor)
}

func (e *Encoder) log(tf float64) float64 {
	if n := int(min(tf, 1<<30)); n < len(e.logs) && float64(n) == tf {
		return e.logs[n]
	}
	return linalg.Log(tf)
}

// finish appends the row's weights to values, scaled to unit L2 norm if Options.Normalize is set. It sums the squares
// in column order, so that the rounding is reproducible.
func (e *Encoder) finish(values []float32) []float32 {
	norm := 1.0
	if e.v.options.Normalize {
		sum := 0.0
		for _, w := range e.row {
			sum += float64(w * w)
		}
		if sum > 0 {
			norm = math.Sqrt(sum)
		}
	}
	for _, w := range e.row {
		values = append(values, float32(w/norm))
	}
	return values
}

// factor returns the multiplier of a column's count: its IDF, 1 without tf-idf, or 0 if the column is removed.
func (e *Encoder) factor(column uint32) float64 {
	v := e.v
	if v.source == documents {
		return v.factors[column]
	}
	key := columnKey(column)
	if at := e.numbers.Find(key[:]); at >= 0 {
		return v.factors[at]
	}
	return v.unseen
}
