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
	check := func(request library.Request) {
		t.Helper()
		resumed := false
		request.Progress = func(p library.Progress) { resumed = resumed || p.Kind == "resume" }
		result, err := library.Train(t.Context(), request)
		if err != nil || result.SHA256 != want || resumed != request.Resume || result.Metrics.Test["auc"] < 0.85 {
			t.Fatalf("cluster %q: result %+v, error %v, resumed %v; want the hash %s",
				request.Cluster, result, err, resumed, want)
		}
		if _, err := model.Open(result.ModelDir); err != nil {
			t.Error(err)
		}
	}
	request := library.Request{JobFile: jobFile(t), Output: t.TempDir(), Overrides: []string{faultEpochs(), faultBatch()}}
	check(request)

	// A job does not wait for the program that follows it. At full speed it could end before it is cancelled.
	throttle := newThrottle(t)
	request.Output = t.TempDir()
	request.Cluster = startNode(t, throttle.flags()...).Bind
	request.Once = "nightly"
	cancelAfterEpochs(t, request, 1)
	throttle.release()
	request.Resume = true
	check(request)

	_, err := library.Train(t.Context(), library.Request{JobFile: jobFile(t), Output: t.TempDir(), Cluster: freeAddress(t)})
	if !errors.Is(err, library.ErrUnreachable) {
		t.Errorf("without a cluster, the error is %v", err)
	}
}

// A job in the program's own process continues where it was cancelled. It cannot be throttled, so it is nearly endless.
func TestLibraryResumesLocally(t *testing.T) {
	longTest(t)
	request := library.Request{JobFile: jobFile(t), Output: t.TempDir(), Overrides: []string{"run.epochs=100000"}}
	first := cancelAfterEpochs(t, request, 3)
	request.Resume = true
	second := cancelAfterEpochs(t, request, 3)
	// Training goes on while the last checkpoint is written, so epochs after the cancellation may be repeated.
	if second.resumes == 0 || second.firstEpoch < first.cancelledAt {
		t.Errorf("the first call has seen %+v, and the second %+v", first, second)
	}
}

// seenProgress is what a call of Train has reported.
type seenProgress struct{ resumes, firstEpoch, cancelledAt int }

// cancelAfterEpochs trains until n epochs are reported, and checks that Train then returns the error of its context.
func cancelAfterEpochs(t *testing.T, request library.Request, n int) (seen seenProgress) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	request.Progress = func(p library.Progress) {
		switch p.Kind {
		case "resume":
			seen.resumes++
		case "epoch":
			if seen.firstEpoch == 0 {
				seen.firstEpoch = p.Epoch
			}
			if n--; n == 0 {
				seen.cancelledAt = p.Epoch
				cancel()
			}
		}
	}
	if _, err := library.Train(ctx, request); !errors.Is(err, context.Canceled) {
		t.Fatalf("cluster %q: the cancelled job has the error %v", request.Cluster, err)
	}
	return seen
}
