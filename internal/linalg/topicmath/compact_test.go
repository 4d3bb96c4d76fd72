package topicmath

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestCompactRowsKeepTheCounts(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, topics := range []int{1, 2, 7, 8, 9, 63, 64, 65, 100, 256, 257, 1000, MaxTopics} {
		var encoded []byte
		var want [][]float32
		for i := range 60 {
			entries := []int{0, 1, topics, rng.IntN(topics + 1), rng.IntN(topics/8 + 2)}[i%5]
			dense, unit := make([]float32, topics), math.Exp(40*rng.Float64()-15)
			for _, k := range rng.Perm(topics)[:min(entries, topics)] {
				dense[k] = float32(unit * math.Exp(20*rng.Float64()))
			}
			var rows SparseRows
			rows.AppendDense(slices.Clone(dense), Rounding{Scale: 1})
			encoded, want = AppendCompact(encoded, rows.Next(), topics), append(want, dense)
		}
		var bias, counts float64
		for _, dense := range want {
			row, rest, ok := CutCompact(encoded, topics)
			got := slices.Repeat([]float32{-1}, topics)
			if encoded = rest; !ok || !row.Expand(got) {
				t.Fatalf("%d topics: a row is rejected", topics)
			}
			portable, was := make([]float32, topics), scatters
			scatters = false
			row.Expand(portable)
			if scatters = was; !slices.Equal(got, portable) {
				t.Fatalf("%d topics: %v, but portably %v", topics, got, portable)
			}
			for k, n := range dense {
				if math.Abs(float64(got[k]-n)) > 0.126*float64(n) {
					t.Fatalf("%d topics: the count %v of topic %d has become %v", topics, n, k, got[k])
				} else if n > 0 {
					bias, counts = bias+float64(got[k]/n-1), counts+1
				}
			}
		}
		if len(encoded) > 0 || math.Abs(bias/counts) > 0.15/math.Sqrt(counts) {
			t.Errorf("%d topics: %d bytes are left, and the mean error is %v", topics, len(encoded), bias/counts)
		}
	}
}

func TestCompactRowsAreTheSameWithoutKernels(t *testing.T) {
	hasKernels := scatters
	defer func() { scatters = hasKernels }()
	rng := rand.New(rand.NewPCG(3, 4))
	for range 2000 {
		dense := make([]float32, 1+rng.IntN(300))
		unit, spread := math.Exp(100*rng.Float64()-70), 40*rng.Float64() // some rows span more than the codes do
		for range rng.IntN(2 * len(dense)) {
			dense[rng.IntN(len(dense))] = float32(unit * math.Exp(spread*rng.Float64()))
		}
		var rows SparseRows
		rows.AppendDense(dense, Rounding{Scale: 1})
		entries := rows.Next()
		scatters = hasKernels
		got := AppendCompact(nil, entries, len(dense))
		scatters = false
		if want := AppendCompact(nil, entries, len(dense)); !slices.Equal(got, want) {
			t.Fatalf("%d topics: %v, but portably %v", len(dense), got, want)
		}
	}
}

// Rounding to the nearest would give all these counts the same code.
func TestCloseCountsKeepTheirMean(t *testing.T) {
	const draws = 10_000
	mean, got := 0.0, make([]float32, 1)
	for i := range draws {
		var rows SparseRows
		rows.AppendDense([]float32{1.01 + 0.04*float32(i)/draws}, Rounding{Scale: 1})
		CompactRow(AppendCompact(nil, rows.Next(), 1)).Expand(got)
		mean += float64(got[0]) / draws
	}
	if math.Abs(mean-1.03) > 0.005 {
		t.Errorf("counts with the mean 1.03 have become %v", mean)
	}
}

func TestTinyCountsStayTinyAndPositive(t *testing.T) {
	var rows SparseRows
	rows.AppendDense([]float32{1e-8, 0, 1e6}, Rounding{Scale: 1})
	got := make([]float32, 3)
	if !CompactRow(AppendCompact(nil, rows.Next(), 3)).Expand(got) || !(got[0] > 0 && got[0] < 1e-3) || got[1] != 0 {
		t.Errorf("got %v", got)
	}
}

func TestMalformedCompactRows(t *testing.T) {
	const topics = 20 // a bitmap has 3 bytes
	for name, row := range map[string][]byte{
		"no head":           {1, 0},
		"too many entries":  append([]byte{21, 0, 127}, make([]byte, 24)...),
		"truncated":         {2, 0, 127, 1, 2, 248},
		"a topic beyond":    {1, 0, 127, 20, 248},
		"too many bits":     {3, 0, 127, 15, 0, 0, 248, 248, 248},
		"too few bits":      {3, 0, 127, 3, 0, 0, 248, 248, 248},
		"a bit of topic 20": {3, 0, 127, 3, 0, 16, 248, 248, 248},
	} {
		if r, _, ok := CutCompact(row, topics); ok && r.Expand(make([]float32, topics)) {
			t.Errorf("%s: %v is accepted", name, row)
		}
	}
}
