package tune

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
)

func newTuner(t *testing.T, config Config) (*Tuner, error) {
	t.Helper()
	config.Path, config.Trials = filepath.Join(t.TempDir(), "job.yaml"), 20
	if err := os.WriteFile(config.Path, []byte("# mine\ndata: train.svm\nmodel:\n  kind: logistic\n  l2: 8\noutput: out\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return New(config)
}

// inTurn returns a TrainFunc that trains one job after the other.
func inTurn(train func(context.Context, *job.Job) (*artifact.Report, error)) TrainFunc {
	return func(ctx context.Context, fits, _ []*FoldRun, done func(int) error) error {
		for i, f := range fits {
			if f.Err == nil {
				f.Report, f.Err = train(ctx, f.Job)
			}
			if err := done(i); err != nil {
				return err
			}
		}
		return nil
	}
}

// scored returns a TrainFunc whose validation metrics are the job's L2 strength plus its fold.
func scored(rows int64) TrainFunc {
	return inTurn(func(_ context.Context, j *job.Job) (*artifact.Report, error) {
		if j.Model.L2 == 4 {
			return nil, param.Errorf(param.Diverged, "diverged")
		} else if j.Model.L2 == 5 {
			return nil, param.Errorf(param.Full, "out of memory")
		}
		r, value := &artifact.Report{Rows: rows}, j.Model.L2+float64(j.Data.Fold)
		r.Metrics.Holdout = map[string]float64{"logloss": value, "auc": value}
		return r, nil
	})
}

func TestRun(t *testing.T) {
	const failed = -1
	for name, c := range map[string]struct {
		config Config
		rows   int64
		values []float64 // of the baseline and of l2 = 1, 4, 16
		best   string
	}{
		"one split for many rows": {Config{}, 8000, []float64{8, 1, failed, 16}, "l2: 1\n"},
		"five folds for few rows": {Config{}, 7999, []float64{10, 3, failed, 18}, "l2: 1\n"},
		"two folds":               {Config{Folds: 2}, 1e6, []float64{8.5, 1.5, failed, 16.5}, "l2: 1\n"},
		"higher is better":        {Config{Metric: "auc"}, 1e6, []float64{8, 1, failed, 16}, "l2: 16\n"},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.Args = []string{"model.l2=1,4,16", "run.epochs=3"}
			tuner, err := newTuner(t, c.config)
			if err != nil {
				t.Fatal(err)
			}
			var values []float64
			if err := tuner.Run(t.Context(), scored(c.rows), func(trial *Trial) {
				if trial.Error == "diverged" && trial.Value == nil {
					values = append(values, failed)
				} else {
					values = append(values, *trial.Value)
				}
			}); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.values, values); diff != "" {
				t.Error(diff)
			}
			text, err := tuner.BestJob()
			for _, want := range []string{"# mine\n", c.best, "epochs: 3"} {
				if err != nil || !strings.Contains(string(text), want) {
					t.Errorf("the best job lacks %q: %v\n%s", want, err, text)
				}
			}
		})
	}
}

// TestUnusedKeys: newton has no learning rate, so it is trained once for both rates.
func TestUnusedKeys(t *testing.T) {
	tuner, err := newTuner(t, Config{Args: []string{"optimizer.kind=newton,adagrad", "optimizer.rate=0.1,0.5"}})
	if err != nil {
		t.Fatal(err)
	}
	var got [][]string
	if err := tuner.Run(t.Context(), scored(1e6), func(trial *Trial) { got = append(got, trial.Values) }); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([][]string{nil, {"newton", ""}, {"adagrad", "0.1"}, {"adagrad", "0.5"}}, got); diff != "" {
		t.Error(diff)
	}
}

