package topk

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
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
		for _, blockSize := range []int{100, len(vectors)} {
			x := indexOf(vectors, items, blockSize)
			for _, k := range []int{1, 20, math.MaxInt} {
				for i, together := range x.Top(queries, k) {
					alone, want := x.Top(queries[i:i+1], k)[0], sortAll(vectors, items, queries[i], k)
					if !slices.Equal(together, want) || !slices.Equal(alone, want) {
						t.Fatalf("%s, blocks of %d, top %d, query %d: got %.60v, and alone %.60v, want %.60v", name, blockSize,
							k, i, fmt.Sprint(together), fmt.Sprint(alone), fmt.Sprint(want))
					}
				}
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
	for _, store := range []Store{nil, slices.Clone[[]float32]} {
		block, got := NewBlock(5, len(vectors), func(i int) []float32 { return vectors[i] }, store), make([]float32, 5)
		for i, want := range vectors {
			if block.Vector(got, i); !slices.Equal(got, want) {
				t.Fatalf("vector %d is %v, want %v", i, got, want)
			}
		}
	}
}

func TestCodesAreWithinHalfAStep(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, scale := range []float64{1e-40, 1e-30, 1, 1e37} {
		values, codes := draw(1, 1000, func(int) float64 { return scale * r.NormFloat64() })[0], make([]int8, 1000)
		step := float64(quantize(codes, values))
		for i, y := range values {
			if off := math.Abs(float64(y)/step - float64(codes[i])); off > 0.5001 {
				t.Fatalf("%g has the code %d at a step of %g", y, codes[i], step)
			}
		}
	}
}
