package coordserver

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// TestWrittenLater: what the disk had no room for is written when it has, and whole.
func TestWrittenLater(t *testing.T) {
	config := Config{Node: "c", Leader: func() (string, bool) { return "", true }, Limits: coordinator.DefaultLimits, Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	s := New(config)
	reply, err := s.Submit(t.Context(), &parleyv1.SubmitRequest{Spec: testJob(t).Canonical()})
	if err != nil {
		t.Fatal(err)
	}
	folder := filepath.Join(config.Dir, reply.GetJob())
	if entries, err := os.ReadDir(folder); err != nil || len(entries) == 0 {
		t.Errorf("a job that was taken is not on disk: %v", err)
	}
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(folder, nil, 0o644); err != nil { // in the way
		t.Fatal(err)
	}
	if _, err := s.Stop(t.Context(), &parleyv1.StopRequest{Job: reply.GetJob()}); err != nil {
		t.Fatal(err)
	}
	s.writer.writeAll(false)
	s.writer.writeAll(false) // too early for another try
	if info, err := os.Stat(folder); err != nil || info.IsDir() {
		t.Fatalf("it is written all the time: %v", err)
	}
	if err := os.Remove(folder); err != nil {
		t.Fatal(err)
	}
	s.writer.writeAll(true)
	status, err := New(config).Status(t.Context(), &parleyv1.StatusRequest{Job: reply.GetJob()})
	if err != nil {
		t.Fatal(err)
	}
	if j := status.GetJobs()[0]; j.GetPhase() != "stopped" || len(j.GetEvents()) != 1 {
		t.Errorf("after a restart the job is %s, with events %s", j.GetPhase(), j.GetEvents())
	}
}

// An epoch of early stopping waits for the last score to be written, but not for a disk that has failed.
func TestEpochAwaitsScores(t *testing.T) {
	config := Config{
		Node:   "c",
		Leader: func() (string, bool) { return "", true },
		Limits: coordinator.DefaultLimits,
		Dir:    t.TempDir(),
		Logger: slog.New(slog.DiscardHandler),
	}
	s := New(config)
	id := panics.Must(s.Submit(t.Context(), &parleyv1.SubmitRequest{Spec: testJob(t).Canonical()})).GetJob()
	driver := s.driver
	r := driver.jobs.byID[param.JobID(id)]
	r.orders = []coordinator.Order{{To: "s", Message: parleyv1.ToAgent(new(parleyv1.FenceOrder)), AfterScores: true}}
	if !driver.mustPersistFirstLocked(r) {
		t.Error("the order does not wait")
	}
	s.writer.finishWrite(pendingWrite{record: r, orders: 1}, errors.New("no space left on device"))
	if len(r.orders) > 0 {
		t.Error("the order waits for the retry of a failed write")
	}
}

// A recovered record starts with a placeholder job, whose hooks it must not keep.
func TestRecoveredJobHasItsHooks(t *testing.T) {
	config := Config{Node: "c", Leader: func() (string, bool) { return "", true }, Limits: coordinator.DefaultLimits,
		Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler), Hooks: func(j *job.Job) kind.Hooks { return j.Model.Kind }}
	j := testJob(t)
	reply, err := New(config).Submit(t.Context(), &parleyv1.SubmitRequest{Spec: j.Canonical()})
	if err != nil {
		t.Fatal(err)
	}
	id := param.JobID(reply.GetJob())
	r := newRecord(id, placeholderJob(id), config, time.Time{}, time.Time{})
	if _, err := New(config).store.loadJob(filepath.Join(config.Dir, string(id)), r); err != nil || r.hooks != j.Model.Kind {
		t.Errorf("the hooks are those of %q, error %v", r.hooks, err)
	}
}

func TestFileAndStopReasonAreStored(t *testing.T) {
	config := Config{Node: "c", Leader: func() (string, bool) { return "", true }, Limits: coordinator.DefaultLimits,
		Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	s, j := New(config), testJob(t)
	id := panics.Must(s.Submit(t.Context(), &parleyv1.SubmitRequest{Spec: j.Canonical(), File: j.Origin.Text})).GetJob()
	panics.Must(s.Stop(t.Context(), &parleyv1.StopRequest{Job: id, Reason: "enough"}))
	s.writer.writeAll(true)
	status := panics.Must(New(config).Status(t.Context(), &parleyv1.StatusRequest{Job: id})).GetJobs()[0]
	outcome := panics.Must(loadOutcome(filepath.Join(config.Dir, id)))
	if status.GetFile() != j.Origin.Text || outcome.GetStopReason() != "enough" || outcome.NoCheckpoint == nil {
		t.Errorf("file %q, outcome %v", status.GetFile(), outcome)
	}
}

func TestResumedJobsNameEachOther(t *testing.T) {
	config := Config{Node: "c", Leader: func() (string, bool) { return "", true }, Limits: coordinator.DefaultLimits,
		Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)}
	s := New(config)
	var ids []string
	for _, resume := range []bool{false, false, true, true} {
		id := panics.Must(s.Submit(t.Context(), &parleyv1.SubmitRequest{Spec: testJob(t).Canonical(), Resume: resume})).GetJob()
		panics.Must(s.Stop(t.Context(), &parleyv1.StopRequest{Job: id, Reason: "enough"}))
		ids = append(ids, id)
	}
	s.writer.writeAll(true)
	s = New(config)
	for i, want := range [][2]string{{"", ""}, {"", ids[2]}, {ids[1], ids[3]}, {ids[2], ""}} {
		status := panics.Must(s.Status(t.Context(), &parleyv1.StatusRequest{Job: ids[i], History: true})).GetJobs()[0]
		var h struct{ Resumes, ResumedAs string }
		if err := json.Unmarshal(status.GetHistory(), &h); err != nil || [2]string{h.Resumes, h.ResumedAs} != want {
			t.Errorf("job %d: %+v, %v; want %q", i, h, err, want)
		}
	}
}

// A single coordinator retries the deletion of a removed job's directory, though nothing else happens.
func TestFailedRemovalIsRetried(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "jobs")
	inBubbleWith(t, func(c *Config) { c.Dir = dir }, func(t *testing.T, w *world) {
		id := w.submit()
		panics.Must(w.jobs().Stop(t.Context(), &parleyv1.StopRequest{Job: id, Reason: "test"}))
		w.pass(time.Second)
		// A file in place of the store makes the deletion fail even for root, who ignores permissions.
		if err := errors.Join(os.Rename(dir, dir+".away"), os.WriteFile(dir, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
		panics.Must(w.jobs().Remove(t.Context(), &parleyv1.RemoveRequest{Job: id}))
		w.pass(rewriteAfter + time.Second) // the first retry fails too
		if err := errors.Join(os.Remove(dir), os.Rename(dir+".away", dir)); err != nil {
			t.Fatal(err)
		}
		w.pass(rewriteAfter)
		if _, err := os.Stat(filepath.Join(dir, id)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the job's directory is still there: %v", err)
		}
	})
}
