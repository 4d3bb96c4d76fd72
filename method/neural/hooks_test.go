package neural

import (
	"math"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// TestDraw: what a key begins with hangs on nothing but the key, weights are within
// their layer's bounds and fill them, and biases are 0.
func TestDraw(t *testing.T) {
	l := plan.Layers{300, 20, 30, 2}
	for initial, bounds := range map[string][]float64{
		"he":     {math.Sqrt(6. / 300), math.Sqrt(6. / 20), math.Sqrt(6. / 30)},
		"xavier": {math.Sqrt(6. / 320), math.Sqrt(6. / 50), math.Sqrt(6. / 32)},
	} {
		all := make([]float32, 300*20+l.Tail())
		var j job.Job
		j.Model.Initial, j.Run.Seed = initial, 9
		draw := Hooks{}.Init(&j, l, 0)
		draw(all, 0)
		for lo := 0; lo < len(all); lo += 997 {
			piece := make([]float32, min(997, len(all)-lo))
			draw(piece, param.Key(lo))
			if !slices.Equal(piece, all[lo:lo+len(piece)]) {
				t.Errorf("%s: other values from key %d on", initial, lo)
			}
		}
		tail := all[300*20:]
		for i, bound := range bounds {
			weights := all[:300*20]
			if i > 0 {
				from, to := l.Weights(i)
				weights = tail[from:to]
			}
			if most := float64(slices.Max(weights)); most > bound || most < 0.8*bound {
				t.Errorf("%s: layer %d has weights up to %v, for a bound of %v", initial, i, most, bound)
			}
		}
		if slices.ContainsFunc(tail[l.TailWeights():], func(v float32) bool { return v != 0 }) {
			t.Errorf("%s: biases that are not 0", initial)
		}
	}
}

func TestWideWeightsStartAtZero(t *testing.T) {
	l, values := plan.Layers{100, 6, 5, 1}, make([]float32, 400)
	var j job.Job
	j.Model.Dim, j.Model.InitScale = 3, 0.01
	Hooks{}.Init(&j, l, 0)(values, 0)
	for i, v := range values {
		if i%4 == 0 && v != 0 || i%4 > 0 && !(math.Abs(float64(v)) <= 0.01) {
			t.Fatalf("key %d begins with %v", i, v)
		}
	}
}

func TestRoundsGrowWithTheData(t *testing.T) {
	const epoch, embedded = "run.epochs=1", "model.kind=wide_deep"
	for _, c := range []struct {
		rows      int64
		overrides []string
		batch     int
		rate      float64
		wire      string
	}{
		{200_000, []string{epoch}, 32, 0.001, "f32"},
		{480_000, []string{epoch}, 500, 0.004, "f32"},
		{480_000, []string{"data.holdout=0.001", "run.stop.patience=2"}, 499, 0.0039, "f32"},
		{40_000_000, []string{epoch}, 512, 0.004, "f32"},
		{480_000, []string{epoch, embedded}, 500, 0.002, "bf16"},
		{480_000, []string{epoch, embedded, "model.loss=mse"}, 500, 0.002, "f32"},
		{480_000, []string{epoch, embedded, "run.wire=f32"}, 128, 0.001, "f32"},
		{480_000, []string{epoch, "run.batch=32"}, 32, 0.001, "f32"},
		{480_000, []string{epoch, "run.workers=4"}, 32, 0.001, "f32"},
		{480_000, []string{epoch, "optimizer.rate=0.001"}, 32, 0.001, "f32"},
		{480_000, []string{epoch, "optimizer.kind=adam"}, 32, 0.001, "f32"},
	} {
		m := labelled(0, c.rows/2, c.rows/2)
		m.Shards = plan.CutShards(c.rows)
		j, _ := choice.Of(Hooks{}, plan.New(shaped(t, m, c.overrides...), m))
		grown := c.rate != 0.001
		if j.Run.Batch != c.batch || j.Optimizer.Rate != c.rate || j.Run.Wire != c.wire || grown != (j.Optimizer.Schedule == "cooldown") ||
			j.Run.Consecutive != (c.rows > 200_000) {
			t.Errorf("%d rows with %v: batch %d, %+v, wire %s", c.rows, c.overrides, j.Run.Batch, j.Optimizer, j.Run.Wire)
		}
		if err := j.Validate(); err != nil || j.AutoRounds {
			t.Errorf("%d rows with %v: the job is not complete: %v", c.rows, c.overrides, err)
		}
	}
}

// These settings treat each worker's batch by itself, so it must be a random sample even if the data is sorted.
func TestSomeJobsKeepRandomShards(t *testing.T) {
	m := labelled(0, 240_000, 240_000)
	m.Shards = plan.CutShards(m.Rows)
	for _, key := range []string{"run.consistency=ssp", "optimizer.clip_norm=1", "model.min_count=2"} {
		if j, _ := choice.Of(Hooks{}, plan.New(shaped(t, m, "model.kind=wide_deep", "run.epochs=1", key), m)); j.Run.Consecutive {
			t.Errorf("with %s, workers get consecutive shards", key)
		}
	}
}
