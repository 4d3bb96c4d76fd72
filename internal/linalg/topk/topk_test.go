package topk

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
)

// indexOf returns an index of blocks of the given size, in which vector i has the item items[i].
func indexOf(vectors [][]float32, items []uint32, blockSize int) *Index {
	var parts []Part
	for first := 0; first < len(vectors); first += blockSize {
		n := min(blockSize, len(vectors)-first)
		block := NewBlock(len(vectors[0]), n, func(i int) []float32 { return vectors[first+i] }, nil)
		block.Quantize()
		parts = append(parts, Part{block, items[first : first+n]})
	}
	return NewIndex(parts)
}

// compactIndexOf is indexOf for compact blocks. It also returns the vectors as these have rounded them.
func compactIndexOf(vectors [][]float32, items []uint32, blockSize int) (x *Index, rounded [][]float32) {
	var parts []Part
	builder := CompactBuilder{Dim: len(vectors[0])}
	for first := 0; first < len(vectors); first += blockSize {
		n := min(blockSize, len(vectors)-first)
		for _, v := range vectors[first : first+n] {
			builder.Add(v)
		}
		block := builder.Finish(nil)
		parts = append(parts, Part{block, items[first : first+n]})
		for i := range n {
			rounded = append(rounded, make([]float32, builder.Dim))
			block.Vector(rounded[first+i], i)
		}
	}
	return NewIndex(parts), rounded
}

// sortAll is Index.Top by scoring and sorting all items.
func sortAll(vectors [][]float32, items []uint32, q Query, k int) []Scored {
	all := []Scored{}
	for i, item := range items {
		if item == None || q.Admits != nil && !q.Admits(item) {
			continue
		}
		s := Scored{Item: item}
		for j, x := range q.Vector {
			s.Score += float32(x * vectors[i][j])
		}
		all = append(all, s)
	}
	slices.SortFunc(all, Compare)
	return all[:min(k, len(all))]
}

func draw(n, dim int, element func(row int) float64) [][]float32 {
	vectors := make([][]float32, n)
	for i := range vectors {
		for range dim {
			vectors[i] = append(vectors[i], float32(element(i)))
		}
	}
	return vectors
}

func unit(vectors [][]float32) [][]float32 {
	for _, v := range vectors {
		norm := Norm(v)
		for j := range v {
			v[j] /= norm
		}
	}
	return vectors
}

func TestTopEqualsSorting(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	normal := func(mean, deviation float64) func(int) float64 {
		return func(int) float64 { return mean + deviation*r.NormFloat64() }
	}
	// Near ties leave no slack to either bound on a score: that by the norm, and that by the rounded elements.
	for name, vectors := range map[string][][]float32{
		"one":            {{2}},
		"unit length":    unit(draw(3000, 40, normal(0, 1))),
		"mapped":         unit(draw(1500, 200, normal(0, 1))),
		"ties":           draw(700, 2, func(int) float64 { return float64(r.IntN(5) - 2) }),
		"near ties":      draw(1280, 3, normal(1, 0.003)),
		"close":          draw(1280, 3, normal(1, 0.02)),
		"rising norms":   draw(1280, 1, func(row int) float64 { return 1 + 1e-6*float64(row) }),
		"long tail":      draw(2000, 8, func(row int) float64 { return r.NormFloat64() / float64(1+row) }),
		"negative":       draw(1280, 3, normal(-1, 0.01)),
		"near underflow": draw(500, 4, normal(0, 1e-38)),
	} {
		items := make([]uint32, len(vectors))
		for i, item := range r.Perm(len(vectors)) {
			items[i] = uint32(item)
			if i > 0 && r.IntN(10) == 0 {
				items[i] = None
			}
		}
		var queries []Query
		for i, vector := range draw(12, len(vectors[0]), normal(1, 0.7)) {
			queries = append(queries, Query{Vector: vector})
			if every := uint32(i * i * i); every > 0 {
				queries[i].Admits = func(item uint32) bool { return item%every == 1 }
			}
		}
		queries = append(queries, Query{Vector: make([]float32, len(vectors[0]))})
		for _, blockSize := range []int{100, len(vectors)} {
			t.Run(fmt.Sprint(name, ", blocks of ", blockSize), func(t *testing.T) {
				checkTop(t, indexOf(vectors, items, blockSize), vectors, items, queries)
				compact, rounded := compactIndexOf(vectors, items, blockSize)
				checkTop(t, compact, rounded, items, queries)
			})
		}
	}
}

