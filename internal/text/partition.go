package text

import "github.com/twmb/murmur3"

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
