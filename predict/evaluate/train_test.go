package evaluate_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/node"
	"parley/node/client"
	"parley/predict"
	"parley/predict/offline"
	parleyv1 "parley/proto/parley/v1"
)

type silentWatcher struct{}

func (silentWatcher) Event(artifact.Event)       {}
func (silentWatcher) Status(*parleyv1.JobStatus) {}

// train runs a job in this process. data and model are the keys of these sections of the job file.
func train(t *testing.T, path, data, model string) (*predict.Scorer, *artifact.Report) {
	t.Helper()
	return trainJob(t, loadJob(t, path, data, model))
}

func loadJob(t *testing.T, path, data, model string, overrides ...string) *job.Job {
	t.Helper()
	text := fmt.Sprintf("{data: {train: %q, %s}, model: {%s}, output: %q}", path, data, model, t.TempDir())
	j, err := job.Load(write(t, "job.yaml", text), overrides)
	must(t, err)
	return j
}

func trainJob(t *testing.T, j *job.Job) (*predict.Scorer, *artifact.Report) {
	t.Helper()
	cluster, err := node.NewEmbedded(1, 1, "0.0.0", nil, slog.New(slog.DiscardHandler))
	must(t, err)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	running.Go(func() { cluster.Run(ctx) })
	cluster.AwaitNodes(ctx)
	cl, err := client.Connect(ctx, cluster.Network, cluster.Address)
	must(t, err)
	defer cl.Close()
	id, err := cl.Submit(ctx, j, false)
	must(t, err)
	outcome, err := cl.Follow(ctx, id, silentWatcher{})
	must(t, err)
	report := new(artifact.Report)
	if json.Unmarshal(outcome.GetReport(), report) != nil {
		t.Fatalf("%s: %v", j.Canonical(), outcome)
	}
	stored, err := cl.Fetch(ctx, id, outcome.GetModel(), t.TempDir(), true)
	must(t, err)
	scorer, err := predict.NewScorer(stored)
	must(t, err)
	return scorer, report
}

var reader = offline.Reader{Warn: func(string) {}}

func write(t *testing.T, name, text string) (path string) {
	path = filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// same compares two values. Numbers may differ as much as predictions do by being rounded to float32.
func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateApprox(0, 2e-5), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-want +got):\n%.1500s", what, diff)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}
