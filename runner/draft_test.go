package runner

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/internal/job"
	"parley/internal/process/panics"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner/selection"
	"parley/runner/survey"
)

func TestChoice(t *testing.T) {
	f := newFixture(t)
	local := f.train(ofData("", "data.read.day=ignore"))
	candidates := f.chosen
	if len(candidates) < 3 || local.Job.Selection.Chosen().Variant.Family == job.ConstantFamily {
		t.Fatalf("the candidates are %+v", candidates)
	}
	f.equal("the hash of the saved job", f.hash(Request{Path: local.JobFile, Output: "again"}),
		local.Report.ModelSHA256)
	f.refuses(ofData(""), "already holds a finished model")
	f.says("Choosing", false)
	request := ofData("", "data.read.day=ignore")
	f.train(request.resuming())
	f.says("Choosing", false)

	// Neither a cluster nor its failure changes the choice. It is connected to only once.
	f.useCluster()
	connect, connections := f.Cluster.Connect, 0
	f.Cluster.Connect = func(ctx context.Context) (*client.Client, error) {
		connections++
		return connect(ctx)
	}
	for _, fails := range []bool{false, true} {
		if fails {
			var sample string
			f.onSay = func(message string) { // the sample is away for as long as the cluster has the trials
				if sample == "" && strings.HasPrefix(message, "trying") {
					sample = panics.Must(filepath.Glob(os.TempDir() + "/*/" + sampleFile))[0]
					f.must(os.Rename(sample, sample+".away"))
				} else if strings.HasPrefix(message, "The remaining trials") {
					f.must(os.Rename(sample+".away", sample))
				}
			}
		}
		f.equal("the hash on a cluster", f.hash(request.forced()), local.Report.ModelSHA256)
		f.equal("the candidates", f.chosen, candidates)
		f.says("The remaining trials run in this process", fails)
	}
	f.equal("the connections of two requests", connections, 2)
	f.Cluster.Connect = func(context.Context) (*client.Client, error) { return nil, exit.Usagef("a bad token") }
	f.refuses(request.forced(), "a bad token")
	f.says("The remaining trials", false)

	// The choice is repeated for other rows. A dry run needs no cluster for it.
	f.write("rows.csv", strings.Replace(read("rows.csv"), "2020-01-05", "2020-01-06", 1))
	f.equal("a dry run shows the choice", f.train(request.resuming().dry()).Job.Selection != nil, false)
	f.says("Choosing", true)
}

func TestTrialsOfAChoice(t *testing.T) {
	f := newFixture(t)
	request := ofData("", "model.class_weight=balanced", "model.l2=0.5", "data.refit=true")
	run := f.begin(request)
	given := panics.Must(request.Draft.given(request.Path, request.Overrides))
	s := panics.Must(run.profile(t.Context(), given, nil, datashard.Options{}, func(string, float64) {}))
	drafted := panics.Must(run.firstValid(t.Context(), s, "", given, request.Overrides))
	c := &chooser{run: run, draft: drafted.draft, given: given, overrides: request.Overrides, dir: "dir"}
	linear := job.Variant{Family: job.LinearFamily, Settings: []string{"model.l2=2"}}
	j := panics.Must(c.trialJob(t.Context(), selection.Trial{Variant: linear, Fold: 3}))
	f.equal("the trial", []any{j.Data.Fold, j.Data.Holdout, j.Data.Refit, j.Model.L2, j.Data.Train.Path.Full()},
		[]any{3, 0.2, false, 0.5, "dir/sample.csv"})
	f.equal("it has class weights", bytes.Contains(j.Canonical(), []byte("balanced")), false)
	for family, want := range map[job.Family]bool{job.LinearFamily: true, job.TreeFamily: false,
		job.ConstantFamily: false} {
		f.equal(fmt.Sprint(family, " is accepted"), c.Accepts(t.Context(), job.Variant{Family: family}), want)
	}

	f.failed(f.cancelAt("trying", ofData("")), exit.Interrupted, "while choosing the model")
	f.onSay = func(message string) { // a fault of the machine must not eliminate a candidate
		if strings.HasPrefix(message, "trying gbdt") {
			os.Remove(panics.Must(filepath.Glob(os.TempDir() + "/*/" + sampleFile))[0])
		}
	}
	_, err := f.try(t.Context(), ofData("", "data.read.day=ignore"))
	f.failed(err, exit.Failed, "for a reason outside the data")
	f.equal("there is an output", exists("runs/rows"), false)
}

