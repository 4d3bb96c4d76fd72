package text

import (
	"sync"

	"parley/internal/dictionary"
	"parley/internal/param"
)

// Vectorizer holds the vocabulary and its weights. It is immutable.
type Vectorizer struct {
	options   Options
	source    inputKind // nothing: without a fit
	documents uint64
	terms     dictionary.List // of documents: by column, sorted
	columns   []uint32        // else: the columns seen by the fit, ascending
	factors   []float64       // of terms or columns; 0 for columns that were removed
	unseen    float64         // factor of columns that the fit has not seen; 0 removes them

	// numbers gives the position in terms or columns. It is built on first use: the coordinator only
	// saves a Vectorizer.
	numbers func() *dictionary.Dictionary
}

// NewVectorizer returns a Vectorizer without a fit. The error is Invalid if the
// options are, or if they need a fit both for documents and for bags of words.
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

// Columns returns how many columns rows of documents have: the terms, or all
// hashes. For bags of words it is 1 more than the largest column that the fit
// has seen, and 0 without a fit.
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

// Terms returns the terms by column, sorted by their bytes; nil for hashed
// columns and bags of words.
func (v *Vectorizer) Terms() []string { return v.terms.Strings() }

// Vocabulary is Terms without a copy. The caller must not change it.
func (v *Vectorizer) Vocabulary() *dictionary.List { return &v.terms }

// Lexicon returns the lexicon of v, or nil.
func (v *Vectorizer) Lexicon() *Lexicon { return v.options.Lexicon }

// TakesDocuments reports whether encoders of v support Append. Check it for a Vectorizer of unknown origin.
func (v *Vectorizer) TakesDocuments() bool { return v.source != bags }

// TakesBags reports whether encoders of v may Weigh.
func (v *Vectorizer) TakesBags() bool { return v.source != documents && v.source != hashed }
