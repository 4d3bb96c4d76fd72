package method

import (
	"maps"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/ps"
	"parley/trainer"
)

func TestEveryMethodHasAConstructor(t *testing.T) {
	if got, want := slices.Sorted(maps.Keys(constructors)), slices.Sorted(slices.Values(kind.MethodNames())); !slices.Equal(got, want) {
		t.Errorf("constructors for %v, and package kind lists %v", got, want)
	}
}

// TestHalvesMatchTheTable: servers accept the ranges that the plan cuts by kind.Method, and both
// halves agree with it on whether the method is full-batch.
func TestHalvesMatchTheTable(t *testing.T) {
	for _, overrides := range [][]string{
		{"optimizer.kind=adagrad"}, {"optimizer.kind=newton"},
		{"model.kind=fm", "optimizer.kind=gibbs"}, {"model.kind=fm", "optimizer.kind=stagewise"}, {"model.kind=lsi", "model.topics=3"},
	} {
		j, err := job.Parse("job.yaml", []byte("{data: {train: {path: /none}}, model: {kind: linear}, run: {ranges: 3}, output: /none}"), overrides)
		if err != nil {
			t.Fatal(err)
		}
		if j.Optimizer.Kind == "stagewise" || j.Optimizer.Kind == "newton" { // as package choice completes it
			j.Run.Solver = &param.NewtonSettings{Rows: 10}
		}
		p := plan.New(j, &plan.Manifest{Rows: 10, Columns: 1001, Shards: []plan.Shard{{Rows: 10}}})
		m, err := New(Settings{Job: j, PerEpoch: p.PerEpoch})
		if err != nil {
			t.Fatalf("%v: %v", overrides, err)
		}
		fullBatch := j.Method().FullBatch()
		if len(p.Ranges) != 3 || (Rule(m) == nil) != fullBatch || (m.Worker(trainer.NewHost(trainer.Config{Plan: p})) != nil) != fullBatch {
			t.Errorf("%v: %d ranges, update rule %v", overrides, len(p.Ranges), Rule(m))
		}
		for i, r := range p.Ranges {
			spec := ps.Spec{ID: param.RangeID(i), Span: r.Span, Width: r.Width, Workers: 1, Penalized: p.Penalized(), PerTally: p.PerEpoch, Method: m.Server(r.Span)}
			if err := spec.Validate(); err != nil || (spec.FullBatch() != nil) != fullBatch || spec.Pulled() != m.Pulled() {
				t.Errorf("%v, range %d: %v; %T pulls %d floats, and workers %d", overrides, i, err, spec.Method, spec.Pulled(), m.Pulled())
			}
		}
	}
}
