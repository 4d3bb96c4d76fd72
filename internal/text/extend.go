package text

import (
	"maps"
	"slices"
)

// Extend is like Finish, but for a warm start. All terms of the earlier Vectorizer are kept, with their IDF. New terms
// must pass min_df and max_df in the counted documents, and may fill the room that max_terms leaves. Their IDF uses the
// number of documents of both fits, so that it is on the same scale as the others. For bags of words, column maps an
// earlier column number to the current one.
func (c *Counter) Extend(earlier *Vectorizer, column func(uint32) uint32) (*Vectorizer, error) {
	if earlier.source != c.source {
		return c.Finish()
	}
	v := &Vectorizer{options: c.options, source: c.source, documents: earlier.documents + c.documents, unseen: earlier.unseen}
	factors := earlier.factorsByKey(column)
	all, idf := c.merged(), c.options.idfOf(v.documents)
	if keep := c.newTerms(all, factors); keep != nil {
		for term, count := range all.each {
			if keep(term, count) {
				factors[string(term)] = idf(count.documents)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(factors)) {
		v.add([]byte(key), factors[key])
	}
	v.prepare()
	return v, nil
}

// factorsByKey returns v's IDF factors, keyed by term or by columnKey. column renumbers the columns of bags of words.
func (v *Vectorizer) factorsByKey(column func(uint32) uint32) map[string]float64 {
	factors := make(map[string]float64, len(v.factors))
	for i, term := range v.terms.Strings() {
		factors[term] = v.factors[i]
	}
	for i, c := range v.columns {
		if v.source == bags {
			c = column(c)
		}
		key := columnKey(c)
		factors[string(key[:])] = v.factors[i]
	}
	return factors
}

// newTerms returns a filter that accepts the terms to add in a warm start, or nil if there are none. Terms with a
// positive factor are already in the vocabulary.
func (c *Counter) newTerms(all sortedRun, factors map[string]float64) termFilter {
	f, err := c.selection(all)
	if err != nil { // no term passes min_df and max_df, which is fine, since the earlier terms remain
		return nil
	}
	fresh := func(term []byte, count termCount) bool { return f.admits(term, count) && factors[string(term)] == 0 }
	if c.options.MaxTerms == 0 {
		return fresh
	}
	room := c.options.MaxTerms
	for _, factor := range factors {
		if factor > 0 {
			room--
		}
	}
	if room <= 0 {
		return nil
	}
	return mostFrequent(all, f.kept, room, fresh)
}
