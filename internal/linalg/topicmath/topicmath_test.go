package topicmath

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func draw(rng *rand.Rand, n, padded int) []float32 {
	x := make([]float32, padded)
	for i := range n {
		x[i] = float32(math.Exp(-12 * rng.Float64()))
	}
	return x
}

// document returns some of the 500 terms of a table.
func document(rng *rand.Rand, n, topics int) (t *Terms, index []uint32, table []float32) {
	for _, i := range rng.Perm(500)[:n] {
		index = append(index, uint32(i))
	}
	t = new(Terms)
	t.Set(index, draw(rng, n, n), topics)
	return t, index, draw(rng, 500*topics+7, 500*topics+7)
}

// gramOf returns AᵀA of a random matrix.
func gramOf(rng *rand.Rand, n int) []float64 {
	gram := make([]float64, n*n)
	for range 20 {
		row := draw(rng, n, n)
		for i := range gram {
			gram[i] += float64(row[i/n]) * float64(row[i%n])
		}
	}
	return gram
}

func TestPortableKernelsGiveTheSameBits(t *testing.T) {
	if !useSIMD {
		t.Skip("no SIMD")
	}
	defer func() { useSIMD = true }()
	for _, topics := range []int{1, 7, 8, 9, 50} {
		for terms := range 10 {
			var results [2][]float32
			for i := range results {
				useSIMD = i == 0
				rng := rand.New(rand.NewPCG(uint64(topics), uint64(terms)))
				doc, _, table := document(rng, terms, topics)
				theta, sums, other := draw(rng, topics, Padded(topics)), make([]float32, Padded(topics)), draw(rng, len(table), len(table))
				total := doc.Expect(sums, table, theta, 0.01)
				doc.Gather(sums, other)
				doc.Scatter(table, theta)
				Blend(table, table, other, 1e-9, 1e-10)
				shares, weights := make([]float32, terms*len(sums)), make([]float32, terms)
				for range 2 {
					Assign(shares, sums, weights, other[:len(shares)], slices.Repeat([]float32{0.5, 1, 7}, 3)[:terms], theta)
				}
				x := draw(rng, topics*Lanes, topics*Lanes)
				change, largest := NewLeastSquares(gramOf(rng, topics), topics, 0.1).Sweep(x, draw(rng, len(x), len(x)))
				results[i] = slices.Concat(sums, doc.Ratios, table, shares, weights, x, []float32{total, change, largest})
			}
			if !slices.Equal(results[0], results[1]) {
				t.Errorf("%d topics, %d terms: the results differ", topics, terms)
			}
		}
	}
}

// TestExpectKeepsTokens: the responsibilities of a term add up to its count.
func TestExpectKeepsTokens(t *testing.T) {
	const topics = 13
	rng := rand.New(rand.NewPCG(1, 2))
	doc, index, table := document(rng, 21, topics)
	theta, sums, counts := draw(rng, topics, Padded(topics)), make([]float32, Padded(topics)), make([]float32, len(table))
	doc.Expect(sums, table, theta, 0)
	doc.Scatter(counts, theta)
	for i, x := range counts {
		table[i] *= x
	}
	byTopic := make([]float64, topics)
	for i, term := range index {
		sum := 0.0
		for k, x := range table[term*topics:][:topics] {
			sum += float64(x)
			byTopic[k] += float64(x)
		}
		if math.Abs(sum/float64(doc.Counts[i])-1) > 1e-5 {
			t.Errorf("term %d: %v of %v", term, sum, doc.Counts[i])
		}
	}
	for k, want := range byTopic {
		if got := float64(sums[k] * theta[k]); math.Abs(got/want-1) > 1e-5 {
			t.Errorf("topic %d: %v, want %v", k, got, want)
		}
	}
}