func checkTop(t *testing.T, x *Index, vectors [][]float32, items []uint32, queries []Query) {
	t.Helper()
	for _, k := range []int{1, 20, math.MaxInt} {
		for i, together := range x.Top(queries, k) {
			alone, want := x.Top(queries[i:i+1], k)[0], sortAll(vectors, items, queries[i], k)
			if !slices.Equal(together, want) || !slices.Equal(alone, want) {
				t.Fatalf("top %d, query %d: got %.60s, and alone %.60s, want %.60s", k, i, fmt.Sprint(together),
					fmt.Sprint(alone), fmt.Sprint(want))
			}
		}
	}
}

func TestEmptyIndex(t *testing.T) {
	if got := NewIndex(nil).Top([]Query{{Vector: []float32{1}}}, 10); len(got) != 1 || len(got[0]) != 0 {
		t.Errorf("got %v, want one empty list", got)
	}
}

func TestBlockReturnsItsVectors(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	vectors := draw(70, 5, func(int) float64 { return r.NormFloat64() })
	for _, store := range []Store{nil, slices.Clone[[]byte]} {
		block, got := NewBlock(5, len(vectors), func(i int) []float32 { return vectors[i] }, store), make([]float32, 5)
		for i, want := range vectors {
			if block.Vector(got, i); !slices.Equal(got, want) {
				t.Fatalf("vector %d is %v, want %v", i, got, want)
			}
		}
	}
}

func TestCompactBlockRoundsOnce(t *testing.T) {
	const dim = 33
	r := rand.New(rand.NewPCG(1, 2))
	scales := []float64{1e-20, 1, 1e30}
	vectors := draw(150, dim, func(row int) float64 { return scales[row%3] * r.NormFloat64() })
	builder := CompactBuilder{Dim: dim}
	for _, v := range vectors {
		builder.Add(v)
	}
	first := builder.Finish(nil)
	for i := range slices.Backward(vectors) {
		builder.Copy(first, i)
	}
	second := builder.Finish(slices.Clone[[]byte])
	got, copied := make([]float32, dim), make([]float32, dim)
	for i, want := range vectors {
		first.Vector(got, i)
		second.Vector(copied, len(vectors)-1-i)
		largest := float64(max(slices.Max(want), -slices.Min(want)))
		for j := range want {
			if math.Abs(float64(got[j])-float64(want[j])) > 0x1.1p-23*largest || copied[j] != got[j] {
				t.Fatalf("element %d of vector %d is %g, and %g in a copy, want %g", j, i, got[j], copied[j], want[j])
			}
		}
	}
}

// The bounds hold where all errors have the same sign, and where the integers come closest to an overflow.
func TestBoundsHold(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, dim := range []int{1, 2, 7, 200, 5001} {
		vectors := draw(panelSize, dim, func(row int) float64 {
			return []float64{127, 126.49, 0.49, -126.51, 50 * r.NormFloat64()}[row%5]
		})
		builder := CompactBuilder{Dim: dim}
		for _, v := range vectors {
			v[0] = 127 // so that the step is about 1
			builder.Add(v)
		}
		block := builder.Finish(nil)
		q := block.quantized.Load()
		for _, x := range draw(9, dim, func(row int) float64 { return []float64{1, 1.4e-5, r.NormFloat64()}[row%3] }) {
			x[0] = 1
			rounded := roundQuery(x)
			var bounds, portable [panelSize]float32
			boundScores(&bounds, rounded.elements, q.codes, (*[panelSize]float32)(q.steps), rounded.margin)
			boundScoresPortable(&portable, rounded.elements, q.codes, (*[panelSize]float32)(q.steps), rounded.margin)
			if bounds != portable {
				t.Fatalf("length %d: the kernel gives %v, want %v", dim, bounds, portable)
			}
			for i, v := range vectors {
				block.Vector(v, i)
				if score := float32(float64(dot(x, v)) * rounded.scale); score > bounds[i] {
					t.Fatalf("length %d: vector %d has the scaled score %g, above its bound %g", dim, i, score, bounds[i])
				}
			}
		}
	}
}

// BenchmarkSingle searches vectors of unit length, for which only the 8-bit bound skips any.
func BenchmarkSingle(b *testing.B) {
	const dim = 200
	for _, n := range []int{2_000, 500_000} {
		r := rand.New(rand.NewPCG(1, 2))
		vectors := unit(draw(n, dim, func(int) float64 { return r.NormFloat64() }))
		x, _ := compactIndexOf(vectors, buffer.Sequence[uint32](n), BlockSize(dim))
		b.Run(fmt.Sprintf("vectors=%d/dim=%d", n, dim), func(b *testing.B) {
			b.SetBytes(int64(n * dim))
			for b.Loop() {
				x.Top([]Query{{Vector: vectors[r.IntN(n)]}}, 10)
			}
		})
	}
}
