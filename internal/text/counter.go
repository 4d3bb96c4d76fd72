package text

import (
	"encoding/binary"
	"math"

	"github.com/twmb/murmur3"

	"parley/internal/param"
	"parley/internal/rows/dictionary"
)

// inputKind says whether documents, hashed terms or bags of words were counted.
type inputKind uint8

const (
	nothing   inputKind = iota // no document has been counted yet
	documents                  // text documents, counted by term
	hashed                     // text documents, counted by the column to which a term hashes
	bags                       // ready-made bags of words, counted by column
)

// Counter collects the statistics that fitting a Vectorizer needs: each term's document frequency and total count. With
// hashing, or for bags of words, it counts columns instead of terms. The zero value is only good for UnmarshalBinary.
//
// A term that the Counter has seen in its own documents takes about 70 bytes plus its length. Merged and decoded counts
// are kept as sorted runs, where a term takes about 4 bytes plus the part that it does not share with the previous
// term. As in scikit-learn, a term may be as long as a document.
type Counter struct {
	options   Options
	documents uint64
	source    inputKind
	terms     *dictionary.Dictionary // hashed and bag-of-words columns are stored under columnKey(column)
	counts    []termCount            // indexed by the term's number in terms
	runs      []sortedRun            // merged and decoded counts; each run has under half the terms of the one before
	scanner   *tokenizer
	queued    dictionary.List // the current document's terms that await a batched lookup; see cachedTerms
}

type termCount struct {
	documents uint64
	total     uint64 // the number of occurrences; for bags of words, in units of 1/bagUnit
	last      uint64 // the number of the last document that had the term, counted from 1
}

// bagUnit converts the counts in a bag of words to fixed point. They may be fractions, and only integer sums are
// independent of the order of addition.
const bagUnit = 1 << 16

// mostTotal is the value at which totals saturate. It is low enough that adding two of them cannot overflow.
const mostTotal = math.MaxUint64 / 2

func (c *termCount) note(document, n uint64) {
	// Add 1 if this is a new document. A branch here would often be mispredicted, and only after a cache miss.
	c.documents += min(c.last^document, 1)
	c.last = document
	c.total = min(c.total+n, mostTotal)
}

// NewCounter returns an empty Counter, or a param.Invalid error if the options are invalid.
func NewCounter(o Options) (*Counter, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Lexicon.pending() != "" {
		o.NGramMin, o.NGramMax, o.HashBits = 1, 1, 0
	}
	return &Counter{options: o, terms: new(dictionary.Dictionary)}, nil
}

// Add counts one UTF-8 document. Invalid bytes act as word separators. It panics if AddCounts has been called.
func (c *Counter) Add(doc []byte) { c.AddFields([]Field{{Text: doc}}) }

// AddFields is like Add, but for a document with several fields.
func (c *Counter) AddFields(doc []Field) {
	if c.scanner == nil {
		emit := c.addTerm
		if c.options.HashBits > 0 {
			emit = c.addHash
		}
		c.scanner = newScanner(c.options, emit)
	}
	c.begin(c.options.source())
	for _, f := range doc {
		c.scanner.field(f)
	}
	c.addQueued()
}

func (o Options) source() inputKind {
	if o.HashBits > 0 {
		return hashed
	}
	return documents
}

// AddCounts counts one document that is given as a bag of words: its columns and their counts. A column with the count
// 0 is treated as absent. It panics if Add has been called.
func (c *Counter) AddCounts(columns []uint32, values []float32) {
	c.begin(bags)
	for i, column := range columns {
		if v := float64(values[i]); v != 0 {
			key := columnKey(column)
			id := c.id(key[:])
			c.counts[id].note(c.documents, uint64(min(max(v, 0)*bagUnit, mostTotal)))
		}
	}
}

func (c *Counter) begin(s inputKind) {
	if c.source == nothing {
		c.source = s
	}
	if c.source != s {
		panic("text: documents and bags of words in one Counter")
	}
	c.documents++
}

func (c *Counter) addTerm(term []byte) {
	if len(c.counts) <= cachedTerms {
		id := c.id(term)
		c.counts[id].note(c.documents, 1)
		return
	}
	c.queued.Append(term)
	if c.queued.Len() == queueLength {
		c.addQueued()
	}
}

func (c *Counter) addQueued() {
	ids := make([]int, c.queued.Len(), queueLength)
	c.terms.Prefetch(0, len(ids), c.queued.Key)
	for i := range ids {
		ids[i] = c.id(c.queued.Key(i))
	}
	for _, id := range ids {
		c.counts[id].note(c.documents, 1)
	}
	c.queued.Reset()
}

func (c *Counter) addHash(term []byte) {
	column, _ := hash(term, c.options.HashBits)
	key := columnKey(column)
	c.addTerm(key[:])
}

// id returns the position of a term in counts, which grows if the term is new.
func (c *Counter) id(term []byte) int {
	id := c.terms.Add(term)
	if id == len(c.counts) {
		c.counts = append(dictionary.Grow(c.counts, 1), termCount{})
	}
	return id
}

// columnKey encodes a column as a dictionary key. It is big-endian, so that keys sort in the order of the columns.
func columnKey(column uint32) (key [4]byte) {
	binary.BigEndian.PutUint32(key[:], column)
	return key
}

func columnOf(key []byte) uint32 { return binary.BigEndian.Uint32(key) }

// hash returns the column and the sign of a term, as scikit-learn's FeatureHasher does with alternate_sign=True.
func hash(term []byte, bits int) (column uint32, sign int32) {
	h := int32(murmur3.Sum32(term))
	if h < 0 {
		return -uint32(h) & (1<<bits - 1), -1 // negating as unsigned gives |h| even for -2³¹
	}
	return uint32(h) & (1<<bits - 1), 1
}

// Merge adds the counts of d, which must have counted other documents with the same options. The order of merging does
// not affect the result. d must not be used afterwards. Any error is a param.Invalid.
func (c *Counter) Merge(d *Counter) error {
	switch {
	case c.options.withoutLexicon() != d.options.withoutLexicon():
		return param.Errorf(param.Invalid, "term counts with different options: %+v, not %+v", d.options, c.options)
	case c.source == nothing:
		c.source = d.source
	case d.source != nothing && c.source != d.source:
		return param.Errorf(param.Invalid, "term counts of documents and of bags of words cannot be merged")
	}
	c.addRun(d.merged())
	c.documents += d.documents
	return nil
}

func (c *termCount) add(d *termCount) {
	c.documents += d.documents
	c.total = min(c.total+d.total, mostTotal)
}

// TermsRecur reports whether different parts of a corpus share most of the terms that are counted. Single words do, but
// most n-grams occur only once.
func (o Options) TermsRecur() bool { return o.NGramMax == 1 && o.Lexicon.pending() != PairSurvey }

// Detach moves the terms of c to n new Counters, by their hash, so that n nodes can each merge one partition of many
// Counters. Each has the number of all documents, which c keeps too.
func (c *Counter) Detach(n int) []*Counter {
	writers, partitions := make([]runWriter, n), make([]*Counter, n)
	for term, count := range c.merged().each {
		writers[murmur3.Sum32(term)%uint32(n)].add(term, count)
	}
	c.runs = nil
	for i := range partitions {
		partitions[i] = &Counter{options: c.options, documents: c.documents, source: c.source}
		partitions[i].addRun(writers[i].sortedRun)
	}
	return partitions
}

// Attach adds the terms of a merged partition to c, which has counted their documents already.
func (c *Counter) Attach(partition *Counter) { c.addRun(partition.merged()) }
