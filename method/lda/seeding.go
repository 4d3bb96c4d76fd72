package lda

import (
	"math"
	"slices"

	"parley/internal/batch"
	"parley/internal/job"
	"parley/internal/linalg"
)

// Training starts with a few random topics. The others are added over the first rounds, each from the document that the
// topics so far explain worst, as in k-means++. With random topics only, a frequent subject gets several and a rare one none.

// RandomTopics returns how many topics start at random. For a few dozen topics of real text, random ones end up broader
// and more coherent than those of single documents.
func RandomTopics(topics int) int { return max(1, min(9*topics/10, 100-topics)) }

// SeedingRounds returns the number of rounds in which topics are added: two passes within limits, and at most a third of all.
func SeedingRounds(j *job.Job, perEpoch int64) int64 {
	if j.IsStream() { // which may end after a few
		return 16
	}
	most := int64(128)
	if j.SparseCounts() { // topics are also split later, and large rounds need fewer
		most = min(max(1<<18/int64(j.Run.Batch*j.Run.Workers), 32), most)
	}
	return min(max(int64(j.Run.Epochs)*perEpoch/3, 1), max(2*perEpoch, 32), most)
}

// startsAtRandom reports whether there are no counts yet. It then sets the totals of the random topics.
func (l *Learner) startsAtRandom(tail Tail) bool {
	if slices.Max(tail.Totals) > 0 {
		return false
	}
	for k := range RandomTopics(l.topics) {
		tail.Totals[k] = float32(l.terms)
	}
	return true
}

// draw sets a term's counts in the random topics, to the same numbers for all workers.
func (l *Learner) draw(row []float32, column uint32) {
	first := linalg.Mix(l.job.Run.Seed) + uint64(column)*uint64(l.topics)
	for k := range RandomTopics(l.topics) {
		row[k] = 0.5 + float32(float32(linalg.Mix(first+uint64(k))>>40)*0x1p-24)
	}
}

// toSeed returns the empty topics that the worker of a batch seeds. Few workers seed in a round, since they do not see
// each other's choices. A topic that loses all its tokens is seeded again, except in the last pass.
func (l *Learner) toSeed(b *batch.Block, tail Tail) (topics []int) {
	run, due := &l.job.Run, l.topics
	if rounds, random := SeedingRounds(l.job, l.perEpoch), RandomTopics(l.topics); b.Round < rounds {
		due = random + int(int64(l.topics-random)*(b.Round+1)/rounds)
	} else if tail.Progress[Phase] != Converging || b.Round/l.perEpoch+1 >= int64(run.Epochs) {
		return nil
	}
	var empty []int
	for k, n := range tail.Totals[:due] {
		if n == 0 {
			empty = append(empty, k)
		}
	}
	const documentsPerSeed = 4
	seeders := min(run.Workers, (documentsPerSeed*len(empty)+run.Batch-1)/run.Batch)
	if turn := int((int64(b.Worker) + b.Round) % int64(run.Workers)); turn < seeders {
		for i := turn; i < len(empty); i += seeders {
			topics = append(topics, empty[i])
		}
	}
	return topics
}

// candidate is a document that can seed a topic.
type candidate struct {
	index             []uint32
	values, predicted []float32 // the counts of its terms, and those that its topics predict
	tokens, weight    float32
	novelty           float64
}

// candidateOf describes the document that learn has just been called for.
func (s *step) candidateOf(index []uint32, values []float32, weight float32) *candidate {
	c := &candidate{index: slices.Clone(index), values: slices.Clone(values), tokens: linalg.Sum(values), weight: weight, novelty: math.Inf(1)}
	c.predicted = slices.Clone(s.pruned.weights)
	linalg.Scale(c.predicted, c.tokens/(max(c.tokens-1, 0)+sum(s.pruned.prior)))
	return c
}

// rate sets the novelty: the deviance of the document's repeated terms from the counts that its topics or a new seed
// predict. Single occurrences count little, since rare terms are in any document. Long documents are preferred.
func (c *candidate) rate(seeded map[uint32]float32) {
	const singleWeight, leastCount, shortTokens = 0.02, 0.1, 500
	deviance := 0.0
	for q, at := range c.index {
		n, predicted := float64(c.values[q]), float64(max(c.predicted[q], c.tokens*seeded[at]))
		if n > predicted {
			deviance += float64(singleWeight * n * linalg.Log(n/predicted))
		}
		if n, predicted := n-1, predicted+leastCount; n > predicted {
			deviance += float64(n*linalg.Log(n/predicted)) - n + predicted
		}
	}
	c.novelty = deviance / float64(c.tokens+shortTokens)
}

// seed gives each topic the tokens of the most novel document that its topics do not predict.
func (s *step) seed(topics []int, candidates []*candidate) {
	seeded := map[uint32]float32{} // the largest share of each term in a seed
	for _, k := range topics {
		best := &candidate{}
		for _, c := range candidates {
			if c.novelty > best.novelty { // novelty only falls
				c.rate(seeded)
				if c.novelty > best.novelty {
					best = c
				}
			}
		}
		best.novelty = 0
		for q, at := range best.index {
			n := float32(best.weight * max(0, best.values[q]-best.predicted[q]))
			if s.sparse != nil {
				s.sparse.add(at, n, []uint32{uint32(k)}, []float32{1})
			} else {
				s.expected[int(at)*s.topics+k] = n
			}
			s.totals[k] += n
			seeded[at] = max(seeded[at], best.values[q]/best.tokens)
		}
	}
}
