package pilot

import (
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// Each row has a user and an item. Its label is the sum of their effects, and noise.
func TestPilotChoosesThePenalty(t *testing.T) {
	const n, ids = 3000, 200
	for _, c := range []struct {
		keys        string
		noise       float64
		total       int64
		least, most float64
	}{
		{"run.epochs=5", 0.3, n, 0.125, 0.5},
		{"optimizer=adam", 0.3, n, 0.125, 0.5},
		{"run.epochs=5", 5, n, 0, 0}, // the default suits weak signals
		{"run.epochs=1", 0.3, n, 0, 0},
		{"run.epochs=5 model.l2=0.1", 0.3, n, 0, 0},
		{"run.epochs=30 model.kind=fm model.loss=squared", 2, n, 8, 24},
		{"run.epochs=30 model.kind=fm model.loss=squared", 2, 10 * n, 0, 0}, // the sample cannot tell
	} {
		j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: linear, output: out}"), strings.Fields(c.keys))
		if err != nil {
			t.Fatal(err)
		}
		r, rows := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
		for i := range uint32(n) {
			user, item := r.Uint32N(ids), ids+r.Uint32N(ids)
			rows.Columns = append(rows.Columns, user, item)
			rows.Values = append(rows.Values, 1, 1)
			rows.Labels = append(rows.Labels, float32(float64(user%3+item%3)+c.noise*r.NormFloat64()))
			rows.Offsets = append(rows.Offsets, 2*i+2)
		}
		sample := &scaling.Sample{Rows: rows, Columns: 2 * ids}
		m := &plan.Manifest{Rows: c.total, Columns: 2 * ids, Shards: plan.Shards{{Rows: c.total}}}
		found := &plan.SampleStatistics{Statistics: scaling.Measure(sample)}
		err = Run(t.Context(), &choice.Sample{Sample: sample, Job: j, Train: m}, rows, found)
		if got := found.Statistics.Precision; err != nil || got < c.least || got > c.most {
			t.Errorf("%+v: the precision is %g (%v)", c, got, err)
		}
	}
}
