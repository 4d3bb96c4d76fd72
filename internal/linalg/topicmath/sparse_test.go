package topicmath

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestRoundingHasTheSameBitsWithoutSIMD(t *testing.T) {
	if !useSIMD {
		t.Skip("no SIMD")
	}
	defer func() { useSIMD = true }()
	for _, topics := range []int{0, 1, 7, 8, 9, 50, MaxTopics} {
		var results [2]SparseRows
		for i := range results {
			useSIMD = i == 0
			rng, rows := rand.New(rand.NewPCG(uint64(topics), 1)), &results[i]
			for _, least := range []float32{0, 1e-3, 0.3} {
				rows.AppendDense(draw(rng, topics, topics), Rounding{Scale: 1.7, Least: least, Seed: rng.Uint32()})
				rows.AppendRounded(rows.At(0), Rounding{Scale: 0.9, Least: least, Seed: rng.Uint32()})
			}
		}
		if rest, ok := results[0].Skip(6, topics); !ok || len(rest) > 0 || !slices.Equal(results[0], results[1]) {
			t.Errorf("%d topics: %v, but portably %v", topics, results[0], results[1])
		}
	}
}

func TestRoundingKeepsNaNAndInf(t *testing.T) {
	var rows SparseRows
	nan, inf := float32(math.NaN()), float32(math.Inf(1))
	rows.AppendDense([]float32{nan, 0, inf, -1, nan, inf, 0}, Rounding{Scale: 1, Least: 0.1})
	if entries := rows.Next(); len(entries) != 4 {
		t.Errorf("got %v, want 4 entries", entries)
	}
}

func TestRoundingIsUnbiased(t *testing.T) {
	const draws = 20_000
	rng, counts := rand.New(rand.NewPCG(1, 2)), []float32{0, 0.002, 0.05, 1.0001, 0}
	var means [5]float64
	entries := 0
	for range draws {
		var rows SparseRows
		rows.AppendDense(slices.Clone(counts), Rounding{Scale: 1, Least: 0.1, Seed: rng.Uint32()})
		for _, entry := range rows.Next() {
			k, n := SplitEntry(entry)
			means[k] += float64(n) / draws
			entries++
		}
	}
	for k, tolerance := range []float64{0, 4e-4, 2e-3, 1e-5, 0} {
		if math.Abs(means[k]-float64(counts[k])) > tolerance || entries > 1.6*draws {
			t.Fatalf("%d entries with the means %v, for %v", entries, means, counts)
		}
	}
}

func TestSkipRejectsMalformedRows(t *testing.T) {
	topic3 := math.Float32frombits(math.Float32bits(1) | 3)
	for _, rows := range []SparseRows{{}, {-1}, {float32(math.NaN())}, {2, 1}, {4, 1, 1, 1, 1}, {1, topic3}} {
		if _, ok := rows.Skip(1, 3); ok {
			t.Errorf("%v is accepted", rows)
		}
	}
}

func TestExpand(t *testing.T) {
	defer func(was bool) { scatters = was }(scatters)
	rng := rand.New(rand.NewPCG(5, 6))
	for _, scatters = range []bool{scatters, false} {
		for _, topics := range []int{1, 5, 16, 17, 33, 100, MaxTopics} {
			for range 20 {
				var entries []float32
				want := slices.Repeat([]float32{-1}, topics+1) // the last is behind the row
				got := slices.Clone(want)
				for _, k := range rng.Perm(topics)[:1+rng.IntN(topics)] {
					want[k] = float32(1 + rng.IntN(1000))
					entries = append(entries, math.Float32frombits(math.Float32bits(want[k])|uint32(k)))
				}
				malformed := topics < MaxTopics && rng.IntN(2) == 0
				if malformed {
					entries = slices.Insert(entries, rng.IntN(len(entries)+1), math.Float32frombits(math.Float32bits(1)|uint32(topics)))
				}
				if ok := Expand(got[:topics], entries); ok == malformed || !slices.Equal(got, want) {
					t.Fatalf("with scatters %v: %v and %v, want %v", scatters, ok, got, want)
				}
			}
		}
	}
}
