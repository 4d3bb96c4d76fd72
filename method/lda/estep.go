package lda

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topicmath"
)

// The E-step of a training document has two parts. A few EM steps over all topics select those that the document uses.
// Sweeps of collapsed variational inference (CVB0) then divide its tokens among these, at a cost that does not depend
// on the total number of topics.
//
// EM alone would let each token keep a topic to itself, which on short documents makes the topics arbitrary groups of
// terms. So a document gets one EM step for every tokensPerStep tokens, from 1 up to mostDenseSteps. It gets
// leastSweeps sweeps, and two more for each EM step that it goes without.
const mostDenseSteps, tokensPerStep, leastSweeps = 3, 16, 2

// selectTopics shrinks a topic's count n to n²/(n+discount). The discount is one token, and proportionally less for
// models of fewer than discountTopics topics, or documents of fewer than discountTokens tokens.
const discountTopics, discountTokens = 200, 50

// A topic is pruned from a document if its count is below both prunedTokens and the fraction prunedShare of the largest
// count.
const prunedTokens, prunedShare = 0.1, 1.0 / 300

// pruned is a document restricted to the topics that it uses. Its vectors are padded with zeros for SIMD.
type pruned struct {
	topicmath.Selection
	counts, prior []float32 // the document's token count and the prior of each selected topic
	// table and shares have a row for each term of the document. table has the term's probability in each selected
	// topic, and shares the fraction of its tokens that is assigned to each.
	table, shares []float32
	// weights has each term's predicted probability in the document, without the division by the sum of the other
	// tokens and the prior.
	weights []float32
}

// learn runs the E-step of a document, and adds its expected term-topic counts to the batch's.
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

// selectTopics estimates the document's counts of all topics by EM, and returns the number of steps taken. Each step
// discounts small counts, so that few topics remain. The discount is small in a model of few topics, since those should
// be broad.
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

// prune selects the topics with large counts, and copies their part of the table. The counts are added to the prior for
// the first sweep.
func (d *pruned) prune(document *topicmath.Terms, terms int, counts []float32, p *priors) {
	d.Set(counts, p.scale, min(prunedTokens, prunedShare*largest(counts)))
	width := topicmath.Padded(len(d.Topics))
	d.prior, d.counts, d.weights = buffer.Zeros(d.prior, width), buffer.Zeros(d.counts, width), buffer.Zeros(d.weights, terms)
	for j, k := range d.Topics {
		d.prior[j] = counts[k] + p.alpha[k]
	}
	n := terms * width
	d.table, d.shares = slices.Grow(d.table[:0], n+8)[:n], buffer.Zeros(d.shares, n+8)[:n]
	d.Pack(d.table, p.rows, document, terms, p.eta)
}

// largest returns the maximum of nonnegative numbers. It is several times faster than slices.Max, which checks for NaN.
func largest(x []float32) (most float32) {
	for _, n := range x {
		if n > most {
			most = n
		}
	}
	return most
}
