package lda

import (
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
)

// Training starts with some random topics. The others are seeded over the first rounds, each from the document that the
// existing topics explain worst, as in k-means++. With only random topics, a frequent subject would get several topics
// and a rare one none.

// RandomTopics returns how many of the topics start at random: 90% of a small model's, and just one from about 100
// topics on. With a few dozen topics on real text, random ones end up broader and more coherent than those seeded from
// single documents.
func RandomTopics(topics int) int { return max(1, min(9*topics/10, 100-topics)) }

// SeedingRounds returns the number of initial rounds over which topics are seeded. It aims at two passes, within fixed
// limits, and takes at most a third of all rounds.
func SeedingRounds(j *job.Job, perEpoch int64) int64 {
	if j.IsStream() { // a stream may end after only a few rounds
		return 16
	}
	most := int64(128)
	if j.SparseCounts() { // with sparse counts topics can still be split later, so large rounds need fewer
		most = min(max(1<<18/int64(j.Run.Batch*j.Run.Workers), 32), most)
	}
	return min(max(int64(j.Run.Epochs)*perEpoch/3, 1), max(2*perEpoch, 32), most)
}

// startsAtRandom reports whether the model has no counts yet. If so, it sets the totals of the random topics in tail.
func (l *Learner) startsAtRandom(tail Tail) bool {
	if slices.Max(tail.Totals) > 0 {
		return false
	}
	buffer.Fill(tail.Totals[:RandomTopics(l.topics)], float32(l.terms))
	return true
}

// draw sets a term's initial counts in the random topics. They depend only on the seed and the term, so all workers
// draw the same numbers.
func (l *Learner) draw(row []float32, column uint32) {
	first := linalg.Mix(l.job.Run.Seed) + uint64(column)*uint64(l.topics)
	for k := range RandomTopics(l.topics) {
		row[k] = 0.5 + float32(float32(linalg.Mix(first+uint64(k))>>40)*0x1p-24)
	}
}

// toSeed returns the empty topics that this batch's worker is to seed. Few workers seed in a round, since they cannot
// see each other's choices. A topic that has lost all its tokens is seeded again, except in the last pass.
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

// candidateOf returns the candidate for the document on which learn has just run.
func (s *step) candidateOf(index []uint32, values []float32, weight float32) *candidate {
	c := &candidate{index: slices.Clone(index), values: slices.Clone(values), tokens: linalg.Sum(values), weight: weight, novelty: math.Inf(1)}
	c.predicted = slices.Clone(s.pruned.weights)
	linalg.Scale(c.predicted, c.tokens/(max(c.tokens-1, 0)+sum(s.pruned.prior)))
	return c
}

// rate sets the document's novelty: the Poisson deviance of its repeated terms from the counts that its topics, or a
// seed of this round, predict. Single occurrences count little, since any document has rare terms. Adding shortTokens
// to the length by which it divides favors long documents.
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

// seed starts each of the topics from the most novel candidate, with those of its tokens that the existing topics do
// not predict.
func (s *step) seed(topics []int, candidates []*candidate) {
	seeded := map[uint32]float32{} // each term's largest share in any of this round's seeds
	for _, k := range topics {
		best := &candidate{}
		for _, c := range candidates {
			if c.novelty > best.novelty { // rating again can only lower the novelty, so skip candidates that cannot win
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
