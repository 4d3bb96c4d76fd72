package main

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/artifact"
	parleyv1 "parley/proto/parley/v1"
)

func TestTimeLeft(t *testing.T) {
	for want, s := range map[string]*parleyv1.JobStatus{
		"[===         ] training  epoch 2/4  loss 0.5  1m30s left": {Phase: "training", Rounds: 8, Epoch: 2, Epochs: 4, Rows: 1, Loss: 0.5, Progress: new(0.25), Left: 89.2},
		"training  epoch 2":                         {Phase: "training", Rounds: 8, Epoch: 2, Epochs: 500, Method: "lbfgs", Converges: true, LeftAtMost: 5},
		"training  tuning hyperparameters: trial 2": {Phase: "training", Stage: "tuning hyperparameters: trial 2"},
		"[            ] scoring  3s left":           {Phase: "scoring", Progress: new(0.0), Left: 3},
		"reading the data  (5 s)":                   {Phase: "profiling", Since: 5, Owner: "127.0.0.1:3-a864", Why: "reads the data"},
		"[======      ] loading the rows  7s left": {Phase: "training", Rounds: 8, Progress: new(0.0),
			Activity: &parleyv1.Activity{Name: "loading the rows", Progress: new(0.5), Left: 7}},
		"training  tree 2/9  test rmse 0.25": {Phase: "training", Kind: "gbdt", Method: "boosting", Rounds: 8,
			Epoch: 2, Epochs: 9, Validation: &parleyv1.JobScore{Set: "test", Metric: "rmse", Value: 0.25}},
	} {
		var out strings.Builder
		(&progress{out: &out, live: true, embedded: true, loss: "loss"}).Status(s)
		if got := strings.TrimPrefix(out.String(), "\r\x1b[K"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestProgressSaysWhyTrainersAreIdle(t *testing.T) {
	const message = "2 of 6 trainers have no work in the rounds: run.workers is 4"
	var out strings.Builder
	p := &progress{out: &out}
	p.Event(artifact.Event{Kind: artifact.EventAssignment, Message: "workers 0, 1 on node a from round 0"})
	p.Event(artifact.Event{Kind: artifact.EventBalance, Message: message})
	if got := out.String(); got != message+"\n" {
		t.Errorf("%q, want %q", got, message)
	}
}

func TestEpochLineIsFollowedByItsValidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := &progress{out: &out}
		for epoch := 1; epoch <= 3; epoch++ {
			p.Event(artifact.Event{Kind: artifact.EventEpoch, Epoch: &epoch, Message: "loss"})
			p.Event(artifact.Event{Kind: artifact.EventEvaluation, Code: artifact.CodeEpoch,
				Epoch: &epoch, Message: "rmse"})
		}
		p.Event(artifact.Event{Kind: artifact.EventEvaluation, Code: artifact.CodeEpoch, Epoch: new(9), Message: "rare"})
		if out.String() != "loss\nrmse\nrare\n" {
			t.Errorf("the lines are %q", &out)
		}
	})
}

func TestPlainProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := &progress{out: &out, printed: time.Now()}
		fit := &parleyv1.Activity{Name: "fitting the features", Progress: new(0.25), Left: 90}
		sample := &parleyv1.Activity{Name: "sampling the rows", Elapsed: 4}
		for i, c := range []struct {
			seconds  time.Duration
			activity *parleyv1.Activity
			want     string
		}{
			{1, fit, ""},
			{1, fit, "fitting the features: 25%, 1m30s left\n"},
			{10, fit, ""},
			{10, fit, "fitting the features: 25%, 1m30s left\n"},
			{4, sample, "sampling the rows: 4 s so far\n"},
			{4, &parleyv1.Activity{Name: "saving the model", Progress: new(1.0), Elapsed: 30}, "saving the model: 30 s so far\n"},
			{1, nil, "waits for a: reads (for 12 s)\n"},
			{1, nil, ""},
			{20, nil, "waits for a: reads (for 12 s)\n"},
		} {
			out.Reset()
			time.Sleep(c.seconds * time.Second)
			p.Status(&parleyv1.JobStatus{Phase: "fitting", Owner: "a", Why: "reads", Since: 12, Activity: c.activity})
			if out.String() != c.want {
				t.Errorf("step %d: %q, want %q", i, &out, c.want)
			}
		}
	})
}
