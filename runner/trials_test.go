package runner

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/node/client"
	"parley/node/exit"
	"parley/runner/tune"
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

// usePool returns a pool on a cluster of two trainers, and a client of that.
func (f *fixture) usePool() (*trialPool, *client.Client) {
	cl := f.useCluster()
	run := f.begin(Request{})
	f.t.Cleanup(run.end)
	pool := panics.Must(run.startTrials(f.t.Context(), f.load(), false))
	f.t.Cleanup(pool.disconnect)
	pool.keepsModels = true
	pool.assumeSmall(f.t.Context())
	pool.narrow = false
	pool.room.large = true // one trial on each node, whatever cores it has
	return pool, cl
}

// fit returns a quick fit, and endless one that runs until it is stopped.
func (f *fixture) fit(overrides ...string) *tune.FoldRun {
	return &tune.FoldRun{Job: f.load(overrides...)}
}
func (f *fixture) endless() *tune.FoldRun { return f.fit("optimizer.kind=sgd", "run.epochs=100000") }

func TestTrialsRunSideBySideWithTheSameResults(t *testing.T) {
	f := newFixture(t)
	pool, cl := f.usePool()
	results := func(alone bool) (all []string) {
		pool.room.alone = alone
		fits := []*tune.FoldRun{f.fit("model.l2=1"), f.fit("data.label=absent"), f.fit("model.l2=2"),
			{Err: errors.New("left out")}, f.fit("model.l2=3")}
		f.must(pool.train(t.Context(), fits, nil, func(i int) error {
			f.equal("the order", i, len(all))
			if fit := fits[i]; fit.Err != nil {
				f.equal("the failure is repeatable", tune.IsRepeatable(fit.Err), i == 1)
				all = append(all, "failed")
			} else {
				f.equal("the kept model", panics.Must(artifact.Open(fit.Job.Output)).SHA256(), fit.Report.ModelSHA256)
				all = append(all, fit.Report.ModelSHA256)
			}
			return nil
		}))
		return all
	}
	f.equal("the results", results(false), results(true))
	var limits []int // only the failed trials stay on the cluster
	for _, j := range panics.Must(cl.Status(t.Context(), "")).GetJobs() {
		spec := panics.Must(cl.Status(t.Context(), j.GetJob())).GetJobs()[0].GetSpec()
		limits = append(limits, panics.Must(job.Decode(spec)).Run.MaxTrainers)
	}
	f.equal("run.max_trainers", limits, []int{1, 0})
}

func TestTrialsDoNotWaitForTheSlowest(t *testing.T) {
	f := newFixture(t)
	pool, cl := f.usePool()
	fits := []*tune.FoldRun{f.fit(), f.endless(), f.fit("model.l2=2"), f.fit("model.l2=3")}
	last, enough := pool.trialsOf(fits)[3], errors.New("enough")
	f.equal("the error", pool.train(t.Context(), fits, nil, func(int) error {
		select {
		case <-last.ended:
		case <-time.After(time.Minute):
			t.Error("the last trial has not run beside the second, and the report of the first")
		}
		return enough
	}), enough)
	pool.close()
	f.equal("the jobs that are left", len(panics.Must(cl.Status(t.Context(), "")).GetJobs()), 0)
}

func TestExpectedTrialsRunEarlyAndOnlyOnce(t *testing.T) {
	f := newFixture(t)
	pool, _ := f.usePool()
	early, needless, ignore := f.fit("model.l2=2"), f.endless(), func(int) error { return nil }
	pool.expect([]*tune.FoldRun{early, needless})
	trials := pool.trialsOf(pool.expected)
	f.must(pool.train(t.Context(), []*tune.FoldRun{f.fit()}, nil, ignore))
	f.equal("it has started", trials[0].isStarted(), true)
	f.must(pool.train(t.Context(), []*tune.FoldRun{early}, nil, ignore))
	f.equal("its result is used", early.Report == trials[0].result.Report && early.Report != nil, true)
	f.must(pool.train(t.Context(), []*tune.FoldRun{f.fit()}, nil, ignore))
	pool.expect(nil)
	pool.running.Wait()
	f.equal("the other is stopped", errors.Is(trials[1].result.Err, errAbandoned), true)
}

