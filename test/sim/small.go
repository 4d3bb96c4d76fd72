package sim

import (
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// Small returns a job of a few rounds over several ranges, with some of its keys changed, and its data.
func Small(overrides ...string) (*job.Job, *plan.Manifest, error) {
	j, err := job.Parse("job.yaml", []byte(`
name: sim
data: {train: {path: /none}}
model: {kind: linear, l2: 0.001}
optimizer: {kind: adagrad, rate: 0.1}
run: {epochs: 3, batch: 16, workers: 5, ranges: 3}
output: /none
`), overrides)
	m := &plan.Manifest{Rows: 200, Columns: 20, Files: []plan.File{{Path: "/none", Rows: 200}}, Labels: []plan.Label{{Value: 1, Rows: 200}}}
	for row := int64(0); row < m.Rows; row += plan.ShardRows(m.Rows) {
		m.Shards = append(m.Shards, plan.Shard{ID: param.ShardID(len(m.Shards)), FirstRow: row, Rows: min(plan.ShardRows(m.Rows), m.Rows-row)})
	}
	return j, m, err
}
