package choice

import (
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

// classPlan returns the plan of softmax on documents.
func classPlan(t *testing.T, rows, columns, nonzeros int64, classes int, keys string) *plan.Plan {
	const file = "{data: {train: a.csv, label: y, text: {field: a}}, model: softmax, output: out}"
	j, err := job.Parse("a.yaml", []byte(file), strings.Fields(keys))
	if err != nil {
		t.Fatal(err)
	}
	m := &plan.Manifest{Rows: rows, Columns: columns, Shards: plan.Shards{{Rows: rows}}, Prepared: []byte{0}}
	m.Statistics = &scaling.Statistics{Rows: min(rows, 1<<17), Effective: 1, MeanWeight: 1, Rest: 1,
		Classes: make([]float64, classes), Used: columns, Nonzeros: float64(nonzeros)}
	for k := range classes {
		m.Labels = append(m.Labels, plan.Label{Value: float32(k)})
	}
	return plan.New(j, m)
}

func TestManyClasses(t *testing.T) {
	for _, c := range []struct {
		rows, columns, nonzeros int64
		classes                 int
		keys, want              string
	}{
		{300_000, 50_000, 10, 20, "", "quasi_newton, 1 folds"},
		{300_000, 50_000, 10, 100, "", "adagrad, 5 epochs, 1 workers, batch 60000, l2 0"},
		{300_000, 50_000, 10, 100, "model.l2=0.001", "quasi_newton, l2 0.001"},
		{300_000, 50_000, 10, 100, "run.workers=8", "quasi_newton, 1 folds"},
		{3_000_000, 50_000, 10, 100, "", "quasi_newton, 1 folds"},
		{300_000, 50_000, 10, 1000, "", "adagrad, 2 epochs, 1 workers, batch 60000, l2 0"},
		{3_000_000, 50_000, 10, 1000, "", "adagrad, 2 epochs, 6 workers, batch 62500, l2 0"},
		{300_000, 50_000, 10, 1000, "run.epochs=1", "adagrad, 1 epochs, 1 workers, batch 37500, l2 0"},
		{300_000, 50_000, 10, 1000, "run.batch=500", "adagrad, 5 epochs, 1 workers, batch 500, l2 0"},
		{300_000, 50_000, 10, 1000, "optimizer=quasi_newton", "quasi_newton, 1 folds"},
		{300_000, 50_000, 10, 10_000, "", "adagrad, 2 epochs, 1 workers, batch 3449, l2 0"},
		{300_000, 2000, 2000, 10_000, "", "quasi_newton, 1 folds"},
	} {
		j, _ := Of(nil, classPlan(t, c.rows, c.columns, c.nonzeros, c.classes, c.keys))
		if got := method(j); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// Noisy labels keep quasi_newton while it is affordable, and get a lower learning rate beyond.
func TestCutsOfTheRate(t *testing.T) {
	for _, c := range []struct {
		cuts    byte
		columns int64
		want    string
		lowered bool
	}{{0, 100_000, "adagrad", false}, {2, 100_000, "quasi_newton", true}, {2, 1_000_000, "adagrad", true}} {
		p := classPlan(t, 3000, c.columns, 2, 30, "")
		p.Train.Prepared = []byte{c.cuts}
		if j, _ := Of(nil, p); j.Optimizer.Kind != c.want || (j.Optimizer.Rate < 10) != c.lowered {
			t.Errorf("%+v: %s at the rate %g", c, j.Optimizer.Kind, j.Optimizer.Rate)
		}
	}
}

func TestRangesBoundMessages(t *testing.T) {
	p := classPlan(t, 300_000, 50_000, 10, 1000, "optimizer=quasi_newton")
	j, _ := Of(nil, p)
	j.Run.Ranges = Ranges(nil, p.For(j), 1, 1)
	for _, r := range p.For(j).Ranges {
		if 3*4*r.Len() > 64<<20 {
			t.Fatalf("a range has %d parameters", r.Len())
		}
	}
}