func TestEarlyEnd(t *testing.T) {
	tuner, err := newTuner(t, Config{Args: []string{"model.l2=4", "run.epochs=1,2"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := tuner.Run(t.Context(), scored(1e6), func(*Trial) {}); err == nil || tuner.Best() != nil {
		t.Errorf("a failed baseline: error %v, best trial %v", err, tuner.Best())
	}

	if tuner, err = newTuner(t, Config{Args: []string{"model.l2=1,2"}}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	err = tuner.Run(ctx, scored(1e6), func(*Trial) { cancel() })
	if !errors.Is(err, context.Canceled) || len(tuner.Trials()) != 1 || *tuner.Best().Value != 8 {
		t.Errorf("cancelled after the baseline: error %v, %d trials", err, len(tuner.Trials()))
	}
}

// The trial that runs out of memory might have been the best, so the search must not go on without it.
func TestFaultOfTheMachineEndsTheSearch(t *testing.T) {
	tuner, err := newTuner(t, Config{Args: []string{"model.l2=5,6"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := tuner.Run(t.Context(), scored(1e6), func(*Trial) {}); param.KindOf(err) != param.Full {
		t.Errorf("error %v after %d trials", err, len(tuner.Trials()))
	}
}

func TestIsRepeatable(t *testing.T) {
	for err, want := range map[error]bool{
		param.Errorf(param.Invalid, "the label is negative"):        true,
		param.Errorf(param.Invalid, "rows.csv: %w", syscall.EMFILE): false,
		errors.New("the node is lost"):                              false,
		nil:                                                         false,
	} {
		if IsRepeatable(err) != want {
			t.Errorf("%v: want %t", err, want)
		}
	}
}

func TestUndefinedMetric(t *testing.T) {
	tuner, err := newTuner(t, Config{Args: []string{"model.l2=1,2"}})
	if err != nil {
		t.Fatal(err)
	}
	err = tuner.Run(t.Context(), inTurn(func(context.Context, *job.Job) (*artifact.Report, error) {
		return &artifact.Report{Metrics: artifact.Metrics{Holdout: map[string]float64{"logloss": math.NaN()}}}, nil
	}), func(*Trial) {})
	if all := tuner.Trials(); err != nil || tuner.Best() != nil || len(all) != 3 || !strings.Contains(all[2].Error, "logloss is undefined") {
		t.Errorf("error %v, trials %+v", err, all)
	}
}

func TestInvalidConfig(t *testing.T) {
	for want, config := range map[string]Config{
		"nothing to tune":         {Args: []string{"run.epochs=1"}},
		"model.l2 is given twice": {Args: []string{"model.l2=0,1", "model.l2=2,3"}},
		"model.l2=-1":             {Args: []string{"model.l2=-1..1"}},
		"not the same measure":    {Args: []string{"model.kind=tweedie", "model.power=1.1..1.9"}, Metric: "d2"},
		"run.until: a stream":     {Args: []string{"run.until=now", "model.l2=0,1"}},
		"--metric rmse":           {Args: []string{"model.l2=0,1"}, Metric: "rmse"},
	} {
		if _, err := newTuner(t, config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTrialsShareTheirMetric(t *testing.T) {
	train := func(_ context.Context, j *job.Job) (*artifact.Report, error) {
		values := map[string]float64{}
		for _, name := range j.Model.RowLoss().Metrics {
			values[name] = 1
		}
		return &artifact.Report{Metrics: artifact.Metrics{Holdout: values}}, nil
	}
	for args, want := range map[string]string{
		"model.kind=logistic,hinge":                              "auc",
		"model.class_weight=balanced model.l2=1,2":               "auc",
		"model=softmax model.class_weight=balanced model.l2=1,2": "recall",
		"model.kind=logistic,fm":                                 "logloss",
		"model.kind=logistic,linear":                             "logloss",
		"model=linear model.kind=linear,poisson":                 "mae",
		"model=tweedie model.power=1.2,1.8":                      "mae",
		"model=tweedie model.power=1.2 model.kind=tweedie,gamma": "mae",
		"model=tweedie model.l2=1,2":                             "tweedie_deviance",
		"model=quantile model.quantile=0.5,0.99":                 "mae",
	} {
		tuner, err := newTuner(t, Config{Args: strings.Fields(args), Folds: 1})
		if err != nil {
			t.Fatal(err)
		}
		err = tuner.Run(t.Context(), inTurn(train), func(*Trial) {})
		if err != nil || tuner.Metric() != want || *tuner.Best().Value != 1 {
			t.Errorf("%s: the best %s is %v: %v", args, tuner.Metric(), *tuner.Best().Value, err)
		}
	}
}

func TestTrialsThatMayBeginEarlyAreAskedForLater(t *testing.T) {
	tuner, err := newTuner(t, Config{Args: []string{"model.l2=1,2,16"}})
	if err != nil {
		t.Fatal(err)
	}
	announced, asked := map[*FoldRun]bool{}, 0
	train := func(ctx context.Context, fits, later []*FoldRun, done func(int) error) error {
		for _, f := range fits {
			if asked++; announced[f] != (f.Job.Data.Fold == 0 && f.Job.Model.L2 != 8) {
				t.Errorf("fold %d with l2 %v was announced: %t", f.Job.Data.Fold, f.Job.Model.L2, announced[f])
			}
		}
		for _, f := range later {
			announced[f] = true
		}
		return scored(100)(ctx, fits, nil, done)
	}
	if err := tuner.Run(t.Context(), train, func(*Trial) {}); err != nil || len(announced) != 3 || asked != 4*5 {
		t.Errorf("%d fits were announced, and %d trained: %v", len(announced), asked, err)
	}
}

func TestTextWithoutAFormatDetector(t *testing.T) {
	text := []byte("data: s3://bucket/rows\nmodel: logistic\noutput: out\n")
	if _, err := New(Config{Path: "job.yaml", Text: text, Args: []string{"model.l2=1,2"}, Trials: 2}); err != nil {
		t.Error(err)
	}
}
