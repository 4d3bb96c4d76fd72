package neural

import (
	"testing"

	"parley/internal/plan"
	"parley/internal/plan/choice"
)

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
