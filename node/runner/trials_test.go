package runner

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/panics"
	"parley/internal/tune"
	"parley/node/exit"
)

func TestFoldsAreTheJobsWithEachHoldout(t *testing.T) {
	f := newFixture(t)
	f.write("test.csv", table(2, 50))
	for split, parts := range map[string]float64{"data.split=null": 3, "data.split.time=day": 4} {
		r := f.train(ofJob(split, "data.holdout=0.1", "data.refit=true").folded(3).forced())
		for fold := range 3 {
			byHand := ofJob(split, fmt.Sprint("data.holdout=", 1/parts), fmt.Sprint("data.fold=", fold))
			f.equal(split, r.Report.Folds.Metrics[fold], f.train(byHand.into("fold").forced()).Report.Metrics.Holdout)
		}
		if rows := float64(strings.Count(read("out/folds.csv"), "\n") - 1); math.Abs(rows-200*3/parts) > parts-3 {
			t.Errorf("%s: %v rows are predicted", split, rows)
		}
	}
	tested := ofJob("data.test=test.csv")
	want := f.hash(tested.folded(2).forced())
	f.train(tested.folded(2).resuming())
	f.refuses(tested.folded(3).resuming(), "without --folds 3")
	f.refuses(ofJob("data.train.path=out/folds.csv").folded(2).forced(), "also training data")
	f.equal("the hash without folds", f.hash(tested.forced()), want)
	f.equal("the earlier predictions are left", exists("out/folds.csv"), false)

	f.refuses(ofJob("data.label=absent").folded(2).into("bad"), "--folds 2: fold 0")
	f.refuses(ofJob("data={train: rows.csv, text: {field: day}}", "model={kind: lsi, topics: 2}").folded(2), "a label")
	f.failed(f.cancelAt("fit 2 of 3", ofJob().folded(3).into("cut")), exit.Interrupted, "after 1 of 3 folds")
}

func TestTrialsRunSideBySideWithTheSameResults(t *testing.T) {
	f := newFixture(t)
	cl := f.useCluster()
	run := f.begin(Request{})
	defer run.end()
	pool := panics.Must(run.startTrials(t.Context(), f.load(), false))
	defer pool.cluster.close()
	pool.keepsModels = true
	results := func(width int) (all []string) {
		pool.width = width
		fits := []*tune.Fit{{Job: f.load("model.l2=1")}, {Job: f.load("data.label=absent")},
			{Job: f.load("model.l2=2")},
			{Err: errors.New("left out")}, {Job: f.load("model.l2=3")}}
		f.must(pool.train(t.Context(), fits, func(i int) error {
			f.equal("the order", i, len(all))
			if i == 0 {
				f.equal("the third is trained with the first", fits[2].Report != nil, width == 3)
			}
			if fit := fits[i]; fit.Err != nil {
				f.equal("the failure is repeatable", tune.IsRepeatable(fit.Err), i == 1)
				all = append(all, fit.Err.Error())
			} else {
				f.equal("the kept model", panics.Must(artifact.Open(fit.Job.Output)).SHA256(), fit.Report.ModelSHA256)
				all = append(all, fit.Report.ModelSHA256)
			}
			return nil
		}))
		return all
	}
	f.equal("the results", results(3), results(1))
	// Only the failed trial stays on the cluster. It has run beside others, again alone, and at the width 1.
	f.equal("the jobs on the cluster", len(panics.Must(cl.Status(t.Context(), "")).GetJobs()), 3)

	for name, c := range map[string]struct {
		seconds float64
		rows    int64
		path    string
	}{"small": {1, 100, "rows.csv"}, "slow": {11, 100, "rows.csv"}, "long": {1, 2e6, "rows.csv"}, "staged": {1, 100,
		"exec:x"}} {
		fit := &tune.Fit{Job: f.load(), Seconds: c.seconds, Report: &artifact.Report{Rows: c.rows}}
		fit.Job.Data.Train.Path, pool.width = c.path, 0
		pool.adapt(t.Context(), fit)
		f.equal(name+" trials run side by side", pool.width > 1, name == "small")
	}
}

func (f *fixture) tune(r Request, out string) (*Tuned, error) {
	return f.Tune(f.t.Context(), r, Search{Trials: 3, Folds: 2, Out: out, OnTrial: func(*tune.Tuner, *tune.Trial) {}})
}

func TestTune(t *testing.T) {
	f := newFixture(t)
	f.write("job.yaml", "data: {train: rows.csv, label: y}\nmodel: {kind: logistic, l2: 5}\noutput: out\n")
	search := ofJob("model.l2=1,0.02,10")
	tuned, err := f.tune(search, "")
	f.must(err)
	f.equal("the next command", tuned.Command, "parley train job.best.yaml")
	best := f.train(Request{Path: tuned.JobFile, Folds: 2})
	f.equal("the best penalty", best.Job.Model.L2, 0.02)
	if got, want := *tuned.Best().Value, best.Report.Folds.Mean["logloss"]; math.Abs(got-want) > 1e-12 {
		t.Errorf("the best trial has the loss %v, and its cross-validation %v", got, want)
	}
	for out, want := range map[string]string{"": "already exists", "out/best.yaml": "relative to its directory"} {
		_, err = f.tune(search, out)
		f.failed(err, exit.Usage, want)
	}
	f.equal("the next command", panics.Must(f.tune(search.forced(), "")).Command, tuned.Command+" output=out-tuned")
	_, err = f.tune(Request{Path: "out"}, "")
	f.failed(err, exit.Usage, "trained from a job file elsewhere")
	_, err = f.tune(Request{Path: "job.yaml", Draft: Draft{Label: "y"}}, "")
	f.failed(err, exit.Usage, "are for data")

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err = f.Tune(ctx, search, Search{Trials: 3, Out: "cut.yaml", OnTrial: func(*tune.Tuner,
		*tune.Trial) {
		cancel()
	}})
	f.failed(err, exit.Interrupted, "after 1 trials")
	f.equal("the best job so far", panics.Must(job.Load("cut.yaml", nil)).Model.L2, 5.0)
}

func TestTuneOfData(t *testing.T) {
	f := newFixture(t)
	f.write("test.csv", table(2, 50))
	f.train(ofData("logistic"))
	r := ofData("logistic", "model.l2=1,0.02")
	r.Test, r.Ignore = "test.csv", []string{"b"}
	tuned, err := f.tune(r, "")
	f.must(err)
	f.equal("the best job", tuned.JobFile, "runs/rows-tuned/job.best.yaml")
	best := f.train(Request{Path: tuned.JobFile})
	f.equal("it is tested", best.Report.Metrics.Test != nil, true)
	f.equal("the column b", string(best.Job.Data.Read["b"]), "ignore")
	tuned = panics.Must(f.tune(Request{Path: "runs/rows", Overrides: r.Overrides}, ""))
	f.equal("the best job of an output", tuned.JobFile, "runs/rows/job.best.yaml")
}

func TestDryRunOfTuningWritesNothing(t *testing.T) {
	f := newFixture(t)
	tuned, err := f.Tune(t.Context(), ofData("gbdt").dry(), Search{Trials: 1})
	f.must(err)
	f.equal("kind, trials and files", []any{tuned.Job().Model.Kind, len(tuned.Trials()), exists("runs")},
		[]any{"gbdt", 0, false})
}
