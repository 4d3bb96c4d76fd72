package datastats

import (
	"parley/internal/param"
	"parley/internal/plan"
)

// checkVocabulary rejects the vocabulary of libsvm rows unless it has a word for each of the columns that they use.
// Such rows declare neither their number of columns nor whether ids count from 0, so a difference may shift the names.
func (f *Collector) checkVocabulary(m *plan.Manifest, columns int64) error {
	if !m.Sparse || m.Names == nil || m.Columns > 0 || f.plan.Earlier() != nil || columns == int64(len(m.Names)) {
		return nil
	}
	return param.Errorf(param.Invalid, "%s: its ids span %d columns, but the vocabulary has %d words: give the "+
		"matching vocabulary, or write the rows as Matrix Market, which records the number of columns (in gensim, "+
		"MmCorpus.serialize with id2word)", m.Files[0].Path, columns, len(m.Names))
}
