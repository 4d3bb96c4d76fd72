package coordinator

import (
	"errors"
	"slices"
	"testing"

	"parley/internal/plan"
	"parley/internal/rows/dictionary"
)

// recalling returns a resumed job whose checkpoint has another transform than the one that the nodes would fit now.
func recalling(t *testing.T, overrides ...string) *fixture {
	stored := manifest(200, 1, 2)
	stored.Transform = []byte(`"as it was fitted"`)
	part := dictionary.NewPart([]byte("ids"))
	before := newFixture(t, parse(t), stored)
	before.join("s1", false, true)
	before.join("t1", true, false)
	before.run(Training)

	f := newFixture(t, parse(t, overrides...), manifest(200, 1, 2))
	f.Resume()
	f.found = []FoundCheckpoint{{Checkpoint: Checkpoint{"a", 3}, PlanHash: before.Plan().Hash(), DataHash: stored.SHA256,
		FittedFor: parse(t).Canonical()}}
	packed := stored.Unplaced()
	packed.TransformParts = []*dictionary.Part{part}
	join := func(parts []*dictionary.Part) error {
		if !slices.Equal(parts, packed.TransformParts) {
			return errors.New("other parts")
		}
		packed.TransformParts = nil
		return nil
	}
	f.fitted = []RecallResponse{{Data: &FittedData{Train: packed, Join: join}}, {Part: part}}
	f.join("s1", false, true)
	f.join("t1", true, false)
	return f
}

func TestResumedJobTakesItsFittedData(t *testing.T) {
	f := recalling(t)
	f.run(Fitting)
	f.one("s1")
	f.join("s2", false, true)
	f.leave("s1") // with the order for the first file
	f.run(Training)
	if m := f.Manifest(); f.ranges.version() != 3 || m.Transform == nil || !slices.Equal(m.Files, f.manifest.Files) {
		t.Errorf("it begins at version %d with the manifest %+v", f.ranges.version(), m)
	}
}

// Such a job fits its rows, and so arrives at another plan than that of the checkpoint.
func TestFittedDataOfAnotherJob(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"rows":       func(f *fixture) { f.manifest.SHA256 = "other" },
		"names":      func(f *fixture) { f.manifest.Names = []string{"renamed"} },
		"partitions": func(f *fixture) { f.manifest.PartitionsSHA256 = "other" },
		"program":    func(f *fixture) { f.fitted[0].Data.Train.Program = &plan.Program{CodeSHA256: "other"} },
		"test data":  func(f *fixture) { f.fitted[0].Data.Test = f.manifest },
		"settings":   func(f *fixture) { f.found[0].FittedFor = parse(t, "run.seed=7").Canonical() },
		"lost file":  func(f *fixture) { f.fitted[1] = RecallResponse{Err: errors.New("lost")} },
		"wrong file": func(f *fixture) { f.fitted[1].Part = dictionary.NewPart([]byte("other")) },
	} {
		t.Run(name, func(t *testing.T) {
			f := recalling(t)
			change(f)
			f.settle()
			f.failed("belong to a different plan")
		})
	}
}
