package lda

import (
	"cmp"
	"math"
	"runtime"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/rows/batch"
)

// Learner is the Model of a job that is being trained.
type Learner struct {
	*Model
	job      *job.Job
	rows     int64
	terms    int64
	perEpoch int64
	// heldShare is the fraction of the documents that are held out, to learn the priors and to detect convergence.
	heldShare float64
	memories  chan *sparseBatch // a pool with one buffer per core; dense counts use only its field expected
}

// judgingSteps is the number of EM steps for a held-out document.
const judgingSteps = 20

// cachedFloats is the number of floats that are copied and then cleared together, while they are in the CPU cache.
const cachedFloats = 4096

// initialEta is the starting value of eta if the job lets it be learned.
const initialEta = 0.01

// NewLearner returns the model for a job with the given numbers of rows, terms and rounds per epoch.
func NewLearner(j *job.Job, rows, terms, perEpoch int64) *Learner {
	const heldRows = 2000 // hold out about this many documents at most
	l := &Learner{Model: New(j.Model.Topics), job: j, rows: rows, terms: terms, perEpoch: perEpoch,
		heldShare: min(1.0/32, heldRows/float64(rows)), memories: make(chan *sparseBatch, runtime.GOMAXPROCS(0))}
	for range cap(l.memories) {
		l.memories <- &sparseBatch{topics: l.topics}
	}
	return l
}

// Priors returns alpha and eta. Each is the job's value if it sets one, else the value learned so far, else the initial
// value.
func Priors(m *job.Model, t Tail) (alpha, eta float32) {
	return cmp.Or(float32(m.Alpha), t.Alpha[0], 1/float32(m.Topics)), cmp.Or(float32(m.Eta), *t.Eta, initialEta)
}

// Withholds reports whether the held-out documents are left out of the counts in a pass. The last pass trains on them
// too. With run.stop any pass may be the last, so none withholds them.
func Withholds(j *job.Job, pass int64, t Tail) bool {
	return j.Run.Stop == nil && t.Progress[Phase] == Converging && pass+1 < int64(j.Run.Epochs)
}

// Stopped implements trainer.SelfStopper.
func (l *Learner) Stopped(state []float32) bool {
	return TailOf(state, l.topics).Progress[Phase] == Done
}

// priors is a table of term probabilities, which includes eta, together with an alpha.
type priors struct {
	table
	alpha []float32
	terms float32 // the size of the vocabulary
}

// step is the state of the work on one batch.
type step struct {
	*document
	training, judging priors
	sparse            *sparseBatch // nil if the counts are dense
	expected          []float32    // the batch's expected counts by topic, for each term that has a dense row
	totals            []float32    // the batch's expected tokens in each topic
	evidence          *evidence    // nil unless this round gathers evidence for merging and splitting topics
	overlaps          *overlaps    // the topics' overlaps in documents; nil unless this worker chooses the moves
	stats             [EtaExpected + 1]float64
}

// Learn overwrites the pulled dense counts in state with the expected counts of a batch.
func (l *Learner) Learn(b *batch.Block, state []float32) (change []float32, loss float64) {
	tail, n := TailOf(state, l.topics), len(state)-TailSize(l.topics)
	memory := <-l.memories
	defer func() { l.memories <- memory }()
	if l.startsAtRandom(tail) {
		for i := range n / l.topics {
			l.draw(state[i*l.topics:], b.Columns[i])
		}
	}
	s := l.newStep(state, tail)
	defer l.scratch.Put(s.document)
	s.expected = atLeast(&memory.expected, len(state))
	l.learnBatch(s, b, tail)
	for at := 0; at < n; at += cachedFloats {
		part := s.expected[at:min(at+cachedFloats, n)]
		copy(state[at:], part)
		clear(part)
	}
	return state, l.finish(s, tail, b.Rows())
}

// atLeast returns *buffer, after replacing it by a larger, zeroed one if it has fewer than n elements.
func atLeast(buffer *[]float32, n int) []float32 {
	if len(*buffer) < n {
		*buffer = make([]float32, n+n/8)
	}
	return *buffer
}

// learnBatch sums the expected counts and the statistics of a batch.
func (l *Learner) learnBatch(s *step, b *batch.Block, tail Tail) {
	withholds := Withholds(l.job, b.Round/l.perEpoch, tail)
	toSeed, candidates := l.toSeed(b, tail), []*candidate(nil)
	for i := range b.Rows() {
		lo, hi := b.Offsets[i], b.Offsets[i+1]-1 // without the bias
		index, values := b.Index[lo:hi], b.Values[lo:hi]
		weight, isHeld := batch.Weight(b.Weights, i), l.isHeld(b, index, values)
		rows := index
		if s.sparse != nil {
			rows = s.sparse.expand(index, values)
		}
		// Use the document's own order of terms. The order decides which tokens are predicted, which must not change
		// from pass to pass.
		if isHeld {
			s.judge(rows, values, weight)
		}
		if isHeld && withholds || weight == 0 {
			continue
		}
		if x := s.sparse; x != nil {
			index, rows, values = x.index, x.rows, x.values
		}
		s.learn(rows, values, float32(weight))
		if s.evidence != nil {
			s.evidence.add(&s.pruned, values)
		}
		if s.overlaps != nil {
			s.overlaps.add(s.pruned.Topics, s.pruned.counts)
		}
		if len(toSeed) > 0 {
			candidates = append(candidates, s.candidateOf(index, values, float32(weight)))
		}
	}
	s.seed(toSeed, candidates)
}