func TestNamedModelGetsCodesAsCategories(t *testing.T) {
	f, r := newFixture(t), rand.New(rand.NewPCG(1, 1))
	effects := r.Perm(40)
	f.write("rows.csv", lines("y,a,b", 800, func(int) string {
		code := r.IntN(40)
		return fmt.Sprintf("%.3f,%d,%.3f", float64(effects[code])+r.NormFloat64(), code, r.Float64())
	}))
	if rmse := f.train(ofData("linear")).Report.Metrics.Train["rmse"]; rmse > 1.5 {
		t.Errorf("the RMSE is %v, and that of the noise 1", rmse)
	}
	f.says("Choosing the types of a", true)
	f.equal("the overrides of the data", withoutModel([]string{"model.l2=1", "run.seed=2", "data.weight=w"}, f.load()),
		[]string{"run.seed=2", "data.weight=w"})
}

func TestSavedDraft(t *testing.T) {
	f := newFixture(t)
	const file = "runs/rows/job.yaml"
	f.train(ofData("logistic").dry())
	f.train(ofJob().dry())
	f.equal("a dry run has written", exists("runs") || exists("out"), false)
	f.train(ofData("logistic"))
	f.train(ofData("logistic", "model.l2=0.25").forced())
	f.says("your edits", false)
	saved := read(file)
	f.equal("the override is saved", strings.Contains(saved, "0.25"), true)
	f.refuses(ofData("logistic", "model.l2=0.5").resuming(), "of another job")
	f.equal("the draft of the model that is still there", read(file), saved)
	for _, n := range []string{"1", "2"} {
		f.write(file, "# "+n+"\n"+saved)
		f.train(ofData("logistic").forced())
		f.equal("the edits", read("runs/rows/job.edited-"+n+".yaml"), "# "+n+"\n"+saved)
	}
	byTime := f.train(ofData("gbdt", "model.trees=2", "data.split.time=day", "data.refit=false").forced())
	f.equal("there is advice", strings.Contains(fmt.Sprint(byTime.Advice), "do not extrapolate"), true)
}

func TestDraftFromASample(t *testing.T) {
	f, r := newFixture(t), rand.New(rand.NewPCG(1, 1))
	defer func(limit excerpt.Limit) { survey.DraftLimit = limit }(survey.DraftLimit)
	survey.DraftLimit.Rows = 1000
	writeWith := func(rare string) {
		f.write("rows.csv", lines("y,a,seldom", 20_000, func(i int) string {
			if i >= 10_010 && i < 10_013 {
				return rare
			}
			return fmt.Sprintf("%s,%.4f,", []string{"cat", "dog"}[r.IntN(2)], r.Float64())
		}))
	}
	writeWith("cat,0.5,7")
	f.train(ofData("logistic").into("rare"))
	f.equal("a column that the sample lacks is a feature", strings.Contains(read("rare/job.yaml"), "numeric: seldom"), true)
	f.write("rows.jsonl", lines(`{"y":0,"a":1}`, 20_000, func(i int) string {
		return fmt.Sprintf(`{"y":%d,"a":%.4f%s}`, r.IntN(2), r.Float64(), map[bool]string{true: `,"seldom":7`}[i == 10_010])
	}))
	ofLines := ofData("logistic").into("lines")
	ofLines.Path = "rows.jsonl"
	f.train(ofLines)
	f.equal("so is such a field", strings.Contains(read("lines/job.yaml"), "numeric: seldom"), true)
	writeWith("cat,0.5,")
	f.train(ofData("logistic"))
	status := &parleyv1.JobStatus{Phase: "failed", Cause: "bad", Spec: []byte(read("runs/rows/job.json"))}
	f.equal("the cause before training", CauseOf(status), "bad"+allRowsHint)
	status.Round = 1
	f.equal("the cause in training", CauseOf(status), "bad")

	writeWith("owl,0.5,")
	request := ofData("gbdt", "model.trees=1").into("redrafted").resuming()
	want := f.hash(request)
	f.says("drafted again from all rows", true)
	f.equal("the hash of the repeated command", f.hash(request), want)
	f.equal("its jobs", f.jobs, 0)
	request.Draft.AllRows = true
	f.equal("the hash from all rows", f.hash(request.into("all")), want)
	f.equal("its jobs", f.jobs, 1)
}

