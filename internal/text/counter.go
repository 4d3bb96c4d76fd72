package text

import (
	"encoding/binary"
	"math"

	"github.com/twmb/murmur3"

	"parley/internal/dictionary"
	"parley/internal/param"
)

// inputKind says whether documents, hashed terms or bags of words were counted.
type inputKind uint8

const (
	nothing   inputKind = iota // no document yet
	documents                  // terms, by dictionary
	hashed                     // columns that terms hash to
	bags                       // columns of bags of words
)

// Counter counts what a fit must know: of each term, or of each column where
// terms are hashed or the documents are bags of words, how many documents have it
// and how often it occurs. The zero value serves UnmarshalBinary alone.
//
// A term of its own documents takes about 70 bytes and the term itself. Merged and decoded counts are kept
// as sorted runs, where it takes 4 bytes and what it does not share with the term before. A term may be as
// long as a document, as in scikit-learn.
type Counter struct {
	options   Options
	documents uint64
	source    inputKind
	terms     *dictionary.Dictionary // a column is the term of its columnKey
	counts    []termCount            // by number of the term
	runs      []sortedRun            // further counts; each run is less than half as long as the one before
	scanner   *tokenizer
	queued    dictionary.List // terms of the current document that are not counted yet: see cachedTerms
}

type termCount struct {
	documents uint64
	total     uint64 // occurrences; in bags of words, times bagUnit
	last      uint64 // the last document that has it, from 1
}

// bagUnit is what a count of a bag of words is multiplied with: counts may be
// fractions, but only sums of integers do not depend on their order.
const bagUnit = 1 << 16

// mostTotal is where totals saturate.
const mostTotal = math.MaxUint64 / 2

func (c *termCount) note(document, n uint64) {
	c.documents += min(c.last^document, 1) // a branch would be mispredicted, after waiting for memory
	c.last = document
	c.total = min(c.total+n, mostTotal)
}

// NewCounter returns a Counter that has seen no document, or an Invalid error if
// the options make no sense.
func NewCounter(o Options) (*Counter, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Lexicon.pending() != "" {
		o.NGramMin, o.NGramMax, o.HashBits = 1, 1, 0
	}
	return &Counter{options: o, terms: new(dictionary.Dictionary)}, nil
}

// Add counts one document in UTF-8. Bytes that are no UTF-8 separate words. It
// panics after AddCounts.
func (c *Counter) Add(doc []byte) { c.AddFields([]Field{{Text: doc}}) }

// AddFields is Add for a document of several fields.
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

// AddCounts counts one document of a bag of words: the columns and how often
// they occur. Columns with 0 are not in the document. It panics after Add.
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

// columnKey returns the bytes that a column is in a dictionary. Their order is
// that of the columns.
func columnKey(column uint32) (key [4]byte) {
	binary.BigEndian.PutUint32(key[:], column)
	return key
}

func columnOf(key []byte) uint32 { return binary.BigEndian.Uint32(key) }

// hash returns the column of a term and its sign, as scikit-learn's
// FeatureHasher with alternate_sign.
func hash(term []byte, bits int) (column uint32, sign int32) {
	h := int32(murmur3.Sum32(term))
	if h < 0 {
		return -uint32(h) & (1<<bits - 1), -1 // of -2³¹ too
	}
	return uint32(h) & (1<<bits - 1), 1
}

// Merge adds what d counted, of other documents and by the same options. The
// order of merging has no effect on a fit. d may not be used any more. The
// error is Invalid.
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
