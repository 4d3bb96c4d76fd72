package text

import (
	"sync"

	"parley/internal/param"
	"parley/internal/rows/dictionary"
)

// Vectorizer holds the vocabulary and its weights. It is immutable.
type Vectorizer struct {
	options   Options
	source    inputKind // what it was fitted to; the constant nothing if it needed no fit
	documents uint64
	terms     dictionary.List // for text without hashing: the sorted vocabulary, indexed by column
	columns   []uint32        // for hashed text and bags of words: the columns that the fit saw, ascending
	factors   []float64       // the IDF of each element of terms or columns; 0 for removed columns
	unseen    float64         // the IDF of columns that the fit did not see; 0 removes them

	// numbers returns a dictionary from a term or a columnKey to its index in terms or columns. It is built on first
	// use, since the coordinator only saves a Vectorizer and never needs it.
	numbers func() *dictionary.Dictionary
}

// NewVectorizer returns a Vectorizer that has not been fitted. It returns a param.Invalid error if the options are
// invalid, or if even bags of words would need a fit under them (see Options.CountsNeedFit).
func NewVectorizer(o Options) (*Vectorizer, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.CountsNeedFit() {
		return nil, param.Errorf(param.Invalid, "weight %s, min_df %v, max_df %v, max_terms %d: documents must be counted first", o.Weight, o.MinDF, o.MaxDF, o.MaxTerms)
	}
	v := &Vectorizer{options: o, unseen: 1}
	v.prepare()
	return v, nil
}

func (v *Vectorizer) prepare() {
	terms, columns := v.terms, v.columns
	v.numbers = sync.OnceValue(func() *dictionary.Dictionary {
		d := terms.Index()
		for _, column := range columns {
			key := columnKey(column)
			d.Add(key[:])
		}
		return d
	})
}

// Columns returns the number of columns in the rows that v produces: the size of the vocabulary, or of the hash space.
// For bags of words it is 1 more than the largest column that the fit saw, or 0 without a fit.
func (v *Vectorizer) Columns() int64 {
	switch {
	case v.source == documents:
		return int64(v.terms.Len())
	case v.source != bags && v.options.HashBits > 0:
		return param.HashedColumns(v.options.HashBits)
	case len(v.columns) == 0:
		return 0
	}
	return int64(v.columns[len(v.columns)-1]) + 1
}

// Terms returns the term of each column, which is in bytewise order. It returns nil for hashed columns and for bags of
// words.
func (v *Vectorizer) Terms() []string { return v.terms.Strings() }

// Vocabulary is Terms without a copy. The caller must not change it.
func (v *Vectorizer) Vocabulary() *dictionary.List { return &v.terms }

// Lexicon returns the lexicon of v, or nil.
func (v *Vectorizer) Lexicon() *Lexicon { return v.options.Lexicon }

// TakesDocuments reports whether encoders of v support Append. Check it for a Vectorizer of unknown origin.
func (v *Vectorizer) TakesDocuments() bool { return v.source != bags }

// TakesBags reports whether encoders of v support Weigh.
func (v *Vectorizer) TakesBags() bool { return v.source != documents && v.source != hashed }