func TestWarmStart(t *testing.T) {
	f := newFixture(t)
	first := f.train(ofJob("data.label={column: a, above: 0.5}", "data.weight=w", "data.split.time=day",
		"data.holdout=0.2"))
	f.write("new.csv", table(2, 100))
	request := Request{Path: "new.csv", Overrides: []string{"model.init=out"}}
	j, want := f.train(request).Job, first.Job
	f.equal("the inherited keys", []any{j.Model.Kind, j.Data.Label, j.Data.Weight, j.Data.Split, j.Model.InitSHA256},
		[]any{"logistic", want.Data.Label, want.Data.Weight, want.Data.Split, first.Report.ModelSHA256})
	request.Draft.Task = "regression"
	f.refuses(request.forced(), "is not a model for regression")
	f.refuses(ofJob("model.init=absent").forced(), "model.init")

	f.train(ofJob("data.label=a", "model={kind: gbdt, trees: 2, loss: quantile, quantile: 0.8}").forced())
	f.equal("the inherited quantile", f.train(request.dry()).Job.Model.Quantile, 0.8)
}

func TestRequests(t *testing.T) {
	f := newFixture(t)
	f.write("job.csv", read("job.yaml"))
	f.write("table", read("rows.csv"))
	f.write("sparse", "1 3:0.5\n")
	f.write("broken", "data: a,b\nmodel: c,d\n")
	f.write("sub/job.yaml", read("job.yaml"))
	f.write("days/1.csv", read("rows.csv"))
	for path, want := range map[string]bool{"rows.csv": true, "table": true, "sparse": true, "days": true,
		"none.gz": true,
		"job.csv": false, "broken": false, "none.YML": false, "none.json": false, "none": false} {
		f.equal(path+" is data", Draft{}.isData(path, nil), want)
	}
	label := Draft{Label: "y"}
	for want, r := range map[string]Request{
		"is taken for a job file":     {Path: "job.yaml", Draft: label},
		"is a second dataset":         ofData("", "table"),
		"--task must be":              {Path: "rows.csv", Draft: Draft{Task: "sorting"}},
		"--task is for gam":           {Path: "rows.csv", Draft: Draft{Task: "regression", Model: "linear"}},
		"--model:":                    ofData("oracle"),
		"remove --label":              ofData("lda"),
		"can be read only once":       {Path: "-", Draft: label},
		"needs a job file":            {Path: "exec:true", Draft: label},
		"a directory with a job file": {Path: "sub", Draft: label},
		"become part of the data":     {Path: "days", Draft: label, Output: "days/out"},
	} {
		f.refuses(r, want)
	}
	for want, r := range map[string]Request{"runs/rows": ofData(""), "runs/x": ofData("", "name=x"),
		"sub/out": {Path: "sub/job.yaml"}, "here": {Path: "sub/job.yaml", Output: "here"},
		"override": ofJob("output=override").into("flag")} {
		f.equal("the output", access.ShortPath(panics.Must(f.Output(t.Context(), r))), want)
	}
	f.write("sub/job.yaml", "data: {train: rows.csv, label: y, holdout: 0.5, fold: 1}\nmodel: logistic\noutput: out\n")
	d := f.train(Request{Path: "sub/job.yaml", Test: "rows.csv", DryRun: true}).Job.Data
	f.equal("the test data and the holdout", []any{d.Test.Path.Full(), d.Holdout}, []any{access.SharedPath("rows.csv"), 0.0})

	ranking, additive := Draft{Model: "lambdarank"}, Draft{Model: "gam"}
	f.equal("the overrides", additive.expand(ranking.expand(nil)), []string{"model.loss=lambdarank", "model.gam=true"})
	f.equal("the flags", []Draft{ranking, additive}, []Draft{{Model: "gbdt"}, {}})
}

func TestDraftedPCAAndItsUpdate(t *testing.T) {
	f := newFixture(t)
	f.write("points.csv", "x,y,z\n1,20,3\n2,10,5\n4,40,4\n3,70,9\n")
	f.write("more.csv", "x,y,z,w\n5,30,,1\n2,50,,2\n")
	m := f.train(Request{Path: "points.csv", Draft: Draft{Model: "pca"}, Output: "first"}).Job.Model
	f.equal("the model", []any{m.Kind, m.Topics, m.Center, m.Standardize}, []any{"lsi", 3, true, new(true)})

	update := Request{Path: "more.csv", Draft: Draft{Model: "pca"}, Overrides: []string{"model.init=first"}}
	second := f.train(update).Job
	f.equal("the update", []any{second.Model.Topics, len(second.Data.Features)}, []any{3, 3})
	update.Overrides = append(update.Overrides, "model.standardize=false")
	f.refuses(update.forced(), "an update keeps the units")
}