// finish overwrites the tail with the batch's contribution to it, and returns the loss to report.
func (l *Learner) finish(s *step, tail Tail, rows int) (loss float64) {
	loss = l.reportedLoss(s, tail, float64(rows))
	clear(tail.Alpha)
	clear(tail.Progress[:])
	*tail.Eta = 0
	copy(tail.Totals, s.totals)
	for i, x := range s.stats {
		tail.Progress[i] = float32(x)
	}
	return loss
}

// reportedLoss returns the batch's part of a sum whose mean over the rows of a pass is the log perplexity of all
// held-out documents. A running mean would not give that: it overweights the documents that happen to come first in a
// pass, and a long one among them makes the curve jump. It serves only while the tokens of a pass are unknown.
func (l *Learner) reportedLoss(s *step, tail Tail, rows float64) float64 {
	p, loss, tokens := tail.Progress, s.stats[HeldLoss], s.stats[HeldTokens]
	if all := float64(p[PassTokens]); all > 0 && !l.job.IsStream() {
		return loss * float64(l.rows) / all
	}
	// The previous mean counts as one token, so that the loss is defined before the first held-out document.
	return rows * (loss + float64(p[HeldLoss]) + float64(p[PreviousLoss])) / (tokens + float64(p[HeldTokens]) + 1)
}

// isHeld reports whether a document is held out. It decides by a hash of the document's terms, so the result is the
// same in each pass.
func (l *Learner) isHeld(b *batch.Block, index []uint32, values []float32) bool {
	seed := l.job.Run.Seed
	for j, at := range index {
		seed = linalg.Mix(seed ^ uint64(b.Columns[at]) ^ uint64(math.Float32bits(values[j]))<<32)
	}
	return float64(linalg.Mix(seed)>>11) < l.heldShare*(1<<53)
}

// newStep returns a step for a table of counts. The caller must return its document to l.scratch.
func (l *Learner) newStep(counts []float32, tail Tail) *step {
	s, m := &step{document: l.scratch.Get().(*document), totals: make([]float32, l.topics)}, &l.job.Model
	with := func(alpha, eta float32) priors {
		p := priors{table{rows: counts, scale: make([]float32, l.topics), eta: eta}, slices.Repeat([]float32{alpha}, l.topics), float32(l.terms)}
		for k, n := range tail.Totals {
			if n > 0 { // an empty topic gets no tokens until it is seeded
				p.scale[k] = 1 / (n + float32(p.terms*eta))
			}
		}
		return p
	}
	alpha, eta := Priors(m, tail)
	s.judging = with(alpha, eta)
	// Training uses other priors than the learned ones, which predict best but do not train best. A small alpha makes
	// topics more distinct, and with a tiny eta a term could never enter a topic that lacks it.
	s.training = with(cmp.Or(float32(m.Alpha), 1/float32(l.topics)), cmp.Or(float32(m.Eta), max(eta, initialEta)))
	return s
}

// judge evaluates a held-out document by document completion. It adds its loss to s.stats, along with the statistics of
// an EM step for alpha and eta (see AlphaUsed).
func (s *step) judge(index []uint32, values []float32, weight float64) {
	p := &s.judging
	s.split(index, values)
	s.infer(&p.table, p.alpha, judgingSteps, 0)
	loss, tokens, mass := s.heldLoss(&p.table, p.alpha)
	ratios := sum(s.held.Ratios)
	var alphaUsed, etaExpected float64
	for k, scale := range p.scale {
		x := float64(s.sums[k]+float32(p.eta*ratios)) * float64(scale)
		alphaUsed += float64(x * float64(p.alpha[k]))
		etaExpected += float64(x * float64(s.theta[k]*p.terms*p.eta))
	}
	for i, x := range [...]float64{HeldLoss: loss, HeldTokens: tokens,
		AlphaUsed: alphaUsed, AlphaExpected: tokens * float64(p.alpha[0]) * float64(s.topics) / mass,
		EtaUsed: float64(p.eta*sum(s.theta)) * float64(ratios), EtaExpected: etaExpected} {
		s.stats[i] += float64(weight * x)
	}
}
