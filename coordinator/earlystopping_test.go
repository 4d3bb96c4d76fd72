package coordinator

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// validated is a job that stops early, whose holdout data has the given errors after
// each epoch; it runs to its end and is looked at by do after each epoch.
func judged(t *testing.T, errors []float64, do func(f *fixture, epoch int), overrides ...string) *fixture {
	t.Helper()
	f := start(t, parse(t, append([]string{"run.stop={metric: mse, patience: 2}", "data.holdout=0.2", "run.epochs=8"}, overrides...)...), 2, 2)
	f.scoreOf = func(version param.Version) float64 {
		return errors[int(param.Round(version)/f.data.plan.PerEpoch)-1]
	}
	f.run(Training)
	for epoch := 1; ; epoch++ {
		f.settle()
		if over, err := f.Ended(); over || epoch > 100 {
			if err != nil {
				t.Fatal(err)
			}
			return f
		}
		if do != nil {
			do(f, epoch)
			f.settle()
		}
		f.finish()
	}
}

// TestEarlyStop: the job ends when the metric was no better for two epochs, with the
// best one, from wherever it has to go back to.
func TestEarlyStop(t *testing.T) {
	for name, c := range map[string]struct {
		errors []float64
		want   int
	}{
		"better all the time":  {[]float64{8, 7, 6, 5, 4, 3, 2, 1}, 8},
		"worse at once":        {[]float64{1, 2, 3}, 1},
		"better after one":     {[]float64{5, 6, 4, 7, 8}, 3},
		"better by too little": {[]float64{5, 4.95, 4.9}, 1},
		"not a number":         {[]float64{math.NaN(), 5, 6, 7}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := judged(t, c.errors, nil, "run.stop.min_delta=0.2")
			if got := f.Result().Epochs; got != c.want || f.ranges.version() != param.Version(f.data.plan.PerEpoch)*param.Version(c.want) {
				t.Errorf("%d epochs at version %d, want %d", got, f.ranges.version(), c.want)
			}
		})
	}
}

// TestEarlyStopDisturbed: a server that dies in any epoch changes no decision.
func TestEarlyStopDisturbed(t *testing.T) {
	errors := []float64{5, 6, 4, 7, 8}
	for at := 1; at <= 6; at++ {
		f := judged(t, errors, func(f *fixture, epoch int) {
			if epoch != at {
				return
			}
			f.leave("s2")
			f.join("s3", false, true)
			f.pass(time.Second)
		})
		if got := f.Result().Epochs; got != 3 {
			t.Errorf("disturbed in epoch %d: %d epochs", at, got)
		}
	}
}

// TestLossBetweenEpochs: the loss of a trainer is reported although it has nothing to do at that moment, unless it has
// announced that it leaves.
func TestLossBetweenEpochs(t *testing.T) {
	for _, drains := range []bool{false, true} {
		f := judged(t, []float64{5, 6, 4, 7, 8}, func(f *fixture, epoch int) {
			if epoch != 2 {
				return
			}
			f.finish()
			f.run(Evaluating)
			for f.one("t2") {
			}
			if drains {
				f.Drain(f.now, "t2")
			}
			if f.Phase() != Evaluating || f.placement.Busy("t2") {
				t.Fatalf("t2 has work, in phase %s", f.Phase())
			}
			f.leave("t2")
		})
		failure := f.message("failure")
		if strings.Contains(failure, "node t2 was lost") == drains || (f.message("recovery") == "") != drains {
			t.Errorf("drains %v: the failure is %q, and the recovery %q", drains, failure, f.message("recovery"))
		}
		if got := f.Result().Epochs; got != 3 {
			t.Errorf("drains %v: %d epochs", drains, got)
		}
	}
}

// TestDivergedLater: what was best before the model left the floats is kept.
func TestDivergedLater(t *testing.T) {
	f := judged(t, []float64{5, 4, 6, 3, 2, 1, 1, 1}, func(f *fixture, epoch int) {
		if epoch == 4 {
			f.ended("t1", f.hosts("t1")[0], &parleyv1.WorkerEnd{Fault: parleyv1.FaultOf(param.Errorf(param.Diverged, "NaN in round 9"))})
		}
	})
	if got, why := f.Result().Epochs, f.message("stop"); got != 2 || !strings.Contains(why, "NaN in round 9; mse was best after epoch 2") {
		t.Errorf("%d epochs: %s", got, why)
	}
}

// TestScores survive JSON with all of their bits.
func TestScores(t *testing.T) {
	text, err := json.Marshal([]Score{0.1, Score(math.NaN()), Score(math.Inf(1))})
	var back []Score
	if err == nil {
		err = json.Unmarshal(text, &back)
	}
	if err != nil || len(back) != 3 || back[0] != 0.1 || !math.IsNaN(float64(back[1])) || !math.IsInf(float64(back[2]), 1) {
		t.Errorf("%s: %v, %v", text, back, err)
	}
}

// TestResumeJudged: a resumed job knows the scores that its checkpoint has.
func TestResumeJudged(t *testing.T) {
	f := start(t, parse(t, "run.stop={metric: mse}", "data.holdout=0.2"), 1, 1)
	f.run(Training)
	f.training().stopping.restore([]Score{3, 2, 9}, param.Version(2*f.data.plan.PerEpoch))
	if len(f.training().stopping.scores) != 2 || f.training().stopping.best != 2 || f.training().stopping.target() != 3*f.data.plan.PerEpoch {
		t.Errorf("judge %+v, target %d", f.training().stopping, f.training().stopping.target())
	}
}

// summary is one of a row with a squared error.
func summary(u plan.Unit, squared float64) *metric.Summary {
	s := metric.NewSummary(1)
	s.Kind, s.Rows, s.Weight, s.SquaredError = metric.Regression, 1, 1, squared
	s.Loss = squared / 2
	return s
}

// TestTickAfterRelease: a job that has stopped early is still ticked while its results are delivered.
func TestTickAfterRelease(t *testing.T) {
	f := judged(t, []float64{1, 2, 3}, nil)
	f.ReleaseData()
	f.Tick(f.now.Add(time.Second))
	if s := f.Status(f.now); s.Phase != Done {
		t.Errorf("phase %s", s.Phase)
	}
}
