// Package lda is latent Dirichlet allocation (Blei, Ng and Jordan, 2003). Model infers the topics of documents and
// measures perplexity. Learner also computes the expected counts of a mini-batch, which package method/lda/onlineem
// averages (docs/adr/0037-topic-models.md).
//
// For K topics, the parameters are K numbers for each term, followed by a Tail. In a saved model they are the
// probabilities of the term in each topic. On the parameter servers they are expected counts (see Finish). alpha is the
// Dirichlet prior of a document's topics, and eta that of a topic's terms.
package lda

import (
	"math"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topicmath"
	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
)

// Model evaluates and transforms. It holds no parameters, and is safe for concurrent use.
type Model struct {
	topics  int
	scratch sync.Pool // of *document
}

// New returns a model with the given number of topics.
func New(topics int) *Model {
	m := &Model{topics: topics}
	m.scratch.New = func() any {
		n := topicmath.Padded(topics)
		return &document{topics: topics, theta: make([]float32, n), sums: make([]float32, n), counts: make([]float32, topics)}
	}
	return m
}

// document is the working memory for inference on one document.
type document struct {
	topics         int
	observed, held topicmath.Terms
	// counts has the document's tokens in each topic, and theta is (counts + alpha) times table.scale. sums is the
	// result of expect.
	theta, sums, counts []float32
	index               [2][]uint32
	values              [2][]float32
	pruned              pruned
}

// table gives the probability of each term in each topic k, as (the term's row[k] + eta) * scale[k].
type table struct {
	rows, scale []float32 // a nil scale means all ones
	eta         float32
}

// infer estimates the topic counts of the observed terms by EM, starting from equal counts. It ends after the given
// number of steps, or when a step moves less than the fraction tolerance of the tokens to other topics.
func (d *document) infer(t *table, alpha []float32, steps int, tolerance float32) {
	buffer.Fill(d.counts, 1)
	d.setTheta(t, alpha)
	for range steps {
		unexplained := float32(t.eta * d.expect(&d.observed, t))
		moved, tokens := float32(0), float32(0)
		for k, theta := range d.theta[:d.topics] {
			n := float32(theta * (d.sums[k] + unexplained))
			if tolerance > 0 {
				moved, tokens = moved+max(n-d.counts[k], d.counts[k]-n), tokens+n
			}
			d.counts[k] = n
		}
		d.setTheta(t, alpha)
		if moved < float32(2*tolerance)*tokens {
			return
		}
	}
}

func (d *document) setTheta(t *table, alpha []float32) {
	theta, alpha := d.theta[:len(d.counts)], alpha[:len(d.counts)]
	if t.scale == nil {
		for k, n := range d.counts {
			theta[k] = n + alpha[k]
		}
		return
	}
	for k, scale := range t.scale[:len(d.counts)] {
		theta[k] = (d.counts[k] + alpha[k]) * scale
	}
}

// expect is the core of an E-step. It sets terms.Ratios to each term's count divided by its probability under d.theta,
// which is not normalized by Σtheta. It sets d.sums to the sum of the terms' rows times their ratios, and returns the
// sum of the ratios.
func (d *document) expect(terms *topicmath.Terms, t *table) float32 {
	clear(d.sums)
	shift := float32(0)
	if t.eta > 0 {
		shift = float32(t.eta * sum(d.theta))
	}
	return terms.Expect(d.sums, t.rows, d.theta, shift)
}

// sum adds up a vector whose length is a multiple of 8.
func sum(x []float32) float32 {
	var a, b, c, d float32
	for ; len(x) >= 4; x = x[4:] {
		a, b, c, d = a+x[0], b+x[1], c+x[2], d+x[3]
	}
	return (a + b) + (c + d)
}

// split divides a document's tokens for document completion. In column order, every second token is held out and the
// others are observed. A fractional count is halved.
func (d *document) split(index []uint32, values []float32) {
	for part := range 2 {
		d.index[part], d.values[part] = d.index[part][:0], d.values[part][:0]
	}
	before := 0.0
	for j, column := range index {
		held := values[j] / 2
		if n := float64(values[j]); n == math.Floor(n) {
			held = float32(math.Floor((before+n)/2) - math.Floor(before/2))
			before += n
		}
		for part, count := range [2]float32{values[j] - float32(held), held} {
			if count > 0 {
				d.index[part], d.values[part] = append(d.index[part], column), append(d.values[part], count)
			}
		}
	}
	d.observed.Set(d.index[0], d.values[0], d.topics)
	d.held.Set(d.index[1], d.values[1], d.topics)
}

// heldLoss returns the negative log-likelihood of the held-out tokens, their number, and the sum of the topic counts
// and alpha. It leaves the results of expect for the held-out terms in d.
func (d *document) heldLoss(t *table, alpha []float32) (loss, tokens, mass float64) {
	for k, n := range d.counts {
		mass += float64(n + alpha[k])
	}
	d.expect(&d.held, t)
	for j, n := range d.values[1] {
		loss += float64(float64(n) * linalg.Log(mass*float64(d.held.Ratios[j])/float64(n)))
		tokens += float64(n)
	}
	return loss, tokens, mass
}

// These limit the EM steps that infer a document's topics under a finished model (folding in).
const (
	foldInSteps     = 50
	foldInTolerance = 1e-4
)

// saved returns the table, alpha and the number of terms of a saved model.
func (m *Model) saved(weights []float32) (t *table, alpha []float32, terms int) {
	tail := TailOf(weights, m.topics)
	return &table{rows: weights}, tail.Alpha, (len(weights) - TailSize(m.topics)) / m.topics
}

// Evaluate measures perplexity by document completion: it infers a document's topics from half of its tokens, and
// predicts the other half.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	d := m.scratch.Get().(*document)
	defer m.scratch.Put(d)
	t, alpha, terms := m.saved(weights)
	for i := range rows.Rows() {
		if !keep(i) {
			continue
		}
		index, values, unknown := rows.Known(i, terms)
		into.Unknown += int64(unknown)
		d.split(index, values)
		d.infer(t, alpha, foldInSteps, foldInTolerance)
		loss, tokens, _ := d.heldLoss(t, alpha)
		into.AddCompleted(loss, tokens, batch.Weight(rows.Weights, i))
	}
}

// Dim returns the number of topics.
func (m *Model) Dim() int { return m.topics }

// Transform appends each row's topic proportions to dst. A row without known terms gets those of the prior.
func (m *Model) Transform(dst []float64, rows *batch.CSR, weights []float32) []float64 {
	d := m.scratch.Get().(*document)
	defer m.scratch.Put(d)
	t, alpha, terms := m.saved(weights)
	dst = slices.Grow(dst, rows.Rows()*m.topics)
	for i := range rows.Rows() {
		index, values, _ := rows.Known(i, terms)
		d.observed.Set(index, values, m.topics)
		d.infer(t, alpha, foldInSteps, foldInTolerance)
		mass := 0.0
		for _, x := range d.theta {
			mass += float64(x)
		}
		for _, x := range d.theta[:m.topics] {
			dst = append(dst, float64(x)/mass)
		}
	}
	return dst
}
