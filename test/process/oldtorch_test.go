package process

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"parley/internal/artifact"
)

// placeStoredTorchJob unpacks a PyTorch job of release 0.7.0, whose module has an embedding table and BatchNorm. It is
// finished in the output done, and interrupted in out. The function that it returns runs a command that must succeed.
func placeStoredTorchJob(t *testing.T, workers int) (*place, func(args ...string) string) {
	t.Helper()
	python := os.Getenv(torchVariable)
	if python == "" {
		t.Skipf("needs PyTorch: set %s to a Python that has it", torchVariable)
	}
	p := placeArchive(t, fmt.Sprintf("testdata/0.7.0/torch-%d.zip", workers))
	return p, func(args ...string) string {
		t.Helper()
		var stderr strings.Builder
		c := parley(t, args...)
		c.Dir = p.dir
		c.Env = append(c.Env, "PARLEY_PYTHON="+python)
		c.Stderr = &stderr
		stdout, err := c.Output()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, &stderr)
		}
		return string(stdout)
	}
}

// The last digits depend on PyTorch's version and on the processor.
func TestStoredTorchModelPredictsAsBefore(t *testing.T) {
	longTest(t)
	p, run := placeStoredTorchJob(t, 2)
	numbers := regexp.MustCompile(`-?\d[\d.e-]*`)
	got := numbers.FindAllString(run("predict", "done", "new.csv", "--allow-exec"), -1)
	want := numbers.FindAllString(p.read("done.txt"), -1)
	if len(got) != 8 || len(want) != 8 {
		t.Fatalf("the model predicts %v, want %v", got, want)
	}
	for i := range want {
		now, _ := strconv.ParseFloat(got[i], 64)
		then, _ := strconv.ParseFloat(want[i], 64)
		if !(math.Abs(now-then) < 1e-4) {
			t.Errorf("row %d: the model predicts %v, want %v", i+1, now, then)
		}
	}
}

func TestInterruptedTorchJobs(t *testing.T) {
	longTest(t)
	for _, workers := range []int{1, 2} {
		t.Run(fmt.Sprint("workers=", workers), func(t *testing.T) {
			p, run := placeStoredTorchJob(t, workers)
			checkpoints, _ := filepath.Glob(p.path("out/checkpoints/0*"))
			digits, _, _ := strings.Cut(filepath.Base(checkpoints[len(checkpoints)-1]), "-")
			round := strings.TrimLeft(digits, "0")
			run("resume", "out", "--allow-exec")
			log := p.read("out/" + artifact.EventsFile)
			resumed := regexp.MustCompile(`from the checkpoint of round ` + round + `\b`)
			if !resumed.MatchString(log) || strings.Contains(log, "cannot be used") {
				t.Errorf("the checkpoint is of round %s:\n%s", round, log)
			}
			// A constant has a loss of 3, and the noise is 0.25.
			got, want := p.report("out").Metrics.Holdout["loss"], p.report("done").Metrics.Holdout["loss"]
			if !(got > 0 && got < 1.25*want) {
				t.Errorf("the loss is %v, and %v if the release finishes the job itself", got, want)
			}
		})
	}
}
