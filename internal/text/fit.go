package text

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
)

// Finish fits a Vectorizer to the counts. It returns a param.Invalid error if there are no documents, or if no term
// passes the filters.
func (c *Counter) Finish() (*Vectorizer, error) {
	if c.documents == 0 {
		return nil, param.Errorf(param.Invalid, "no documents: text features need at least one to build a vocabulary")
	}
	if c.Lexicon().pending() != "" {
		panic("text: Finish after a survey")
	}
	all := c.merged()
	f, err := c.selection(all)
	if err != nil {
		return nil, err
	}
	v := &Vectorizer{options: c.options, source: c.source, documents: c.documents}
	keep, idf := mostFrequent(all, f.kept, c.options.MaxTerms, f.admits), c.options.idfOf(c.documents)
	if c.source == documents {
		n := min(f.kept, cmp.Or(c.options.MaxTerms, f.kept))
		v.terms, v.factors = dictionary.NewList(n, f.bytes/f.kept*n+n), make([]float64, 0, n)
	} else if c.options.keepsRare() {
		v.unseen = idf(0)
	}
	for term, count := range all.each {
		if keep(term, count) {
			v.add(term, idf(count.documents))
		} else if c.source != documents { // record the removed column, or it would get the factor of unseen ones
			v.add(term, 0)
		}
	}
	v.prepare()
	return v, nil
}

// add appends a term and its factor to the vocabulary. For hashed terms and bags of words, term is a columnKey.
func (v *Vectorizer) add(term []byte, factor float64) {
	if v.source == documents {
		v.terms.Append(term)
	} else {
		v.columns = append(dictionary.Grow(v.columns, 1), columnOf(term))
	}
	v.factors = append(dictionary.Grow(v.factors, 1), factor)
}

// termFilter reports whether a term is kept.
type termFilter func(term []byte, count termCount) bool

// termSelection describes the terms that min_df and max_df admit.
type termSelection struct {
	low, high    float64 // the least and the greatest admitted document frequency
	kept, bytes  int
	wordsOnly    bool
	rare, common int // the numbers of terms rejected for being below low, and above high

	// documents and long are set only with Options.AutoLimits, and are used by isSubject.
	documents float64
	long      bool // the documents are so long that even topic words may occur in all of them
}

func (f *termSelection) admits(term []byte, count termCount) bool {
	df := float64(count.documents)
	return f.low <= df && (df <= f.high || f.isSubject(count)) && (!f.wordsOnly || IsWordLike(term))
}

// longDocument is the mean number of terms per document from which a corpus counts as having long documents.
const longDocument = 500

// isSubject reports whether a frequent term is a topic word rather than a stop word: it is bursty (concentrated in some
// documents), or in a corpus of long documents it occurs more than twice per document that has it.
//
// If a term is spread evenly over documents of exponentially distributed lengths, its count per document is geometric,
// and the mean count equals the odds df/(documents-df) that a document has it. A bursty term exceeds that mean by the
// factor burstiness.
func (f *termSelection) isSubject(count termCount) bool {
	if f.documents == 0 {
		return false
	}
	const burstiness = 1.5
	df, total := float64(count.documents), float64(count.total)
	return total/f.documents > burstiness*df/(f.documents-df) || f.long && total > 2*df
}

// tally counts the terms that are kept, too rare and too common.
func (f *termSelection) tally(all sortedRun) {
	for term, count := range all.each {
		switch df := float64(count.documents); {
		case f.admits(term, count):
			f.kept, f.bytes = f.kept+1, f.bytes+len(term)
		case df < f.low:
			f.rare++
		case df > f.high:
			f.common++
		}
	}
}

// IsWordLike reports whether a term, without its field's prefix, has at least two characters and no punctuation or
// symbols.
func IsWordLike(term []byte) bool {
	if !slices.ContainsFunc(term, func(b byte) bool { return b-'a' >= 26 && b-'0' >= 10 }) { // the usual case
		return len(term) > 1
	}
	term = term[bytes.IndexByte(term, ':')+1:]
	table, characters := classes(), 0
	for _, r := range string(bytes.TrimSpace(term)) {
		characters++
		if table.of(r) == classSymbol {
			return false
		}
	}
	return characters > 1
}

