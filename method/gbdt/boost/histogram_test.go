package boost

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
	"parley/method/gbdt"
)

// TestHistogramOfLongRows compares rows of more than two strips with a loop over rows and columns.
func TestHistogramOfLongRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	feature := binning{Feature: gbdt.Feature{Numeric: true}, StatisticBins: 40}
	l := (&setup{Features: slices.Repeat([]binning{feature}, 2*stripWords*wordColumns+43), Rows: longRows, Leaves: 2}).layout()
	for _, units := range []scale{newScale(longRows, 1e4, 1e4), newLongScale(longRows, 1e4, 1e4)} {
		r, want := &request{scale: units, nodes: make([]leaf, 1)}, make([]sums, l.size())
		q, stride := r.quantizer(), wordColumns*l.words()
		var blocks []*block
		for _, n := range []int{chunkRows + 301, 0, 5, chunkRows} {
			bins := generate(n*stride, func() uint8 { return uint8(random.IntN(40)) })
			rows := generate(n, func() derivatives { return derivatives{random.Float32(), random.Float32()} })
			k := &block{rows: n, codes: []codes{{words: buffer.View[uint64](bins), rowBytes: stride}},
				trees: []blockTree{{derivatives: rows, order: make([]uint16, n)}}}
			k.reset(&k.trees[0], 0)
			blocks = append(blocks, k)
			for i, row := range rows {
				for c := range l.columns {
					bin := &want[l.offsets[c]+int(bins[i*stride+c])]
					*bin = bin.plus(q.of(row))
				}
			}
		}
		words := buffer.View[int64](want)
		if r.long {
			words = make([]int64, binWords(true)*len(want))
			r.empty(buffer.View[longBin](words), want)
		}
		if !slices.Equal(new(scratch).build(l, r, blocks), words) {
			t.Errorf("long bins %t: the histograms differ", r.long)
		}
	}
}

// TestPiecesBalanceTheCores gives each piece to the core that is free first, as parallel.Do does.
func TestPiecesBalanceTheCores(t *testing.T) {
	const blockRows = 1 << 15
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	tree := blockTree{order: make([]uint16, blockRows)}
	tree.spans = slices.Grow(tree.spans, 1)[:1]
	tree.spans[0][inBag].hi = blockRows
	blocks := slices.Repeat([]*block{{codes: make([]codes, 1), trees: []blockTree{tree}}}, 128)
	for _, cores := range []int{1, 2, 3, 8} {
		for nodes := 1; nodes <= 3; nodes++ {
			runtime.GOMAXPROCS(cores)
			pieces, total := cutPieces(slices.Repeat([]request{{nodes: make([]leaf, 1)}}, nodes), blocks, false)
			loads, sum := make([]int, cores), 0
			for _, p := range pieces {
				loads[slices.Index(loads, slices.Min(loads))] += (p.hi - p.lo) * blockRows
				sum += (p.hi - p.lo) * blockRows
			}
			if sum != total || cores*slices.Max(loads) > total+total/12 || cores == 1 && len(pieces) != nodes {
				t.Errorf("%d nodes of %d rows in all: %d pieces give the cores %v", nodes, total, len(pieces), loads)
			}
		}
	}
}
