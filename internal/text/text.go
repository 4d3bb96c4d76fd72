// Package text vectorizes text: it tokenizes documents, and counts and weights their terms, like scikit-learn's
// CountVectorizer, TfidfVectorizer and HashingVectorizer.
//
// A Counter counts the terms of some training documents. Counters can be serialized and merged in any order, and Finish
// fits a Vectorizer to the result, which becomes part of the model. An Encoder of that Vectorizer then turns a document
// into a sparse row. Bags of words, which are rows of ready-made term counts, take the same steps through AddCounts and
// Weigh.
//
// internal/feature calls this package. It starts no goroutines. A Vectorizer is safe for concurrent use; a Counter and
// an Encoder are not.
package text

import (
	"math"

	"parley/internal/param"
)

// Options say how documents become rows. The fields are those of job.Text.
type Options struct {
	Lowercase bool    // convert to lower case before tokenizing
	Stop      string  // the stop word list: "none" or "english"; ignored with a Lexicon
	NGramMin  int     // the fewest words or characters in a term, at least 1
	NGramMax  int     // the most words or characters in a term, at most 8
	MinDF     float64 // the minimum document frequency: a fraction if below 1, else a count
	MaxDF     float64 // the maximum document frequency: a fraction if at most 1, else a count
	MaxTerms  int     // keep only this many of the most frequent terms; 0 keeps all
	Weight    string  // "count", "binary" or "tfidf"
	IDF       string  // "smooth": ln((1+N)/(1+df))+1, or "plain": ln(N/df)
	Sublinear bool    // 1+ln(tf) in place of tf
	Normalize bool    // scale each row to an L2 norm of 1
	HashBits  int     // hash terms to 2^HashBits columns; 0 builds a vocabulary instead
	// Analyzer is "word", "char", "tags" or "". The empty string applies scikit-learn's token pattern to all scripts,
	// without Unicode normalization.
	Analyzer string `json:",omitempty"`
	// WordsOnly keeps single characters, and terms with punctuation or symbols, out of a dictionary.
	WordsOnly bool `json:",omitempty"`
	// LimitsFrom is the number of documents below which MinDF and MaxDF are ignored.
	LimitsFrom int `json:",omitempty"`
	// AutoLimits exempts topic words (see termSelection.isSubject) from MaxDF, and ignores MinDF and MaxDF if they
	// would leave too few terms.
	AutoLimits bool `json:",omitempty"`
	MinTerms   int  `json:",omitempty"` // with AutoLimits, the fewest terms that the limits may leave
	// JoinHyphens joins the parts of a word that a soft hyphen breaks at the end of a line.
	JoinHyphens bool `json:",omitempty"`
	// Lexicon has the stop words, stems and phrases. If it is nil, only Stop applies.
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

// check returns an error if the options are invalid. It accepts options that have no effect, such as Sublinear with
// binary weights, or IDF without tf-idf.
func (o Options) check() error {
	switch l := o.Lexicon; {
	case l != nil && (len(l.Stems) != len(l.Forms) || l.Stemmer != "" && !HasStemmer(l.Stemmer)):
		return param.Errorf(param.Invalid, "the stemmer %q is unknown, or its forms are incomplete", l.Stemmer)
	case o.Analyzer != "" && o.Analyzer != "word" && o.Analyzer != "char" && o.Analyzer != "tags":
		return param.Errorf(param.Invalid, "unknown analyzer %q: use word, char or tags", o.Analyzer)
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

// NeedsFit reports whether documents must be counted before any can be encoded. Hashing with count or binary weights
// needs no fit, unless terms are filtered by frequency or the lexicon is incomplete.
func (o Options) NeedsFit() bool {
	return o.HashBits == 0 || o.CountsNeedFit() || o.Lexicon.pending() != ""
}

// CountsNeedFit is like NeedsFit, but for bags of words, which need no vocabulary.
func (o Options) CountsNeedFit() bool {
	return o.Weight == "tfidf" || !o.keepsRare() || o.MaxDF != 1
}

// keepsRare reports whether the options keep every term, however rare.
func (o Options) keepsRare() bool { return (o.MinDF == 0 || o.MinDF == 1) && o.MaxTerms == 0 }

// withoutLexicon returns the options without their lexicon, which is too large to send and compare with every Counter.
func (o Options) withoutLexicon() Options {
	o.Lexicon = nil
	return o
}
