// Package text vectorizes text: it tokenizes documents, and counts and weights their terms, like
// scikit-learn's CountVectorizer, TfidfVectorizer and HashingVectorizer.
//
// A Counter counts the terms of some training documents. Counters are serialized, merged in any order,
// and finished into one Vectorizer, which is part of the model. An Encoder of the Vectorizer then
// turns a document into columns and values. Bags of words, whose columns are terms already, take the
// same steps (AddCounts, Weigh).
//
// internal/feature calls this package. It starts no goroutines. A Vectorizer is safe for concurrent
// use; a Counter and an Encoder are not.
package text

import (
	"math"

	"parley/internal/param"
)

// Options say how documents become rows. The fields are those of job.Text.
type Options struct {
	Lowercase bool    // fold letters before words are cut
	Stop      string  // words that are left out: "none" or "english"; no effect with a Lexicon
	NGramMin  int     // least number of words or characters in a term, from 1
	NGramMax  int     // largest number, up to 8
	MinDF     float64 // documents a term must be in: a fraction below 1, else a count
	MaxDF     float64 // documents a term may be in: a fraction up to 1, else a count
	MaxTerms  int     // keep those that occur most; 0 for all
	Weight    string  // "count", "binary" or "tfidf"
	IDF       string  // "smooth": ln((1+N)/(1+df))+1, or "plain": ln(N/df)
	Sublinear bool    // 1+ln(tf) in place of tf
	Normalize bool    // rows of L2 norm 1
	HashBits  int     // columns are 2^HashBits hashes; 0: a dictionary
	// Analyzer is "word", "char", or "" for scikit-learn's word pattern in all scripts and
	// without Unicode normalization.
	Analyzer string `json:",omitempty"`
	// WordsOnly keeps single characters, and terms with punctuation or symbols, out of a dictionary.
	WordsOnly bool `json:",omitempty"`
	// LimitsFrom is the number of documents below which MinDF and MaxDF are ignored.
	LimitsFrom int `json:",omitempty"`
	// AutoLimits exempts the subjects of documents from MaxDF, and ignores limits that leave too few terms.
	AutoLimits bool `json:",omitempty"`
	MinTerms   int  `json:",omitempty"` // fewer are too few for AutoLimits
	// JoinHyphens joins the parts of a word that a soft hyphen breaks at the end of a line.
	JoinHyphens bool `json:",omitempty"`
	// Lexicon is nil if Stop is all that happens to words.
	Lexicon *Lexicon `json:",omitempty"`
}

// Field is one text of a document that has several, such as its title. Its terms begin with
// the prefix, which keeps them apart from those of other fields.
type Field struct {
	Prefix string
	Text   []byte
}

const (
	maxWords    = 8
	maxHashBits = param.MaxHashBits
)

// check returns what is wrong with the options. Sublinear has no effect on
// binary weights, nor IDF on others than tfidf; both may be set.
func (o Options) check() error {
	switch l := o.Lexicon; {
	case l != nil && (len(l.Stems) != len(l.Forms) || l.Stemmer != "" && !HasStemmer(l.Stemmer)):
		return param.Errorf(param.Invalid, "the stemmer %q is unknown, or its forms are incomplete", l.Stemmer)
	case o.Analyzer != "" && o.Analyzer != "word" && o.Analyzer != "char":
		return param.Errorf(param.Invalid, "unknown analyzer %q: use word or char", o.Analyzer)
	case o.Stop != "none" && o.Stop != "english":
		return param.Errorf(param.Invalid, "unknown stop word list %q: use none or english", o.Stop)
	case o.NGramMin < 1 || o.NGramMax < o.NGramMin || o.NGramMax > maxWords:
		return param.Errorf(param.Invalid, "n-grams of %d to %d words: the minimum must be at least 1, and the maximum between the minimum and %d", o.NGramMin, o.NGramMax, maxWords)
	case !(o.MinDF >= 0) || math.IsInf(o.MinDF, 0):
		return param.Errorf(param.Invalid, "min_df %v: write a count of documents, or a fraction below 1", o.MinDF)
	case !(o.MaxDF > 0) || math.IsInf(o.MaxDF, 0):
		return param.Errorf(param.Invalid, "max_df %v: write a fraction up to 1, or a count of documents above 1", o.MaxDF)
	case o.MaxTerms < 0:
		return param.Errorf(param.Invalid, "max_terms %d: write a count, or 0 for all terms", o.MaxTerms)
	case o.Weight != "count" && o.Weight != "binary" && o.Weight != "tfidf":
		return param.Errorf(param.Invalid, "unknown weight %q: use count, binary or tfidf", o.Weight)
	case o.IDF != "smooth" && o.IDF != "plain":
		return param.Errorf(param.Invalid, "unknown idf %q: use smooth or plain", o.IDF)
	case o.HashBits < 0 || o.HashBits > maxHashBits:
		return param.Errorf(param.Invalid, "2^%d hashed columns: write 1 to %d bits, or 0 for a dictionary", o.HashBits, maxHashBits)
	}
	return nil
}

// NeedsFit reports whether documents must be counted before they can be
// encoded. Hashed counts and hashed binary weights need none, unless terms are
// left out by how often they occur.
func (o Options) NeedsFit() bool {
	return o.HashBits == 0 || o.CountsNeedFit() || o.Lexicon.pending() != ""
}

// CountsNeedFit is NeedsFit for bags of words, which need no dictionary.
func (o Options) CountsNeedFit() bool {
	return o.Weight == "tfidf" || !o.keepsRare() || o.MaxDF != 1
}

// keepsRare reports that a term is kept however rare it is.
func (o Options) keepsRare() bool { return (o.MinDF == 0 || o.MinDF == 1) && o.MaxTerms == 0 }

// withoutLexicon returns the options that are sent and compared with counts. A lexicon is too large for that.
func (o Options) withoutLexicon() Options {
	o.Lexicon = nil
	return o
}
