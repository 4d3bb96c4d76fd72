package lda

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// counted returns parameters as the servers have them, with random counts.
func counted(terms, topics int) []float32 {
	rng, parameters := rand.New(rand.NewPCG(1, 2)), make([]float32, terms*topics+TailSize(topics))
	for i := range terms * topics {
		parameters[i] = float32(100 * math.Exp(-10*rng.Float64()))
	}
	tail := TailOf(parameters, topics)
	copy(tail.Alpha, slices.Repeat([]float32{0.5}, topics))
	*tail.Eta = 0.25
	return parameters
}

func TestUnfinishUndoesFinish(t *testing.T) {
	const terms, topics = 30, 3
	m, counts := New(topics), counted(terms, topics)
	saved := slices.Clone(counts)
	trainer.FinishAll(m, saved, TailSize(m.topics))
	sum := float32(0)
	for term := range terms {
		sum += saved[term*topics+1]
	}
	if math.Abs(float64(sum)-1) > 1e-6 {
		t.Errorf("a topic sums to %v", sum)
	}
	m.Unfinish(saved[:terms*topics], saved[terms*topics:], terms)
	for i, want := range counts[:terms*topics] {
		if math.Abs(float64(saved[i]-want)) > 1e-4 {
			t.Fatalf("count %d is %v, want %v", i, saved[i], want)
		}
	}
}

// TestCompletion has two topics without common terms, for which the shares are (count + alpha) / (tokens + 2·alpha).
func TestCompletion(t *testing.T) {
	weights := append([]float32{0.5, 0, 0.5, 0, 0, 1}, counted(0, 2)...)
	rows := &batch.CSR{Labels: []float32{0, 0}, Offsets: []uint32{0, 4, 4}, Columns: []uint32{0, 1, 2, 7}, Values: []float32{3, 2, 1, 9}}
	got := New(2).Transform(nil, rows, weights)
	for i, want := range []float64{5.5 / 7, 1.5 / 7, 0.5, 0.5} {
		if math.Abs(got[i]-want) > 1e-6 {
			t.Errorf("shares %v", got)
		}
	}
	// Of the tokens 0 0 0 1 1 2, it sees 0 0 1 and predicts 0 1 2.
	sum := metric.NewSummary(2)
	New(2).Evaluate(rows, func(int) bool { return true }, weights, sum)
	want := math.Pow(0.875*0.5*0.875*0.5*0.125, -1.0/3)
	if got := sum.Metrics()["perplexity"]; math.Abs(got-want) > 1e-5 || sum.Unknown != 1 {
		t.Errorf("perplexity %v, want %v; %d unknown", got, want, sum.Unknown)
	}
}

// BenchmarkTransform is of one document with 80 terms.
func BenchmarkTransform(b *testing.B) {
	for _, topics := range []int{50, 200, 1000} {
		b.Run(strconv.Itoa(topics), func(b *testing.B) {
			m, weights := New(topics), counted(8000, topics)
			trainer.FinishAll(m, weights, TailSize(topics))
			rows := &batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 80}}
			for i := range uint32(80) {
				rows.Columns, rows.Values = append(rows.Columns, 100*i), append(rows.Values, float32(1+i%3))
			}
			var shares []float64
			for b.Loop() {
				shares = m.Transform(shares[:0], rows, weights)
			}
		})
	}
}
