package text

import (
	"math"
	"slices"

	"parley/internal/dictionary"
	"parley/internal/linalg"
)

// Encoder turns documents into rows. It keeps its memory between documents, so
// that one allocates nothing once the largest has passed.
type Encoder struct {
	v       *Vectorizer
	numbers *dictionary.Dictionary // of v
	scanner *tokenizer
	counts  documentCounts
	queued  dictionary.List // terms that are not looked up yet
	logs    [64]float64     // ln of small counts
	row     []float64       // weights of the row
	factors []float64       // of the columns of the row
	entries []uint64        // of several fields: column<<32 | bits of the value
	// Terms counts the terms of documents that were looked up in a vocabulary, and Dropped those that it lacks.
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

// Append appends the columns of a document in UTF-8, strictly ascending, and
// their values. A document without known terms appends nothing. A hashed column
// whose terms cancel out is left out, or has 1 where weights are binary, as in
// scikit-learn. A Vectorizer of bags of words knows no terms.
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
	for i, touched := range sorted { // apart from the weights, so that cache misses overlap
		factors[i] = e.factor(uint32(touched >> 32))
	}
	e.factors = factors
	for i, touched := range sorted {
		columns = e.add(columns, uint32(touched>>32), float64(e.counts.count(touched)), factors[i])
	}
	return columns, e.finish(values)
}

// Weigh turns the counts of one row of a bag of words into weights, in place,
// and returns what is left of the row: columns keep their numbers, those that
// the fit removed and those with count 0 are dropped. It panics if the
// Vectorizer was fitted to documents.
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

// add adds a column with a count to the row, unless it weighs nothing.
func (e *Encoder) add(columns []uint32, column uint32, tf, factor float64) []uint32 {
	w := e.weight(tf, factor)
	if w == 0 {
		return columns
	}
	e.row = append(e.row, w)
	return append(columns, column)
}

// weight returns what a term that occurs tf times weighs before the row is
// normalised. Hashed counts may be negative: those keep their sign.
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

// finish appends the weights of the row, normalised if so asked. The squares are
// added in the order of the columns.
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

// factor returns what a column's count is multiplied with; 0 removes it.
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
