package lda

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/topicmath"
	"parley/internal/rows/batch"
)

// zipfBlock returns documents with both frequent and rare terms.
func zipfBlock(documents, terms int) *batch.Block {
	rng, b := rand.New(rand.NewPCG(3, 4)), &batch.Block{Offsets: []uint32{0}, Labels: make([]float32, documents)}
	ranks := rng.Perm(terms)
	for term := range terms + 1 {
		b.Columns = append(b.Columns, uint32(term))
	}
	for range documents {
		for term := range terms + 1 {
			if term == terms || rng.IntN(1+ranks[term]) < 4 {
				b.Index, b.Values = append(b.Index, uint32(term)), append(b.Values, float32(1+rng.IntN(3)))
			}
		}
		b.Offsets = append(b.Offsets, uint32(len(b.Index)))
	}
	return b
}

func TestSparseAndDenseCountsLearnTheSame(t *testing.T) {
	const terms, topics = 300, 40
	l := NewLearner(&job.Job{Model: job.Model{Topics: topics}, Run: job.Run{Epochs: 1, Batch: 60, Workers: 1}}, 60, terms, 1)
	l.heldShare = 0.2
	b, dense := zipfBlock(60, terms), counted(terms, topics)
	copy(TailOf(dense, topics).Totals, slices.Repeat([]float32{3000}, topics))
	var rows topicmath.SparseRows
	for row := range slices.Chunk(dense[:terms*topics], topics) {
		start := len(rows)
		rows.AppendDense(row, topicmath.Rounding{Scale: 1, Least: 5})
		topicmath.Expand(row, rows.At(uint32(start)))
	}
	pulled := [][]float32{rows, slices.Concat(dense[terms*topics:], make([]float32, TailSize(topics)))}
	parts, loss, err := l.LearnPacked(b, [][]uint32{b.Columns[:terms], nil}, pulled, func(n int) []float32 { return make([]float32, n) })
	want, wantLoss := l.Learn(b, dense)
	if err != nil || loss != wantLoss || loss == 0 {
		t.Fatalf("held-out loss %v, want %v: %v", loss, wantLoss, err)
	}
	rows = parts[0]
	tokens, difference := float64(linalg.Sum(want[:terms*topics])), 0.0
	for row := range slices.Chunk(want[:terms*topics], topics) {
		topicmath.AddEntries(row, rows.Next(), -1)
		for _, n := range row {
			difference += math.Abs(float64(n))
		}
	}
	if difference > 0.1*tokens { // the sweeps take the terms in another order
		t.Errorf("the expected counts of %.0f tokens differ by %.0f", tokens, difference)
	}
}

func TestMalformedPullsAreRejected(t *testing.T) {
	const topics = 8
	l := NewLearner(&job.Job{Model: job.Model{Topics: topics}, Run: job.Run{Epochs: 1, Batch: 1, Workers: 1}}, 1, 1, 1)
	b, beyond := zipfBlock(1, 1), math.Float32frombits(math.Float32bits(1)|topics)
	for _, rows := range [][]float32{{}, {2, 1}, {1, 1, 0}, {1, beyond}, {6, 1, 1, 1, 1, 1, beyond}} {
		tail := make([]float32, 2*TailSize(topics))
		TailOf(tail[:TailSize(topics)], topics).Totals[0] = 1
		if _, _, err := l.LearnPacked(b, [][]uint32{{0}, nil}, [][]float32{rows, tail}, func(n int) []float32 { return make([]float32, n) }); err == nil {
			t.Errorf("%v is accepted", rows)
		}
	}
}
