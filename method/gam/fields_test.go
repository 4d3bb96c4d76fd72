package gam

import (
	"slices"
	"sync"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/internal/storage/rowstore"
	"parley/method/gam/additive"
	"parley/method/linear"
	"parley/method/softmax"
	"parley/trainer"
)

// testBlock returns more than a chunk of rows for testLayout, in both forms. The first number is dense, and its missing
// indicator is listed. The second is coded, and is sometimes 0. Some rows have no category, or the weight 0.
func testBlock(outputs int) (*coded.Block, *batch.CSR) {
	var builder coded.Builder
	rows := &builder.Rows
	for i, x := range noise(1, additive.ChunkRows+300) {
		add := func(field int, column uint32, value float32) {
			if value == 0 {
				column = coded.NoColumn
			}
			number := []uint32{0, coded.NoColumn, 2, coded.NoColumn}[field]
			builder.Add(field, coded.Cells{Columns: []uint32{column}, Values: []float32{value}, Number: number}, nil)
		}
		add(0, 0, float32(1.2*x))
		add(1, 1, float32(i%11/10))
		add(2, 2, float32(i%13-6)/5)
		add(3, uint32(3+i%3), float32(min(1, i%17)))
		rows.Labels, rows.Weights = append(rows.Labels, float32(i%7%max(2, outputs))), append(rows.Weights, float32(i%5)/2)
		if outputs == 1 {
			rows.Exposure = append(rows.Exposure, float32(1+i%19)/8)
		}
	}
	b, sparse := builder.Finish(), new(batch.CSR)
	new(coded.Expander).Expand(sparse, b, 0, b.Rows())
	return b, sparse
}

// testWorkers returns workers in their first round, with a holdout, and the model that they train.
func testWorkers(t *testing.T, outputs int) (*workers, *additive.Model) {
	b := testLayout().Basis
	b.Axes[1].Bounded = true
	for i := range b.Terms {
		b.Terms[i].Penalties = slices.Repeat([]float32{1}, outputs)
	}
	p := &plan.Plan{Job: &job.Job{Data: job.Data{Holdout: 0.2}}, Train: &plan.Manifest{Rows: 1 << 20},
		Scaling: &scaling.Scaling{LabelScale: 1}}
	w := &workers{Method: Method{layout: newLayout(b, outputs, false)}, SparseWorkers: &trainer.SparseWorkers{Plan: p}}
	w.cells, w.cellsOnce = make([][]float64, outputs*len(b.Terms)), new(sync.Once)
	w.pulled = linalg.Singles(noise(2, w.parameters()))
	if outputs == 1 {
		loss := objective.Of("poisson").New(objective.Settings{})
		w.single = loss
		return w, &additive.Model{Locator: w.Locator, Single: linear.New(loss, nil)}
	}
	var err error
	if w.classes, err = softmax.New(softmax.Settings{Labels: []float32{0, 1, 2}}, nil); err != nil {
		t.Fatal(err)
	}
	return w, &additive.Model{Locator: w.Locator, Classes: w.classes}
}

func TestCodedBlockEqualsSparseRows(t *testing.T) {
	store := new(rowstore.Budget).NewStore(t.TempDir())
	defer store.Close()
	for _, outputs := range []int{1, 3} {
		w, model := testWorkers(t, outputs)
		w.task.measures = true
		b, rows := testBlock(outputs)
		p, trains := &pass{workers: w}, w.Plan.Members(plan.SetTrain, 0, nil)
		begin := func() { p.begin(w.pulled, []int{0, 2}, make([]float64, 3*len(w.pulled))) }
		sums := func() []float64 {
			_, n := w.linksOf(param.Span{Hi: param.Key(len(w.pulled))})
			links := make([]float64, n)
			p.end(links)
			return slices.Concat(p.sums, links, []float64{p.loss, p.weight})
		}
		begin()
		p.addCoded(b, b)
		got, d := sums(), new(design)
		d.add(w.Locator, w.curved, rows, trains)
		if item := store.PutOnDisk(d); item != nil { // it is nil if temporary files are in memory
			d = rowstore.Get(item, new(rowstore.Buffer[design]))
		}
		begin()
		p.margins = make([]float64, d.rows()*outputs)
		p.add(d)
		same(t, "the sums of a pass", got, sums())

		ofBlock, ofRows := metric.NewSummary(0), metric.NewSummary(0)
		model.EvaluateBlock(b, trains, w.pulled, ofBlock)
		model.Evaluate(rows, trains, w.pulled, ofRows)
		for name, want := range ofRows.Metrics() {
			same(t, name, []float64{ofBlock.Metrics()[name]}, []float64{want})
		}
	}
}

func TestCompactKeepsTheRowsOfEachColumn(t *testing.T) {
	rows := &batch.CSR{Labels: []float32{0, 0}, Offsets: []uint32{0, 2, 4},
		Columns: []uint32{70, 199, 99, 101}, Values: []float32{1, 2, 3, 4}}
	all, x := indexColumns(rows, 203), indexColumns(rows, 203)
	kept, groups := x.compact([]basis.Group{{First: 2, End: 100}, {First: 101, End: 200}})
	for i, g := range groups {
		want := [][3]uint32{{2, 99, largeGroup + 2}, {101, 199, largeGroup + 1}}[i]
		if want != [3]uint32{kept[g.First], kept[g.End-1], g.End - g.First} {
			t.Errorf("group %d has the columns %d", i, kept[g.First:g.End])
		}
	}
	for i, column := range kept {
		_, got := x.column(uint32(i))
		if _, want := all.column(column); !slices.Equal(got, want) {
			t.Errorf("column %d has the values %g, want %g", column, got, want)
		}
	}
}
