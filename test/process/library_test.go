package process

import (
	"context"
	"errors"
	"testing"

	library "parley"
	"parley/model"
)

// A Go program gets the command's model, locally and on a cluster, also if it is cancelled on the way.
func TestLibraryHasTheHashOfTheCommand(t *testing.T) {
	longTest(t)
	want := undisturbed(t)
	for _, cluster := range []string{"", startNode(t).Bind} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		kinds := map[string]int{}
		request := library.Request{JobFile: jobFile(t), Output: t.TempDir(), Cluster: cluster,
			Overrides: []string{faultEpochs(), faultBatch()}}
		if cluster != "" {
			request.Once = "nightly"
		}
		request.Progress = func(p library.Progress) {
			if kinds[p.Kind]++; p.Kind == "epoch" {
				cancel()
			}
		}
		if _, err := library.Train(ctx, request); !errors.Is(err, context.Canceled) {
			t.Fatalf("cluster %q: the cancelled job has the error %v", cluster, err)
		}
		request.Resume = true
		result, err := library.Train(t.Context(), request)
		if err != nil || result.SHA256 != want || kinds["resume"] == 0 || result.Metrics.Test["auc"] < 0.85 {
			t.Fatalf("cluster %q: result %+v and error %v after %v, want the hash %s", cluster, result, err, kinds, want)
		}
		if _, err := model.Open(result.ModelDir); err != nil {
			t.Error(err)
		}
	}
	_, err := library.Train(t.Context(), library.Request{JobFile: jobFile(t), Output: t.TempDir(), Cluster: freeAddress(t)})
	if !errors.Is(err, library.ErrUnreachable) {
		t.Errorf("without a cluster, the error is %v", err)
	}
}
