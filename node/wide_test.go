package node

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/predict"
)

// wideRows writes rows of libsvm text with a few of some ids, of which the highest is the highest that there can be. It
// returns the file and the rows.
func wideRows(t *testing.T, seed uint64, ids uint32) (string, *batch.CSR) {
	g, rows := rand.New(rand.NewPCG(seed, 5)), &batch.CSR{Offsets: []uint32{0}}
	var text strings.Builder
	for range 400 {
		var row strings.Builder
		margin := g.NormFloat64()
		for k := ids; k > 0; k-- {
			if id := math.MaxUint32 - (k-1)*70_000_001; g.IntN(6) == 0 {
				fmt.Fprintf(&row, " %d:1", id)
				rows.Columns, rows.Values = append(rows.Columns, id-1), append(rows.Values, 1)
				margin += float64(int(k%5) - 2)
			}
		}
		label := min(1, max(0, math.Ceil(margin)))
		rows.Labels, rows.Offsets = append(rows.Labels, float32(label)), append(rows.Offsets, uint32(len(rows.Columns)))
		fmt.Fprintf(&text, "%v%s\n", label, &row)
	}
	path := filepath.Join(t.TempDir(), "rows.svm")
	if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	return path, rows
}

// trainAndFetch runs a job, and copies its model to its output.
func (c *testCluster) trainAndFetch(j *job.Job) *predict.Model {
	c.t.Helper()
	cl := c.connect()
	id, err := cl.Submit(c.t.Context(), j, false)
	if err != nil {
		c.t.Fatal(err)
	}
	o, err := cl.Follow(c.t.Context(), id, &recordingWatcher{})
	if err != nil || o.GetFault() != nil {
		c.t.Fatalf("the job failed: %v %s", err, o.GetFault().GetMessage())
	}
	if _, err := cl.Fetch(c.t.Context(), id, o.GetModel(), j.Output, true); err != nil {
		c.t.Fatal(err)
	}
	m, err := predict.Open(j.Output)
	if err != nil {
		c.t.Fatal(err)
	}
	return m
}

// TestWideModels trains on ids of 32 bits. The saved model must be small, predict what the job has measured, also with
// ids that it has not seen, not depend on the ranges, and be what a warm start begins with.
func TestWideModels(t *testing.T) {
	train, _ := wideRows(t, 1, 30)
	test, rows := wideRows(t, 2, 33)
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps,trainer")
	for _, settings := range []string{
		"model: {kind: logistic, l2: 0.001}, optimizer: {kind: newton}, run: {epochs: 12}",
		"model: {kind: fm, rank: 2, loss: logistic, l2: 0.001}, optimizer: {kind: adagrad}, run: {epochs: 4, batch: 100, workers: 1}",
		"model: {kind: wide_deep, dim: 2, layers: [4]}, optimizer: {rate: 0.1}, run: {epochs: 4, batch: 100, workers: 1}",
	} {
		run := func(overrides ...string) *predict.Model {
			j, err := job.Parse("job.yaml", fmt.Appendf(nil, "{data: {train: {path: %s}, test: {path: %s}}, %s, output: %s}", train, test, settings, t.TempDir()), overrides)
			if err == nil && j.Model.Init != "" {
				var earlier *warmstart.Model
				if earlier, err = warmstart.New(panics.Must(artifact.Open(j.Model.Init.Full())), nil); err == nil {
					err = earlier.Apply(j)
				}
			}
			if err != nil {
				t.Fatal(err)
			}
			return c.trainAndFetch(j)
		}
		m := run()
		measured := m.Stored.Metrics.Test["logloss"]
		if s := m.Stored.Sparse; s == nil || s.Columns != 30 || measured > 0.62 {
			t.Fatalf("%s: %+v with the test loss %v", settings, s, measured)
		}
		var scores predict.Scores
		if err := m.Score(&scores, rows, false); err != nil {
			t.Fatal(err)
		}
		loss := 0.0
		for i, p := range scores.Numbers {
			loss -= math.Log(math.Abs(1-float64(rows.Labels[i])-float64(p))) / float64(rows.Rows())
		}
		if math.Abs(loss-measured) > 1e-4 {
			t.Errorf("%s: the model's test loss is %v, and the job has measured %v", settings, loss, measured)
		}
		if other := run("run.ranges=11"); other.Stored.SHA256() != m.Stored.SHA256() {
			t.Errorf("%s: the hash depends on the ranges", settings)
		}
		still := []string{"model.init=" + m.Stored.Dir(), "run.epochs=1"} // newton is at its optimum
		if m.Job.Optimizer.Kind != "newton" {
			still = append(still, "optimizer.rate=1e-6")
		}
		warm := run(still...).Stored.Metrics.Test["logloss"]
		if math.Abs(warm-measured) > 0.01 {
			t.Errorf("%s: the test loss is %v, and %v after a warm start", settings, measured, warm)
		}
	}
}
