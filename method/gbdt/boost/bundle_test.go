package boost

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
	"parley/method/gbdt"
)

func TestBundlesDoNotChangeTheModel(t *testing.T) {
	defer func(rows int64) { bundleLeafRows = rows }(bundleLeafRows)
	for _, x := range []recipe{
		{loss: "logistic", features: "hxw", keys: "model.trees=3 data.holdout=0.2 run.stop.patience=1"},
		{loss: "softmax", features: "wbh", weighted: true, keys: "model.trees=2 model.column_fraction=0.7"},
		{loss: "squared", features: "wh", keys: "optimizer.rate=1 model.leaves=4"}, // with several fits
	} {
		x.rows = 2500
		p := newProblem(t, x)
		bundleLeafRows = math.MaxInt32
		want := p.newCluster(t).train(t)
		bundleLeafRows = 0
		if s := want.booster.setup; len(s.chooseBundles(s.layout())) == 0 {
			t.Fatalf("%+v has no bundles", x)
		}
		got := p.newCluster(t).train(t)
		if !sameBits(got, want) || !slices.Equal(got.booster.stopper.scores, want.booster.stopper.scores) {
			t.Errorf("%+v: the models or their validation scores differ", x)
		}
	}
}

func TestBundlesAreSpreadBeforeTheirCountsOverflow(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	l := newLayout(slices.Repeat([]binning{{Feature: gbdt.Feature{Numeric: true}, StatisticBins: 4}}, 15), 1)
	var bundles []bundle
	for i := range 5 {
		bundles = append(bundles, bundle{columns: [3]int{i, i + 5, i + 10}})
	}
	l.arrange(bundles)
	books := slices.Repeat([]codebook{{combinations: []uint64{0x010203, 0x020003}}}, len(bundles))
	r := &request{scale: newLongScale(maxRows, 1, 1), nodes: make([]leaf, 1)}
	for _, n := range []int{9, 3 * r.capacity()} {
		stored := generate(8*n, func() uint16 { return uint16(binBytes * random.IntN(2)) })
		k := &block{rows: n, codes: []codes{{words: buffer.View[uint64](stored), books: books}},
			trees: []blockTree{{derivatives: make([]derivatives, n), order: make([]uint16, n)}}}
		k.reset(&k.trees[0], 0)
		want := make([]longBin, l.size())
		for row := range n {
			for c := range l.columns {
				combination := books[0].combinations[stored[8*row+c%5]/binBytes]
				want[l.offsets[c]+int(uint8(combination>>(c/5*8)))].rows++
			}
		}
		if !slices.Equal(buffer.View[longBin](new(scratch).build(l, r, []*block{k})), want) {
			t.Errorf("the histogram of %d rows is wrong", n)
		}
	}
}
