package boost

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
	"parley/method/gbdt"
)

// TestSparseRowsGiveTheSameHistogram mixes blocks that mostly have the usual codes with a dense and an empty one.
func TestSparseRowsGiveTheSameHistogram(t *testing.T) {
	const bins = 9
	random := rand.New(rand.NewPCG(1, 2))
	feature := binning{Feature: gbdt.Feature{Numeric: true}, StatisticBins: bins}
	e := &encoder{layout: newLayout(slices.Repeat([]binning{feature}, leastSparseColumns+3), 0)}
	stride := wordColumns * e.words()
	var blocks []*block
	for i, n := range []int{0, 700, 300, maxBlockRows} {
		cells := make([]uint8, n*stride)
		for at := range cells {
			cells[at] = uint8(at % stride % bins)
			if i == 2 || random.IntN(20) == 0 {
				cells[at] = uint8(random.IntN(bins))
			}
		}
		rows := generate(n, func() derivatives { return derivatives{random.Float32() - 0.5, random.Float32()} })
		k := &block{rows: n, codes: []codes{{words: buffer.View[uint64](cells), rowBytes: stride, memoryLimit: 1 << 40}},
			trees: []blockTree{{derivatives: rows, order: make([]uint16, n)}}}
		k.reset(&k.trees[0], 0)
		k.trees[0].spans[0][inBag].lo = int32(n / 3)
		blocks = append(blocks, k)
	}
	r := &request{scale: newScale(1e5, 1e5, 1e5), nodes: make([]leaf, 1)}
	want := new(scratch).build(e.layout, r, blocks)
	for i, k := range blocks {
		k.codes[0].sparse = e.listUnusual(k, &k.codes[0])
		if listed := k.codes[0].sparse != nil; listed != (i%2 == 1) {
			t.Errorf("block %d has a sparse form: %t", i, listed)
		}
	}
	if !slices.Equal(new(scratch).build(e.layout, r, blocks), want) {
		t.Error("the histograms differ")
	}
}
