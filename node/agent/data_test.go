package agent

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

func TestGroupUnits(t *testing.T) {
	for _, c := range []struct {
		train, test int
		want        []int
	}{{13, 0, []int{4, 4, 2, 1, 1, 1}}, {2, 5, []int{2, 2, 1, 1, 1}}} {
		train := slices.Repeat([]*parleyv1.Unit{{Set: plan.SetTrain}}, c.train)
		test := slices.Repeat([]*parleyv1.Unit{{Set: plan.SetTest}}, c.test)
		var sizes []int
		for _, group := range groupUnits(append(train, test...), 4, 2) {
			sizes = append(sizes, len(group))
		}
		if !slices.Equal(sizes, c.want) {
			t.Errorf("%+v: groups of %v units", c, sizes)
		}
	}
}

// TestTrainingSource: trees get a sample that covers sorted data, and rows that are read once are not cached.
func TestTrainingSource(t *testing.T) {
	for model, want := range map[string]bool{"gbdt": true, "logistic": false} {
		j, err := job.Parse("job.yaml", []byte("{data: {train: x.csv, label: y}, model: "+model+", output: o}"), nil)
		if err != nil {
			t.Fatal(err)
		}
		if s := trainingSource(j, j.Data.Train); s.ShortRuns != want || s.ReadOnce != want {
			t.Errorf("%s: short runs %v, read once %v", model, s.ShortRuns, s.ReadOnce)
		}
	}
	for epochs, want := range map[string]bool{"1": true, "2": false} {
		text := "{data: {train: x.csv}, model: {kind: custom, torch: 'm.py:Net'}, run: {epochs: " + epochs + "}, output: o}"
		j, err := job.Parse("job.yaml", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := trainingSource(j, j.Data.Train).ReadOnce; got != want {
			t.Errorf("a module with %s epochs: read once %v", epochs, got)
		}
	}
}
