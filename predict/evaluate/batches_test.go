package evaluate_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat"

	"parley/custom"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
)

// statistic is a model that learns nothing. Its loss is the named statistic of the column y in a batch.
type statistic string

const statisticMarker = "serve-statistic"

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == statisticMarker {
		custom.Serve(statistic(os.Args[2]))
	}
	os.Exit(m.Run())
}

func (s statistic) Describe(*custom.Setup) (custom.Description, error) {
	d := custom.Description{Inputs: []string{"x"}, Labels: []string{"y"}, Tensors: []custom.Tensor{{Name: "unused"}}}
	if s == "mean+1" {
		d.Labels = append(d.Labels, "count")
	}
	return d, nil
}

func (s statistic) Loss(b *custom.Batch) (float64, error) {
	if b.Rows < 2 {
		return 0, errors.New("a batch has a single row")
	}
	y := buffer.Map(b.Floats("y"), func(y float32) float64 { return float64(y) })
	mean, variance := stat.MeanVariance(y, nil)
	return map[statistic]float64{"mean": mean, "mean+1": mean + 1, "variance": variance}[s], nil
}

func (statistic) Outputs(b *custom.Batch) ([]custom.Output, error) {
	return []custom.Output{{Name: "copy", Values: b.Floats("x")}}, nil
}

// sortedRows writes rows whose y rises evenly from 0 to 1. change may replace the line of a row.
func sortedRows(t *testing.T, rows int, change map[int]string) string {
	var text strings.Builder
	text.WriteString("x,y,count\n")
	for i := range rows {
		if line, ok := change[i]; ok {
			text.WriteString(line + "\n")
		} else {
			fmt.Fprintf(&text, "0.5,%.6f,1\n", float64(i)/float64(max(1, rows-1)))
		}
	}
	return write(t, "rows.csv", text.String())
}

// trainStatistic returns a model with the default run.batch of 128, whose code may not run yet.
func trainStatistic(t *testing.T, s statistic) *predict.Scorer {
	self, err := os.Executable()
	must(t, err)
	m, _ := train(t, sortedRows(t, 20, nil), "cache: off", fmt.Sprintf("kind: custom, command: [%q, %s, %s]", self, statisticMarker, s))
	m.Job.Run.Batch = 128
	t.Cleanup(m.Close)
	return m
}

func TestOwnLoss(t *testing.T) {
	mean, shifted := trainStatistic(t, "mean"), trainStatistic(t, "mean+1")
	path := sortedRows(t, 40*128+1, nil)
	wantRefusal(t, mean, path, options{}, "--allow-exec")
	mean.AllowExec()
	wantRefusal(t, mean, path, options{Against: shifted}, "--against: "+shifted.Stored.Dir()+": the model contains code")
	shifted.AllowExec()

	t.Run("the mean over all rows", func(t *testing.T) {
		r := run(t, mean, path, options{})
		same(t, "rows, batches and loss", []any{r.Rows, r.Batches, r.Metrics}, []any{int64(5121), int64(40), map[string]float64{"loss": 0.5}})
		bounds, want := r.Intervals["loss"], 1.96*math.Sqrt(1.0/12/5121)
		if half := (bounds.High - bounds.Low) / 2; half < 0.7*want || half > 1.4*want {
			t.Errorf("the interval is %v, but that of the rows has the half width %v", bounds, want)
		}
		wantWarnings(t, r)
		r = run(t, mean, sortedRows(t, 130, map[int]string{0: "0.5,130,1"}), options{})
		same(t, "the loss with a short batch", r.Metrics["loss"], 1.5)
		same(t, "the intervals of one batch", run(t, mean, sortedRows(t, 129, nil), options{}).Intervals, nil)
	})

	t.Run("paired batches", func(t *testing.T) {
		r := run(t, mean, sortedRows(t, 1000, map[int]string{7: "0.5,1000,"}), options{Against: shifted, MaxBadRows: 1})
		d := r.Against.Differences["loss"]
		same(t, "the difference", []float64{d.Difference, *d.Low, *d.High}, []float64{-1, -1, -1})
		same(t, "the rows", []int64{r.Rows, r.BadRows, r.Against.Unreadable}, []int64{999, 1, 1})
		wantWarnings(t, r, "input", "unlike_metrics")
	})

	t.Run("refusals", func(t *testing.T) {
		linear, _ := train(t, generate(1, 50, twoClasses).csv(t), worse, "kind: logistic")
		wantRefusal(t, mean, path, options{Against: linear}, "cannot be compared")
		wantRefusal(t, linear, path, options{Against: mean}, "cannot be compared")
		for flag, o := range map[string]options{"--by": {By: []string{"x"}}, "--importance": {Importance: true},
			"--threshold": {Threshold: new(0.5)}, "--unlabeled": {Unlabeled: true}, "--predictions": {Predictions: "x"}} {
			wantRefusal(t, mean, path, o, flag+" does not apply")
		}
		wantRefusal(t, mean, sortedRows(t, 1, nil), options{}, "at least 2 good rows")
		wantRefusal(t, mean, sortedRows(t, 9, map[int]string{3: "0.5,,1"}), options{}, "NaN")
		wantRefusal(t, mean, write(t, "empty.csv", "x,y\n0.5,\n0.5,\n"), options{}, "NaN in every batch")
		wantRefusal(t, mean, write(t, "unlabeled.csv", "x\n0.5\n0.5\n"), options{}, "y")
	})
}

// In batches of neighbors, sorted rows would have almost no variance.
func TestOwnLossHasRandomBatches(t *testing.T) {
	m := trainStatistic(t, "variance")
	m.AllowExec()
	m.Job.Run.Batch = 4096
	const rows = 1<<18 + 30_000 // more than are shuffled at a time
	path := sortedRows(t, rows, nil)
	r := run(t, m, path, options{})
	if math.Abs(12*r.Metrics["loss"]-1) > 0.01 || r.Rows != rows {
		t.Errorf("%d rows have the variance %v, want 1/12", r.Rows, r.Metrics["loss"])
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	alone, err := evaluate.Run(t.Context(), reader, m, offline.Input{Path: job.Location(path)}, options{})
	must(t, err)
	if alone.Intervals["loss"] != r.Intervals["loss"] {
		t.Errorf("one core gives %v, and all give %v", alone.Intervals, r.Intervals)
	}
}
