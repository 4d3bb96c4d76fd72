package coordserver

import (
	"context"
	"log/slog"
	"testing"

	"parley/coordinator"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// TestRunIsKnownAfterItsTableIsPinned: the scan rewrites the source of a job that reads a table or a database.
// A client that repeats its request must still get that job, also after a restart.
func TestRunIsKnownAfterItsTableIsPinned(t *testing.T) {
	config := Config{Node: "c", Leader: func() (string, bool) { return "", true }, Limits: coordinator.DefaultLimits, Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	s, j := New(config), testJob(t)
	request := &parleyv1.SubmitRequest{Spec: j.Canonical(), Run: "nightly"}
	first, err := s.Submit(t.Context(), request)
	if err != nil {
		t.Fatal(err)
	}
	r := s.jobs.ofRun("nightly", "", nil)
	r.pinTables(coordinator.ScanResponse{Train: &plan.Manifest{Table: &plan.TableVersion{Kind: "postgres", Staged: "/staged", Format: "libsvm"}}})
	s.driver.markDirtyLocked(r)
	j.Run.Seed++
	for range 2 {
		if again, err := s.Submit(t.Context(), request); err != nil || !again.GetKnown() || again.GetJob() != first.GetJob() {
			t.Errorf("the same job: %v, %v", again, err)
		}
		if _, err := s.Submit(t.Context(), &parleyv1.SubmitRequest{Spec: j.Canonical(), Run: "nightly"}); param.KindOf(err) != param.Invalid {
			t.Errorf("another job: %v", err)
		}
		stopped, cancel := context.WithCancel(t.Context())
		cancel()
		if err := s.Run(stopped); err != nil { // writes the job down
			t.Fatal(err)
		}
		s = New(config)
	}
}