func TestPackAndUnpack(t *testing.T) {
	defer func(was bool) { useSIMD = was }(useSIMD)
	const terms, eta, weight = 6, 0.25, 3
	for _, useSIMD = range slices.Compact([]bool{useSIMD, false}) {
		for seed := range uint64(200) {
			rng := rand.New(rand.NewPCG(seed, 5))
			topics := 1 + rng.IntN(70)
			doc, index, table := document(rng, terms, topics)
			counts, scale := draw(rng, topics, topics), draw(rng, topics, topics)
			scale[rng.IntN(topics)] = 0
			least, width := counts[rng.IntN(topics)], 0
			var s Selection
			s.Set(counts, scale, least)
			want, wantTable := []float32(nil), slices.Clone(table)
			for i, term := range index {
				for k := range topics {
					if at := int(term)*topics + k; counts[k] >= least && scale[k] > 0 {
						want = append(want, (table[at]+eta)*scale[k])
						wantTable[at] += float32(float32(weight*doc.Counts[i]) * want[len(want)-1])
					}
				}
				want = append(want, make([]float32, Padded(len(want))-len(want))...)
				width = len(want) / (i + 1)
			}
			packed := slices.Repeat([]float32{1}, terms*width+8)[:terms*width]
			s.Pack(packed, table, doc, terms, eta)
			s.Unpack(table, packed, doc, terms, weight)
			if !slices.Equal(packed, want) || !slices.Equal(table, wantTable) {
				t.Fatalf("seed %d, SIMD %v: topics %v of %d: packed %v, want %v", seed, useSIMD, s.Topics, topics, packed, want)
			}
		}
	}
}

// TestAssignLeavesTokenOut: the topics of a document's only token do not reinforce themselves, and those of two do.
func TestAssignLeavesTokenOut(t *testing.T) {
	table, prior := []float32{0.3, 0.1, 7: 0}, []float32{0.5, 0.5, 7: 0}
	// The share x of a term that occurs twice solves x/(1-x) = 3(x+0.5)/(1.5-x).
	for count, want := range map[float32]float64{1: 0.75, 2: math.Sqrt(0.75)} {
		shares, topics := make([]float32, 8), make([]float32, 8)
		for range 30 {
			Assign(shares, topics, []float32{0}, table, []float32{count}, prior)
		}
		if math.Abs(float64(shares[0])-want) > 1e-5 || math.Abs(float64(topics[1]/count)-(1-want)) > 1e-5 {
			t.Errorf("count %v: shares %v, topics %v", count, shares, topics)
		}
	}
}

// TestSolveIsOptimal checks the Karush-Kuhn-Tucker conditions.
func TestSolveIsOptimal(t *testing.T) {
	const n, l2 = 9, 0.01
	rng := rand.New(rand.NewPCG(3, 4))
	gram, x, b := gramOf(rng, n), make([]float32, n*Lanes), draw(rng, n*Lanes, n*Lanes)
	NewLeastSquares(gram, n, l2).Solve(x, b, 1e-7, 1000)
	for at, own := range x {
		gradient := l2*float64(own) - float64(b[at])
		for j := range n {
			gradient += gram[at/Lanes*n+j] * float64(x[j*Lanes+at%Lanes])
		}
		if own < 0 || gradient < -1e-4 || own > 0 && gradient > 1e-4 {
			t.Fatalf("element %d is %v, with the gradient %v", at, own, gradient)
		}
	}
}

// BenchmarkExpect reports the products and sums per second, of a document with 80 terms.
func BenchmarkExpect(b *testing.B) {
	for _, topics := range []int{20, 50, 200, 1000} {
		b.Run(fmt.Sprint(topics), func(b *testing.B) {
			rng := rand.New(rand.NewPCG(1, 2))
			doc, _, table := document(rng, 80, topics)
			theta, sums := draw(rng, topics, Padded(topics)), make([]float32, Padded(topics))
			for b.Loop() {
				doc.Expect(sums, table, theta, 0.01)
			}
			b.ReportMetric(4*80*float64(topics*b.N)/b.Elapsed().Seconds()/1e9, "GFLOP/s")
		})
	}
}
