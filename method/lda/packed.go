package lda

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// PackedBytes implements trainer.PackedLearner. It estimates the memory of two tables and the copies of the messages.
func (*Learner) PackedBytes(words int) int64 { return 4 * 20 * int64(words) }

// LearnPacked implements trainer.PackedLearner, and is Learn for sparse counts. The last range holds the Tail, which is
// dense and has a second slot for evidence, moves and WeightSums.
func (l *Learner) LearnPacked(b *batch.Block, offsets [][]uint32, pulled [][]float32, allocate func(int) []float32) ([][]float32, float64, error) {
	last, size := len(pulled)-1, TailSize(l.topics)
	if len(pulled[last]) != 2*size {
		return nil, 0, param.Errorf(param.Invalid, "range %d: a pull of %d parameters returned %d", last, 2*size, len(pulled[last]))
	}
	if l.Stopped(pulled[last][:size]) {
		return nil, 0, nil
	}
	tail, x := TailOf(pulled[last][:size], l.topics), <-l.memories
	defer func() { l.memories <- x }()
	x.terms = x.terms[:0]
	for id, rows := range pulled[:last] {
		if !x.locate(buffer.View[byte](rows), len(offsets[id])) {
			return nil, 0, param.Errorf(param.Invalid, "range %d: the counts of %d terms are malformed", id, len(offsets[id]))
		}
	}
	if l.startsAtRandom(tail) {
		l.drawSparse(x, b.Columns[:len(x.terms)])
	}
	b = l.withRelativeWeights(b, (*[WeightSums]float32)(pulled[last][2*size-WeightSums:]))
	x.begin(b)
	s := l.newStep(x.table, tail)
	defer l.scratch.Put(s.document)
	s.sparse, s.expected = x, x.expected
	moves := l.learnAndReorganize(s, b, tail, pulled[last][size:2*size-WeightSums])
	loss := l.finish(s, tail, b.Rows())
	parts := x.contribution(offsets[:last], moves, pulled[last], allocate) // which also clears the expected counts
	if x.malformed {
		return nil, 0, param.Errorf(param.Invalid, "the pulled counts are malformed: they have more than %d topics", l.topics)
	}
	return parts, loss, nil
}

// WeightSums is the number of floats at the end of the tail's second slot. They are the sum of the sample weights in
// the first pass, and the number of those weights that were positive.
const WeightSums = 2

// withRelativeWeights returns the batch with its sample weights divided by their mean so far, since the priors are
// measured in unweighted tokens. It overwrites sums with the batch's contribution to them.
func (l *Learner) withRelativeWeights(b *batch.Block, sums *[WeightSums]float32) *batch.Block {
	var weight, rows float64
	for i := range b.Rows() {
		if w := batch.Weight(b.Weights, i); w > 0 && b.Round < l.perEpoch {
			weight, rows = weight+w, rows+1
		}
	}
	mean := (float64(sums[0]) + weight) / (float64(sums[1]) + rows)
	sums[0], sums[1] = float32(weight), float32(rows)
	if mean == 1 || !(mean > 0) {
		return b
	}
	relative := *b
	relative.Weights = make([]float32, b.Rows())
	for i := range relative.Weights {
		relative.Weights[i] = float32(batch.Weight(b.Weights, i) / mean)
	}
	return &relative
}

// drawSparse replaces the pulled counts by the random initial ones.
func (l *Learner) drawSparse(x *sparseBatch, columns []uint32) {
	var rows topicmath.SparseRows
	row := make([]float32, RandomTopics(l.topics))
	for _, column := range columns {
		l.draw(row, column)
		rows.AppendDense(row, topicmath.Rounding{Scale: 1})
	}
	for i := range x.terms {
		x.terms[i].counts = topicmath.AppendCompact(nil, rows.Next(), l.topics)
	}
}

// learnAndReorganize is like learnBatch, but also does its round's part of reorganizing the topics. It overwrites slot,
// the tail's second, with the batch's evidence or, in a round that reorganizes, with the length of the moves followed
// by the moves.
func (l *Learner) learnAndReorganize(s *step, b *batch.Block, tail Tail, slot []float32) (moves Moves) {
	gathered := evidenceOf(slices.Clone(slot), l.topics)
	clear(slot)
	switch gathers, reorganizes := Schedule(l.job, l.perEpoch, b.Round); {
	case gathers:
		s.evidence = evidenceOf(slot, l.topics)
	case reorganizes && b.Worker == 0 && b.Rows() > 0 && tail.Progress[Phase] == Converging:
		s.overlaps = newOverlaps(l.topics)
	}
	l.learnBatch(s, b, tail)
	if s.overlaps != nil && !s.sparse.malformed {
		terms := termOverlaps(s.sparse.terms, s.training.scale)
		moves = chooseMoves(gathered.rate(tail.Totals, terms, s.overlaps, float64(linalg.Sum(b.Values))/float64(b.Rows())))
		slot[0] = float32(copy(slot[1:], moves))
	}
	return moves
}
