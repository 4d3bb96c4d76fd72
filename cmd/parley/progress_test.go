package main

import (
	"strings"
	"testing"

	parleyv1 "parley/proto/parley/v1"
)

func TestTimeLeft(t *testing.T) {
	for want, s := range map[string]*parleyv1.JobStatus{
		"[======                  ] epoch 2/4  0 rows/s  loss 0.5  1m30s left": {Rounds: 8, Epoch: 2, Epochs: 4, Rows: 1, Loss: 0.5, Progress: new(0.25), Left: 89.2},
		"epoch 2 (limit 500)  0 rows/s":                                        {Rounds: 8, Epoch: 2, Epochs: 500, Method: "lbfgs", Converges: true, LeftAtMost: 5},
		"training  tuning hyperparameters: trial 2":                            {Phase: "training", Stage: "tuning hyperparameters: trial 2"},
		"[============            ] epoch 1/1  0 rows/s":                       {Round: 4, Rounds: 8, Epoch: 1, Epochs: 1}, // from an earlier release
		"[                        ] scoring  3s left":                          {Phase: "scoring", Progress: new(0.0), Left: 3},
	} {
		var out strings.Builder
		(&progress{out: &out, live: true, loss: "loss"}).Status(s)
		if got := strings.TrimPrefix(out.String(), "\r\x1b[K"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
