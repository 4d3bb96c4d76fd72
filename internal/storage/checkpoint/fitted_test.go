package checkpoint

import (
	"slices"
	"testing"

	"parley/internal/param"
)

// saveWithFitted makes and prunes the checkpoints 1 to 5, which share the fitted data of the first.
func saveWithFitted(t *testing.T, s Store) (left []Entry) {
	t.Helper()
	fitted, err := WriteFitted(t.Context(), s, Dir(job, 1), 0, []byte("features"))
	for v := param.Version(1); v <= 5 && err == nil; v++ {
		var parts []Part
		if parts, err = writeParts(s, v, 2); err != nil {
			break
		}
		m := manifestOf(v, parts)
		m.Fitted = []BasePart{fitted}
		if err = Commit(t.Context(), s, Dir(job, v), m); err == nil {
			left, err = Prune(t.Context(), s, job, 2)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return left
}

func TestFittedDataOutlivesItsCheckpoint(t *testing.T) {
	s, copied, transferred := newMemory(), newMemory(), newMemory()
	left := saveWithFitted(t, s)
	if len(left) != 2 || left[0].Manifest.Version != 4 {
		t.Fatalf("pruning has left %v", left)
	}
	last := left[1]
	if err := Sweep(t.Context(), s, job, Owner{}); err != nil {
		t.Fatal(err)
	}
	if err := Copy(t.Context(), copied, s, last.Dir); err != nil {
		t.Fatal(err)
	}
	if err := Transfer(t.Context(), transferred, s, last, func(int64) {}); err != nil {
		t.Fatal(err)
	}
	for _, store := range []Store{s, copied, transferred} {
		if data, err := ReadFitted(t.Context(), store, last.Dir, 0); string(data) != "features" {
			t.Errorf("the fitted data is %q, %v", data, err)
		}
	}
	if names, _ := s.List(t.Context(), Dir(job, 1)); !slices.Equal(names, []string{last.Manifest.Fitted[0].name()}) {
		t.Errorf("the first directory has %v", names)
	}
}

func TestCheckpointOutlivesItsFittedData(t *testing.T) {
	s := newMemory()
	last := saveWithFitted(t, s)[1]
	if err := s.Remove(t.Context(), last.Manifest.Fitted[0].name()); err != nil {
		t.Fatal(err)
	}
	found, damaged, err := Complete(t.Context(), s)
	if len(found) != 2 || found[1].Manifest.Fitted != nil || damaged != nil || err != nil {
		t.Errorf("found %v, damaged %v, %v", found, damaged, err)
	}
	if err := Commit(t.Context(), s, last.Dir, last.Manifest); param.KindOf(err) != param.Retryable {
		t.Errorf("a new checkpoint with the lost file: %v", err)
	}
}
