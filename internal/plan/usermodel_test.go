package plan

import (
	"testing"

	"parley/internal/usermodel"
)

func userModelPlan(rows int64, workers, batch int) *Plan {
	j := newJob(workers, batch, 0.2)
	j.Model.Kind = "custom"
	j.Model.Module = &usermodel.Module{Tensors: []usermodel.Tensor{{Name: "weight", Shape: []int64{8}, Role: usermodel.Parameter}}}
	return New(j, manifest(rows))
}

func TestBatchesOfAUserModelHaveEveryRowAndNeverOneAlone(t *testing.T) {
	for _, batch := range []int{2, 3, 32} {
		p := userModelPlan(1000, 1, batch)
		for rows := int64(2); rows < 200; rows++ {
			next := int64(0)
			for step := range (rows+int64(batch)-1)/int64(batch) + 1 {
				from, to := p.BatchBounds(step, rows)
				if size := to - from; from != next || size == 1 || size > int64(max(batch, 3)) {
					t.Fatalf("%d rows in batches of %d: step %d has %d to %d, after %d", rows, batch, step, from, to, next)
				}
				next = to
			}
			if next != rows {
				t.Fatalf("%d rows in batches of %d: the last batch ends at %d", rows, batch, next)
			}
		}
	}
}

func TestEvaluationOfAUserModelHasEveryShardOnce(t *testing.T) {
	for _, rows := range []int64{100, 70_000, 900_000} {
		p := userModelPlan(rows, 3, 64)
		for _, set := range []Set{SetTest, SetHoldout} {
			times := map[Shard]int{}
			for number := range p.batchUnits(set, p.Train) {
				for _, s := range p.batchUnitShards(Unit{Set: set, Number: number}, p.Train) {
					times[s]++
				}
			}
			for _, s := range p.Train.Shards {
				if times[s] != 1 {
					t.Fatalf("%d rows, set %v: shard %d is in %d units", rows, set, s.ID, times[s])
				}
			}
		}
	}
}
