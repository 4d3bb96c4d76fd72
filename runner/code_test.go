package runner

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/testing/testmodel"
	"parley/node/exit"
	"parley/runner/tune"
)

func TestMain(m *testing.M) {
	testmodel.ServeIfAsked()
	os.Exit(m.Run())
}

// newCodeFixture has a job.yaml whose model is the script model.sh.
func newCodeFixture(t *testing.T) *fixture {
	f := newFixture(t)
	testmodel.Write(t, ".", 400, []string{"./model.sh"})
	f.writeCode("first")
	return f
}

// writeCode writes a script that leaves the file ran-NAME whenever it runs.
func (f *fixture) writeCode(name string) {
	dir, err := os.Getwd()
	f.must(err)
	f.write("model.sh", fmt.Sprintf("#!/bin/sh\n: > '%s/ran-%s'\nexec '%s'\n", dir, name, strings.Join(testmodel.Command(), "' '")))
}

func (r Request) consenting() Request { r.AllowExec = true; return r }

func TestCodeIsNotRunBeforeTraining(t *testing.T) {
	f := newCodeFixture(t)
	f.train(ofJob().dry())
	f.refuses(ofJob("model.files=[absent.txt]").dry(), "absent.txt: there is no such file")
	f.refuses(ofJob("model.files=[absent.txt]"), "absent.txt: there is no such file")
	f.refuses(Request{Path: "rows.csv", Draft: Draft{Model: "custom"}}, "needs a job file")
	f.equal("the code has run", exists("ran-first"), false)
}

func TestResumingNeedsConsentAndTheSameCode(t *testing.T) {
	f := newCodeFixture(t)
	long := ofJob("run.epochs=20")
	f.interrupt(long, "--allow-exec")
	f.must(os.Remove("ran-first"))
	_, err := f.Continue(t.Context(), Request{Path: "run"})
	f.failed(err, exit.Usage, "add --allow-exec")
	f.writeCode("second")
	_, err = f.Continue(t.Context(), Request{Path: "run"}.consenting())
	f.failed(err, exit.Usage, "code has changed since the job began")
	f.equal("some code has run", exists("ran-first") || exists("ran-second"), false)

	f.writeCode("first")
	resumed, err := f.Continue(t.Context(), Request{Path: "run"}.consenting())
	f.must(err)
	f.equal("resumed", resumed.Resumed, true)
	f.train(long.resuming())
	f.says("has already finished", true)
	f.writeCode("second")
	f.refuses(long.resuming(), "a finished model of another job")
}

const otherArguments = "model.command=[./model.sh, other]"

func TestGateRunsOtherCodeOnlyWithConsent(t *testing.T) {
	f := newCodeFixture(t)
	gated := func(overrides ...string) Request {
		return ofJob(append(overrides, "run.publish.require=loss<0.7, difference.loss.low<=0")...)
	}
	f.train(gated())
	f.train(gated())
	f.says("nothing is trained", true)
	_, err := f.try(t.Context(), gated("optimizer.rate=1e-6")) // the same code needs no consent
	f.failed(err, exit.Unmet, "difference.loss.low<=0")
	f.equal("a rejection", strings.Contains(err.Error(), require.ErrUnmet.Error()), true)

	f.must(os.Remove("ran-first"))
	f.refuses(gated(otherArguments), "version 1, the current one, has other code")
	f.equal("some code has run", exists("ran-first"), false)
	p := f.train(gated(otherArguments).consenting()).Report.Publication
	f.equal("the version and its difference", []any{p.Version, p.Comparison.Measures["difference.loss"]}, []any{2, 0.0})

	// Edited code may compute another loss, so no difference to it counts, and the earlier code is not run.
	f.writeCode("second")
	f.must(os.Remove("ran-first"))
	_, err = f.try(t.Context(), gated())
	f.failed(err, exit.Unmet, "it has other code, whose loss may measure something else")
	f.train(ofJob("run.publish.require=loss<0.7"))
	f.equal("the earlier code has run", exists("ran-first"), false)

	// A built-in model is not compared with it, and so needs no consent.
	f.must(os.Remove("ran-second"))
	f.write("other.yaml", "data: {train: rows.csv, label: y, holdout: 0.2}\nmodel: logistic\nrun: {publish: {}}\noutput: run\n")
	p = f.train(Request{Path: "other.yaml"}).Report.Publication
	f.equal("incomparable, and whether code has run", []any{p.Comparison.Incomparable != "", exists("ran-second")}, []any{true, false})
}

// The gate must not rely on the command's check, since a job can be submitted without one.
func TestGateChecksConsentItself(t *testing.T) {
	f := newCodeFixture(t)
	f.train(ofJob("run.publish={}"))
	run := f.begin(Request{AllowExec: true})
	defer run.end()
	s := &submission{run: run, job: f.load("run.publish={}", otherArguments)}
	f.must(pinCode(s.job))
	s.rows = s.presentRows(s.job)
	defer s.close(false)
	_, err := s.openVersions(t.Context())
	f.must(err)
	s.job.Publishing.AllowExec = false
	s.cluster, err = s.connect(t.Context(), s.job, false)
	f.must(err)
	defer s.cluster.close()
	_, err = s.submit(t.Context(), false)
	if err == nil || !strings.Contains(err.Error(), "has other code") {
		t.Errorf("the error is %v", err)
	}
}

// The hash of the rows depends on which of their columns the model reads as vectors.
func TestRepeatedJobWithVectors(t *testing.T) {
	rows := read("testdata/vectors.parquet")
	f := newCodeFixture(t)
	f.write("rows.parquet", rows)
	f.train(ofJob("data.train=rows.parquet", "data.read.unused=ignore").into("ignoring"))
	f.train(ofJob("data.train=rows.parquet"))
	f.train(ofJob("data.train=rows.parquet").resuming())
	f.says("has already finished", true)
	published := ofJob("data.train=rows.parquet", "run.publish={}").into("versions")
	f.train(published)
	f.train(published)
	f.says("nothing is trained", true)
}

func TestFoldsAndTuningByOwnLoss(t *testing.T) {
	f := newCodeFixture(t)
	folds := f.train(ofJob().folded(2)).Report.Folds
	f.equal("the folds with a loss", len(folds.Values("loss")), 2)
	f.says(artifact.FoldsFile+" is not written", true)

	search := Search{Trials: 2, Folds: 1, OnTrial: func(*tune.Tuner, *tune.Trial) {}}
	request := ofJob("optimizer.rate=1e-6,0.03")
	f.write("job.yaml", strings.Replace(read("job.yaml"), "rate: 0.03", "rate: 1e-5", 1))
	tuned, err := f.Tune(t.Context(), request, search)
	f.must(err)
	f.equal("the metric and the best rate", []string{tuned.Metric(), tuned.Best().Values[0]}, []string{"loss", "0.03"})

	search.OnTrial = func(*tune.Tuner, *tune.Trial) { f.writeCode("second") }
	_, err = f.Tune(t.Context(), request.forced(), search)
	f.failed(err, exit.Failed, "code has changed since the first trial")
}
