package pilot

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// documents returns a default softmax job on documents of two terms, of which one tells the class. A share of the
// labels is drawn at random, and class 0 is the most frequent.
func documents(t *testing.T, classes uint32, columns int64, noise float64) *choice.Sample {
	t.Helper()
	const file = "{data: {train: a.csv, label: y, text: {field: a}}, model: softmax, output: out}"
	j, err := job.Parse("a.yaml", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	n := 100 * int64(classes)
	m := &plan.Manifest{Rows: n, Columns: columns, Shards: plan.Shards{{Rows: n}}}
	for k := range classes {
		m.Labels = append(m.Labels, plan.Label{Value: float32(k)})
	}
	r, rows := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
	for i := range uint32(n) {
		class := max(2, i%(classes+2)) - 2
		rows.Columns = append(rows.Columns, 10*class+r.Uint32N(10), 10*classes+r.Uint32N(1000))
		if r.Float64() < noise {
			class = r.Uint32N(classes)
		}
		rows.Values = append(rows.Values, 0.7, 0.7)
		rows.Labels = append(rows.Labels, float32(class))
		rows.Offsets = append(rows.Offsets, 2*i+2)
		m.Labels[class].Rows++
	}
	sample := &scaling.Sample{Rows: rows, Columns: columns, Labels: m.LabelValues()}
	m.Statistics = scaling.Measure(sample)
	return &choice.Sample{Sample: sample, Job: j, Train: m}
}

func TestPilotCutsTheRateForNoisyClasses(t *testing.T) {
	for _, c := range []struct {
		classes uint32
		columns int64
		noise   float64
		want    string
	}{
		{30, 100_000, 0, "kept"},
		{30, 100_000, 0.6, "cut"},
		{300, 100_000, 0, "kept"}, // the fits have only some of these classes
		{300, 100_000, 0.9, "cut"},
		{30, 2000, 0.6, "untried"}, // so small a model gets quasi_newton
	} {
		s := documents(t, c.classes, c.columns, c.noise)
		found := &plan.SampleStatistics{Statistics: s.Train.Statistics}
		if err := Run(t.Context(), s, s.Rows, found); err != nil {
			t.Fatal(err)
		}
		got := "untried"
		if slices.Equal(found.Prepared, []byte{0}) {
			got = "kept"
		} else if found.Prepared != nil {
			got = "cut"
		}
		if got != c.want {
			t.Errorf("%+v: the cuts are %v", c, found.Prepared)
		}
	}
}

// A penalty that is too weak to matter takes a fit through the rounds of a server.
func TestStepsInPlaceAreThoseOfRounds(t *testing.T) {
	s := documents(t, 30, 100_000, 0.3)
	p := plan.New(s.Job, s.Train)
	optimizer, epochs := choice.ClassTrial(p)
	p = p.For(singleWorker(p, optimizer, epochs, classRounds))
	x := newProblem(p, subsampleOf(p, s.Rows, randomOrder(s.Rows), 0))
	means := buffer.Map([]float64{0, 1e-30}, func(l2 float64) float64 {
		j := *p.Job
		j.Model.L2 = l2
		f, err := x.trainJob(t.Context(), j)
		if err != nil {
			t.Fatal(err)
		}
		return f.losses.mean()
	})
	if !(math.Abs(means[0]/means[1]-1) < 1e-5) {
		t.Errorf("the losses are %v", means)
	}
}