// selection applies min_df and max_df to all counts of c. It is an error if no term is left.
func (c *Counter) selection(all sortedRun) (*termSelection, error) {
	o, documents := c.options, float64(c.documents)
	low, high := share(o.MinDF, o.MinDF < 1, documents), share(o.MaxDF, o.MaxDF <= 1, documents)
	if documents < float64(o.LimitsFrom) {
		low, high = 0, documents
	}
	if high < low {
		return nil, param.Errorf(param.Invalid, "max_df %v leaves terms in at most %v of %v documents, but min_df %v asks for %v: change one of them", o.MaxDF, high, documents, o.MinDF, low)
	}
	if all.terms == 0 {
		return nil, param.Errorf(param.Invalid, "no term in %v documents: a word has at least two letters or digits, and stop words are left out", documents)
	}
	f := &termSelection{low: low, high: high, wordsOnly: o.WordsOnly}
	if o.AutoLimits {
		total := uint64(0)
		for _, count := range all.each {
			total += count.total
		}
		f.documents, f.long = documents, total >= longDocument*c.documents
	}
	f.tally(all)
	if o.AutoLimits && (f.kept <= f.common || f.kept < o.MinTerms) {
		f = &termSelection{high: documents, wordsOnly: o.WordsOnly}
		f.tally(all)
	}
	if f.kept == 0 {
		return nil, param.Errorf(param.Invalid, "none of %d terms is left: min_df %v removed the %d in fewer than %v of %v documents, max_df %v the %d in more than %v: lower min_df or raise max_df",
			all.terms, o.MinDF, f.rare, low, documents, o.MaxDF, all.terms-f.rare, high)
	}
	return f, nil
}

// share converts min_df or max_df to a number of documents. fraction says that bound is a fraction of all documents.
func share(bound float64, fraction bool, documents float64) float64 {
	if fraction {
		return bound * documents
	}
	return bound
}

// mostFrequent narrows the filter admits, which accepts up to n terms, to the most frequent of them. most is the number
// to keep, or 0 for all. Ties go to the term that sorts first. The returned filter has state, so it must be called
// exactly once for each term, in order.
func mostFrequent(all sortedRun, n, most int, admits termFilter) termFilter {
	if most == 0 || most >= n {
		return admits
	}
	terms := map[uint64]int{} // the number of terms with each total count; few totals are distinct
	for term, count := range all.each {
		if admits(term, count) {
			terms[count.total]++
		}
	}
	least, ties := uint64(0), most // the lowest total that is kept, and how many terms with that total fit
	for _, total := range slices.Backward(slices.Sorted(maps.Keys(terms))) {
		if terms[total] >= ties {
			least = total
			break
		}
		ties -= terms[total]
	}
	return func(term []byte, count termCount) bool {
		if count.total < least || !admits(term, count) {
			return false
		}
		if count.total == least {
			ties--
		}
		return count.total > least || ties >= 0
	}
}

// idfOf returns the function from document frequency to IDF for a corpus of n documents. It precomputes the values for
// low frequencies, which most terms have.
func (o Options) idfOf(n uint64) func(df uint64) float64 {
	var rare [64]float64
	for df := range rare {
		rare[df] = o.idf(float64(df), float64(n))
	}
	return func(df uint64) float64 {
		if df < uint64(len(rare)) {
			return rare[df]
		}
		return o.idf(float64(df), float64(n))
	}
}

// idf returns the inverse document frequency of a term that occurs in df of n documents, or 1 unless the weighting is
// tf-idf. The plain IDF of a term in no document would be infinite, and is 0 instead.
func (o Options) idf(df, n float64) float64 {
	switch {
	case o.Weight != "tfidf":
		return 1
	case o.IDF == "smooth":
		return linalg.Log((1+n)/(1+df)) + 1
	case df == 0:
		return 0
	}
	return linalg.Log(n / df)
}
