package boost

import (
	"context"
	"errors"
	"slices"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// codedProblem gives the rows of a problem only as coded blocks.
type codedProblem struct {
	*problem
	cells map[string][]float64
}

func (codedProblem) BlockRows() int64 { return 3 * testShardRows }

func (codedProblem) Load(context.Context, param.ShardID, *batch.RowBuffer) (*batch.CSR, error) {
	return nil, errors.New("sparse rows were loaded")
}

func (p codedProblem) LoadBlock(_ context.Context, shards []plan.Shard) (*coded.Block, error) {
	applier, err := p.transform.Bind(testColumns)
	if err != nil {
		return nil, err
	}
	var builder coded.Builder
	for _, s := range shards {
		cells := map[string][]float64{}
		for name, column := range p.cells {
			cells[name] = column[s.FirstRow:][:s.Rows]
		}
		applier.ApplyFields(&builder, batchOf(cells, applier.Want()))
	}
	b := builder.Finish()
	b.FirstRow = shards[0].FirstRow
	return b, nil
}

func TestCodedBlocksGiveTheModelOfSparseRows(t *testing.T) {
	defer func(rows int64) { codedRows = rows }(codedRows)
	codedRows = 0
	for _, x := range append([]recipe{
		{loss: "poisson", features: "hnod", exposed: true, keys: "model.trees=3 data.offset=weight"},
		{loss: "squared", features: "xn", keys: "model.trees=3 model.bins=600"},
		{loss: "logistic", features: "nw", weighted: true,
			keys: "model.trees=4 model.class_weight=balanced data.holdout=0.2 run.stop.patience=1"},
	}, busyRecipes...) {
		x.rows = 1100
		p := newProblem(t, x)
		want, got := p.newCluster(t).train(t), newCluster(t, p.plan, codedProblem{p, p.draw()}).train(t)
		if !sameBits(got, want) || !slices.Equal(got.booster.stopper.scores, want.booster.stopper.scores) {
			t.Errorf("%+v: the models or their validation scores differ", x)
		}
	}
}

func TestPendingRowsKeepLargeCategories(t *testing.T) {
	for _, last := range []uint32{1<<16 - 1, 1 << 16, 1 << 23} {
		e := &encoder{layout: new(layout), tallied: []talliedFeature{{bins: make([]uint8, last+1)}}}
		list := e.carvePending(&arena{memory: make([]byte, 2*cacheLine), rows: 5}).categories[0]
		want := []uint32{7, last - 1, 0, last}
		list.store(0, want[:1])
		list.store(1, want[1:])
		if got := list.load(nil, len(want)); !slices.Equal(got, want) {
			t.Errorf("the categories are %d, want %d", got, want)
		}
	}
}

func TestCodedBlocksGiveTheFoldsOfATimeline(t *testing.T) {
	defer func(rows int64) { codedRows = rows }(codedRows)
	codedRows = 0
	p := newProblem(t, recipe{loss: "mse", features: "an", rows: 1100, keys: "model.leaves=4"})
	p.reshape(t, func(s *setup) {
		s.Timeline = newTimeline("", 1, timesOf(p.all, p.transform.Layout().Spans()[1]), false) // some rows lack it
		s.Trees, s.Folds, s.Level = 5, []int{0, 1, latestFold}, quadraticLevel
	})
	want, got := p.newCluster(t).train(t).booster, newCluster(t, p.plan, codedProblem{p, p.draw()}).train(t).booster
	if scores := got.stopper.scores; !slices.Equal(scores, want.stopper.scores) || scores[0] == 0 ||
		!slices.Equal(got.level.scores, want.level.scores) || !slices.Equal(got.period.scores, want.period.scores) {
		t.Errorf("the validation scores are %v, want %v", scores, want.stopper.scores)
	}
}
