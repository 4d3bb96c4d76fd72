package boost

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
)

func TestKernelsHaveTheBitsOfTheirTwins(t *testing.T) {
	if !useSIMD {
		t.Skip("the processor runs only the portable kernels")
	}
	defer func() { useSIMD = true }()
	for name, run := range kernelCases {
		for n := 1; n < 300; n += 1 + n/10 {
			var results [2]any
			for i := range results {
				useSIMD = i == 0
				results[i] = run(rand.New(rand.NewPCG(1, uint64(n))), n)
			}
			if !reflect.DeepEqual(results[0], results[1]) {
				t.Errorf("%s differs for %d elements", name, n)
				break
			}
		}
	}
}

var kernelCases = map[string]func(r *rand.Rand, n int) any{
	"quantize": func(r *rand.Rand, n int) any {
		rows := generate(n, func() derivatives { return derivatives{float32(r.NormFloat64()), r.Float32()} })
		_, fixed := quantized(rows)
		return fixed
	},
	"thresholds": func(r *rand.Rand, n int) any {
		s, bins := randomNode(r, n)
		return []any{s.searchOrdered(bins[:n], bins[n]), s.score, s.left}
	},
	"pack": func(r *rand.Rand, n int) any {
		s, bins := randomNode(r, n)
		return s.pack(nil, buffer.View[int64](bins), 0)
	},
	"gather": func(r *rand.Rand, n int) any {
		dst := make([]uint64, n)
		gather(dst, generate(3*n, r.Uint64), generate(n, func() uint16 { return uint16(r.IntN(n)) }), 3)
		return dst
	},
	"accumulate": func(r *rand.Rand, n int) any {
		histogram, word := make([]sums, 400), r.Uint64()
		words := generate(n, func() uint64 { // with runs of equal ones
			word ^= uint64(r.IntN(4)/3) << r.IntN(64)
			return word
		})
		offsets := generate(1+n%wordColumns, func() int { return r.IntN(100) })
		accumulate(histogram, offsets, words, buffer.View[sums](generate(2*n, r.Uint64)))
		return histogram
	},
	"accumulate bundles": func(r *rand.Rand, n int) any {
		histogram := make([]sums, 100+maxCombinations)
		codes := generate(wordBundles*n, func() uint16 { return uint16(r.IntN(maxCombinations) * binBytes) })
		offsets := generate(1+n%wordBundles, func() int { return r.IntN(100) })
		accumulateBundles(histogram, offsets, buffer.View[uint64](codes), buffer.View[sums](generate(2*n, r.Uint64)))
		return histogram
	},
	"partition": func(r *rand.Rand, n int) any {
		rows, sides := slices.Clone(allRows[:n]), generate(byteBins, func() uint32 { return r.Uint32N(2) })
		return []any{partition(rows, make([]uint16, n), buffer.View[uint8](generate(n, r.Uint32)), sides), rows}
	},
	"add and subtract": func(r *rand.Rand, n int) any {
		dst := make([]int64, n)
		add(dst, generate(n, r.Int64), generate(n, r.Int64))
		subtract(dst, generate(n, r.Int64))
		return dst
	},
	"derive": func(r *rand.Rand, n int) any {
		dst, margins := make([]derivatives, n), generate(n, func() float64 { return 5 - r.ExpFloat64()*float64(n)/4 })
		labels := generate(n, func() float32 { return float32(r.IntN(3)) })
		sums, ok := fusedLoss{lossKind(1 + n%3), 2}.derive(dst, margins, labels, generate(n, r.Float32))
		return []any{sums, ok, buffer.View[uint64](dst)}
	},
}
