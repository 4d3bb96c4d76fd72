package lda

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/topicmath"
)

// The E-step of a training document has two parts. A few EM steps with all topics select those that it uses. Sweeps of
// collapsed inference then divide its tokens among these, at a cost that does not depend on the number of topics.
//
// EM alone would let each token keep a topic to itself. On short documents the topics are then arbitrary groups of
// terms. So a document takes one EM step for every tokensPerStep tokens, and at least one. Two sweeps replace each step less.
const mostDenseSteps, tokensPerStep, leastSweeps = 3, 16, 2

// The discount of a topic's count is one token, and less for fewer topics or tokens than these.
const discountTopics, discountTokens = 200, 50

// A topic is pruned if its count is below both limits: so many tokens, and a share of the largest count.
const prunedTokens, prunedShare = 0.1, 1.0 / 300

// pruned is a document with only the topics that it uses. The vectors are padded with zeros.
type pruned struct {
	topicmath.Selection
	counts, prior []float32 // of those topics
	// table and shares have a row for each term: its probabilities in the topics, and how they divide its tokens.
	table, shares []float32
	weights       []float32 // the probability of each term, times the sum of the other tokens and the prior
}

// learn adds the expected counts of a document.
func (s *step) learn(index []uint32, values []float32, weight float32) {
	p, d := &s.training, &s.pruned
	steps := s.selectTopics(index, values)
	dense := len(index)
	if s.sparse != nil {
		dense = s.sparse.denseTerms
	}
	s.observed.Prefetch(s.expected, s.topics, dense)
	d.prune(&s.observed, len(index), s.counts, p)
	for i := range leastSweeps + 2*(mostDenseSteps-steps) {
		topicmath.Assign(d.shares, d.counts, d.weights, d.table, values, d.prior)
		if i == 0 {
			copy(d.prior, p.alpha[:len(d.Topics)])
		}
	}
	for j, k := range d.Topics {
		s.totals[k] += float32(weight * d.counts[j])
	}
	d.Unpack(s.expected, d.shares, &s.observed, dense, weight)
	if s.sparse != nil {
		s.sparse.addShares(d, weight)
	}
}

// selectTopics estimates the counts of all topics. Each step discounts small counts, so that few topics stay. A model of
// few topics does without most of that, since they should be broad.
func (s *step) selectTopics(index []uint32, values []float32) (steps int) {
	p, tokens := &s.training, linalg.Sum(values)
	discount := max(1e-6, min(1, float32(s.topics)/discountTopics, tokens/discountTokens))
	s.observed.Set(index, values, s.topics)
	s.observed.Prefetch(p.rows, s.topics, len(index))
	copy(s.theta, p.scale)
	steps = max(1, int(min(mostDenseSteps, tokens/tokensPerStep)))
	for i := range steps {
		if i > 0 {
			s.setTheta(&p.table, p.alpha)
		}
		unexplained := float32(p.eta * s.expect(&s.observed, &p.table))
		for k := range s.counts {
			n := float32(s.theta[k] * (s.sums[k] + unexplained))
			s.counts[k] = n * (n / (n + discount))
		}
	}
	return steps
}

// prune keeps the topics with large counts, and copies their part of the table. The counts are the prior of the first sweep.
func (d *pruned) prune(document *topicmath.Terms, terms int, counts []float32, p *priors) {
	d.Set(counts, p.scale, min(prunedTokens, prunedShare*largest(counts)))
	width := topicmath.Padded(len(d.Topics))
	d.prior, d.counts, d.weights = zeros(d.prior, width), zeros(d.counts, width), zeros(d.weights, terms)
	for j, k := range d.Topics {
		d.prior[j] = counts[k] + p.alpha[k]
	}
	n := terms * width
	d.table, d.shares = slices.Grow(d.table[:0], n+8)[:n], zeros(d.shares, n+8)[:n]
	d.Pack(d.table, p.rows, document, terms, p.eta)
}

// largest returns the maximum of numbers that are not negative. It is several times faster than slices.Max, which looks for NaN.
func largest(x []float32) (most float32) {
	for _, n := range x {
		if n > most {
			most = n
		}
	}
	return most
}

// zeros returns n zeros, in the memory of x if they fit.
func zeros(x []float32, n int) []float32 { return append(x[:0], make([]float32, n)...) }
