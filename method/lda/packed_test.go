package lda

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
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

// padded returns the words of a response with the given rows.
func padded(rows []byte) []float32 {
	words := make([]float32, (len(rows)+3)/4)
	copy(buffer.View[byte](words), rows)
	return words
}

func TestSparseAndDenseCountsLearnTheSame(t *testing.T) {
	const terms, topics = 300, 40
	l := NewLearner(&job.Job{Model: job.Model{Topics: topics}, Run: job.Run{Epochs: 1, Batch: 60, Workers: 1}}, 60, terms, 1)
	l.heldShare = 0.2
	b, dense := zipfBlock(60, terms), counted(terms, topics)
	copy(TailOf(dense, topics).Totals, slices.Repeat([]float32{3000}, topics))
	var compact []byte
	for row := range slices.Chunk(dense[:terms*topics], topics) {
		var rows topicmath.SparseRows
		rows.AppendDense(row, topicmath.Rounding{Scale: 1, Least: 5})
		start := len(compact)
		compact = topicmath.AppendCompact(compact, rows.Next(), topics)
		topicmath.CompactRow(compact[start:]).Expand(row)
	}
	pulled := [][]float32{padded(compact), slices.Concat(dense[terms*topics:], make([]float32, TailSize(topics)))}
	parts, loss, err := l.LearnPacked(b, [][]uint32{b.Columns[:terms], nil}, pulled, func(n int) []float32 { return make([]float32, n) })
	want, wantLoss := l.Learn(b, dense)
	if err != nil || loss != wantLoss || loss == 0 {
		t.Fatalf("held-out loss %v, want %v: %v", loss, wantLoss, err)
	}
	rows := topicmath.SparseRows(parts[0])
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
	b := zipfBlock(1, 1)
	for _, rows := range [][]byte{{}, {2, 0, 127, 3}, {0, 0, 0, 0, 0}, {1, 0, 127, 0, 248}, {1, 0, 127, 3, 248}} {
		tail := make([]float32, 2*TailSize(topics))
		TailOf(tail[:TailSize(topics)], topics).Totals[0] = 1
		if _, _, err := l.LearnPacked(b, [][]uint32{{0}, nil}, [][]float32{padded(rows), tail}, func(n int) []float32 { return make([]float32, n) }); err == nil {
			t.Errorf("%v is accepted", rows)
		}
	}
}

func TestReportedLossIsTheMeanOfAPassInAnyOrder(t *testing.T) {
	l := NewLearner(&job.Job{Model: job.Model{Topics: 2}}, 200, 10, 2)
	long, short := [2]float32{1500, 3000}, [2]float32{700, 100} // the loss and the tokens of the held-out documents
	for _, batches := range [][][2]float32{{long, short}, {short, long}} {
		tail, sum := TailOf(make([]float32, TailSize(2)), 2), 0.0
		tail.Progress[PassTokens], tail.Progress[PreviousLoss] = 3100, 3
		for _, held := range batches {
			s := new(step)
			s.stats[HeldLoss], s.stats[HeldTokens] = float64(held[0]), float64(held[1])
			sum += l.reportedLoss(s, tail, 100)
			tail.Progress[HeldLoss] += held[0]
			tail.Progress[HeldTokens] += held[1]
		}
		if got, want := sum/200, 2200.0/3100; math.Abs(got-want) > 1e-9 {
			t.Errorf("the batches %v report %v, want %v", batches, got, want)
		}
	}
}
