package pilot

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

const testColumns = 600

// sampleOf returns a job with 1,500 sampled rows, which stand for so many rows. Each has 8 of the columns, with a value.
// The labels are counts around 200 for poisson, and otherwise two classes.
func sampleOf(t *testing.T, keys string, value float32, total int64) (*choice.Sample, *plan.SampleStatistics) {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: logistic, output: out}"), strings.Fields(keys))
	if err != nil {
		t.Fatal(err)
	}
	r, rows := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
	for range 1500 {
		margin := 0.0
		for _, column := range slices.Sorted(slices.Values(r.Perm(testColumns)[:8])) {
			rows.Columns, rows.Values = append(rows.Columns, uint32(column)), append(rows.Values, value)
			margin += float64(column%3 - 1)
		}
		label := 0.0
		if j.Model.Kind == "poisson" {
			label = math.Round(200*math.Exp(margin/8) + 10*r.Float64())
		} else if r.Float64() < 1/(1+math.Exp(-margin)) {
			label = 1
		}
		rows.Labels, rows.Offsets = append(rows.Labels, float32(label)), append(rows.Offsets, uint32(len(rows.Values)))
	}
	sample := &scaling.Sample{Rows: rows, Columns: testColumns}
	m := &plan.Manifest{Rows: total, Columns: testColumns, Shards: plan.Shards{{Rows: total}}}
	if j.Model.Kind != "poisson" {
		sample.Labels = []float32{0, 1}
		m.Labels = []plan.Label{{Value: 0, Rows: total / 2}, {Value: 1, Rows: total / 2}}
	}
	s, found := &choice.Sample{Sample: sample, Job: j, Train: m}, &plan.SampleStatistics{Statistics: scaling.Measure(sample)}
	if err := Run(t.Context(), s, rows, found); err != nil {
		t.Fatal(err)
	}
	return s, found
}

func TestPilotChoosesTheRate(t *testing.T) {
	for _, c := range []struct {
		keys        string
		value       float32
		least, most float64
	}{
		{"optimizer=sgd model.l2=0", 0.35, 2, 20}, // rows of norm 1 need a larger rate
		{"optimizer=sgd model.l2=0", 10, 0.003, 0.2},
		{"optimizer=sgd model.kind=poisson", 1, 1e-4, 0.02}, // the default rate diverges
		{"optimizer=ftrl run.epochs=1", 0.1, 5, 100},
		{"optimizer=adagrad", 1, 0, 0}, // its default suits the rows
		{"optimizer=sgd optimizer.rate=0.05", 0.1, 0, 0},
	} {
		_, found := sampleOf(t, c.keys, c.value, 1500)
		if got := found.Statistics.RateFactor; got < c.least || got > c.most {
			t.Errorf("%+v: the factor is %g", c, got)
		}
	}
}

func TestPilotWarns(t *testing.T) {
	for _, c := range []struct {
		keys  string
		total int64
		want  string
	}{
		{"model.l2=1e-3", 1500, ""},
		{"optimizer=ftrl", 1500, ""},
		{"model.l2=1e-7", 1500, "raise model.l2"},
		{"model.l2=1e-7 model.gam=true", 1500, "raise model.l2"},
		{"model.l2=1e-7", 1_500_000, ""}, // so many rows need no penalty
		{"model.l1=1e-6", 1500, "raise model.l1"},
		{"run.tolerance=1e-4", 1500, "set model.l2"},
		{"model.l2=0.1", 1_500_000, "lower model.l2"},
		{"model.l1=0.01", 1500, "lower model.l1"},
		{"optimizer=adam optimizer.rate=1e-4", 1500, "remove optimizer.rate,"},
		{"optimizer=adam optimizer.rate=1e-4", 1_500_000, ""}, // only the result can tell
	} {
		s, found := sampleOf(t, c.keys, 1, c.total)
		got := found.Warnings
		if (got == nil) != (c.want == "") || got != nil && !strings.Contains(got[0].Message, c.want) {
			t.Errorf("%+v: %v", c, got)
		}
		later := c.total > 1500 && s.Job.TakesGradients()
		if gain := found.Statistics.AttainableGain; (gain > 0) != later {
			t.Errorf("%+v: the attainable gain is %g", c, gain)
		}
	}
}

// The label depends on the difference of two nearly equal columns, which a few epochs of any optimizer hardly find.
func TestPilotKnowsTheOptimumOfCorrelatedColumns(t *testing.T) {
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: linear, optimizer: sgd, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	r, rows := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
	for range 1500 {
		a, difference := r.NormFloat64(), r.NormFloat64()
		rows.Columns, rows.Values = append(rows.Columns, 0, 1), append(rows.Values, float32(a), float32(a+difference/50))
		rows.Labels = append(rows.Labels, float32(a+difference+r.NormFloat64()))
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Values)))
	}
	sample := &scaling.Sample{Rows: rows, Columns: 2}
	m := &plan.Manifest{Rows: 1500, Columns: 2, Shards: plan.Shards{{Rows: 1500}}}
	found := &plan.SampleStatistics{Statistics: scaling.Measure(sample)}
	err = Run(t.Context(), &choice.Sample{Sample: sample, Job: j, Train: m}, rows, found)
	if err != nil || len(found.Warnings) != 1 || !strings.Contains(found.Warnings[0].Message, "underfits") {
		t.Errorf("the warnings are %v (%v)", found.Warnings, err)
	}
}

// A draft makes its constant model by a huge penalty, which the user cannot lower.
func TestPilotSparesTheConstantOfADraft(t *testing.T) {
	s, found := sampleOf(t, "model.l2=1e9", 1, 1500)
	if len(found.Warnings) != 1 {
		t.Fatalf("the user's own penalty gives the warnings %v", found.Warnings)
	}
	constant := job.Candidate{Variant: job.Variant{Family: job.ConstantFamily}, Chosen: true}
	s.Job.Selection = &job.Selection{Candidates: []job.Candidate{constant}}
	found.Warnings = nil
	if err := Run(t.Context(), s, s.Sample.Rows, found); err != nil || found.Warnings != nil {
		t.Errorf("the warnings are %v (%v)", found.Warnings, err)
	}
}