func TestExpectedTrialRunsEarlyInAProcessWithRoom(t *testing.T) {
	f := newFixture(t)
	run := f.begin(Request{})
	t.Cleanup(run.end)
	for _, c := range []struct {
		cores  int
		memory int64
		early  bool
	}{{2, 2 * memoryPerTrial, true}, {1, 2 * memoryPerTrial, false}, {2, memoryPerTrial, false}} {
		pool := panics.Must(run.startTrials(t.Context(), f.load(), true))
		pool.assumeSmall(t.Context())
		pool.room.cores, pool.room.memory = c.cores, c.memory
		pool.expect([]*tune.FoldRun{f.fit("model.l2=2")})
		expected := pool.trialsOf(pool.expected)[0]
		f.must(pool.train(t.Context(), []*tune.FoldRun{f.fit()}, nil, func(int) error { return nil }))
		f.equal("it has started", expected.isStarted(), c.early)
		pool.disconnect()
	}
}

func TestTrialsBeginBesideTheFirstOnceItsSizeIsKnown(t *testing.T) {
	f := newFixture(t)
	pool, _ := f.usePool()
	pool.room.need, pool.room.large = 0, false
	first := f.endless()
	pool.expect([]*tune.FoldRun{f.fit("model.l2=2"), f.fit("model.l2=3")})
	beside := pool.trialsOf(pool.expected)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pool.runUntil(ctx, pool.trialsOf([]*tune.FoldRun{first}), beside[1].ended)
	f.must(ctx.Err())
	f.equal("the trainers of each trial", []int{pool.trials[first].trainers, beside[0].trainers, beside[1].trainers}, []int{2, 1, 1})

	small := trialRoom{trainers: 2, memory: 2*pool.room.need - 1}
	small.learnEarly(pool.trials[first])
	f.equal("the places on nodes without room for two", small.places(), 1)
}

func TestTrialThatFailsOnAPartIsRepeatedAlone(t *testing.T) {
	f := newFixture(t)
	pool, _ := f.usePool()
	fits := []*tune.FoldRun{f.fit(), f.fit("model.l2=2"), f.fit("model.l2=3")}
	failed := pool.trialsOf(fits)[1]
	failed.stop, failed.shared, failed.result.Err = func(error) {}, true, param.Errorf(param.Full, "out of memory")
	close(failed.ended)
	last := pool.trialsOf(fits)[2]
	f.must(pool.train(t.Context(), fits, nil, func(i int) error { return fits[i].Err }))
	f.equal("the trainers of the next trial", last.trainers, 2)
}

func TestTrialsDivideTheFreeNodes(t *testing.T) {
	f := newFixture(t)
	pool, _ := f.usePool()
	for _, c := range []struct {
		narrow       bool
		trials, want int
	}{{false, 1, 2}, {false, 2, 1}, {true, 1, 1}} {
		pool.narrow = c.narrow
		fits := []*tune.FoldRun{f.fit(), f.fit()}[:c.trials]
		first := pool.trialsOf(fits)[0]
		f.must(pool.train(t.Context(), fits, nil, func(i int) error { return fits[i].Err }))
		f.equal(fmt.Sprint("the trainers of ", c), first.trainers, c.want)
	}
}

func TestTrialRoom(t *testing.T) {
	for name, c := range map[string]struct {
		trainers       int
		seconds        float64
		rows, features int64
		path           string
		places         int
	}{
		"small":              {1, 1, 100, 10, "rows.csv", 4},
		"slow":               {1, 11, 100, 10, "rows.csv", 1},
		"long":               {1, 1, 2e6, 10, "rows.csv", 1},
		"small on a cluster": {8, 1, 100, 10, "rows.csv", 32},
		"slow on a cluster":  {8, 11, 100, 10, "rows.csv", 8},
		"long on a cluster":  {8, 11, 30e6, 10, "rows.csv", 4},
		"wide on a cluster":  {8, 1, 1e6, 8000, "rows.csv", 2},
		"huge on a cluster":  {8, 11, 1e9, 10, "rows.csv", 1},
		"staged":             {8, 1, 100, 10, "exec:x", 1},
	} {
		room := trialRoom{trainers: c.trainers, cores: 16, memory: 16 << 30}
		if room.places() != 1 {
			t.Errorf("%s: the first trial does not run alone", name)
		}
		fit := &tune.FoldRun{Job: new(job.Job), Seconds: c.seconds, Report: &artifact.Report{Rows: c.rows}}
		fit.Job.Data.Train.Path = job.Location(c.path)
		if room.learn(fit, c.features); room.places() != c.places {
			t.Errorf("%s: %d places, want %d", name, room.places(), c.places)
		}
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

func TestTuneProposesBatches(t *testing.T) {
	f := newFixture(t)
	last := func(batch int) string {
		search := Search{Trials: 4, Folds: 1, Batch: batch, OnTrial: func(*tune.Tuner, *tune.Trial) {}}
		return panics.Must(f.Tune(t.Context(), ofJob("model.l2=1e-3..10").forced(), search)).Trials()[4].Values[0]
	}
	f.equal("the last trial has learned from the others", last(1) != last(4), true)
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
