package psserver

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// TestKeep: the copy outlasts later rounds and a rollback, and ends with the next copy or with the job.
func TestKeep(t *testing.T) {
	l := newLimited(t)
	l.create("j", 100, 1)
	keep := func(version param.Version) error { return l.Keep("j", []param.RangeID{0}, version) }
	for version := range param.Version(2) {
		want := l.mu.jobs["j"][0].mu.core.Snapshot()
		if err := keep(version); err != nil {
			t.Fatal(err)
		}
		if err := l.push("j", 10, 1); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, l.Kept("j", 0, version)); diff != "" {
			t.Errorf("version %d: %s", version, diff)
		}
	}
	l.create("j", 100, 1)
	if l.Kept("j", 0, 0) != nil || l.Kept("j", 0, 1) == nil {
		t.Error("only the last copy is to be kept")
	}
	if err := keep(5); param.KindOf(err) != param.Stale || l.Kept("j", 0, 1) != nil || l.Kept("j", 0, 5) != nil {
		t.Errorf("a range at another version: %v", err)
	}
	if err := keep(0); err != nil {
		t.Fatal(err)
	}
	l.Drop("j", "done")
	if l.DropKept() {
		t.Error("the copy has outlasted its job")
	}
}

func TestKeepTakesOnlySpareMemory(t *testing.T) {
	l := newLimited(t)
	l.create("j", 300_000, 1)
	l.base.Store(16e6)
	if err := l.Keep("j", []param.RangeID{0}, 0); param.KindOf(err) != param.Full || l.DropKept() {
		t.Errorf("without memory: %v", err)
	}
	l.base.Store(0)
	if err := l.Keep("j", []param.RangeID{0}, 0); err != nil || !l.DropKept() || l.Kept("j", 0, 0) != nil {
		t.Errorf("with memory: %v", err)
	}
}
