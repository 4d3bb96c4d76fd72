package agent

import (
	"math"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/ps"
	"parley/ps/optim"
)

func TestSnapshotsOfUserModelsAreMigrated(t *testing.T) {
	const text = `{data: a.csv, model: {kind: custom, torch: "m.py:Net", l2: 0.1}, optimizer: {kind: momentum}, run: {workers: 1}, output: out}`
	j, err := job.Parse("job.yaml", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	spec := ps.Spec{Span: param.Span{Hi: 2}, Width: 1, Workers: 1, PerTally: 10, Method: optim.Replace{Floats: 2}}
	for name, c := range map[string]struct {
		snapshot ps.Snapshot
		want     []float32
	}{
		"of this release": {ps.Snapshot{State: []float32{1, 2, 3, 4}}, []float32{1, 2, 3, 4}},
		"buffers":         {ps.Snapshot{State: []float32{1, 2}}, []float32{1, 2, 0, 0}},
		"asp":             {ps.Snapshot{State: []float32{1, 2, 3, 4}, Clocks: []param.Round{0}, Recent: make([]uint32, 4)}, []float32{1, 2, 3, 4}},
		// The row owes the penalty from the clock 1 to the clock 1.5.
		"deferred penalty": {ps.Snapshot{Offsets: []uint32{1}, State: []float32{8, 5, 1}, L2Clock: [2]float64{1.5, 1}}, []float32{8 * float32(math.Exp(-0.5)), 5}},
	} {
		migrateSnapshot(&c.snapshot, j, spec, 0)
		isClose := func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-3 }
		if _, err := ps.Restore(spec, &c.snapshot); err != nil || !slices.EqualFunc(c.snapshot.State, c.want, isClose) {
			t.Errorf("%s: the state is %v, want %v; %v", name, c.snapshot.State, c.want, err)
		}
	}
}
