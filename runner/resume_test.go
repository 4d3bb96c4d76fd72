package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/process/panics"
	"parley/node/access"
	"parley/node/exit"
)

// longJob has so many rounds that an interrupt arrives well before its end, if it is throttled.
func longJob(overrides ...string) Request {
	return ofJob(append(overrides, "optimizer.kind=adagrad", "run.epochs=100", "run.batch=100", "run.workers=1")...)
}

// afterAnEpoch has the next job call do, once it has something to save.
func (f *fixture) afterAnEpoch(do func()) {
	f.onEvent = func(e artifact.Event) {
		if e.Kind == artifact.EventEpoch {
			f.onEvent = nil
			do()
		}
	}
}

// interrupt stops a request while it trains, and checks that its error ends with the way to continue.
func (f *fixture) interrupt(r Request, advice string) {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	f.write(throttleFile, "")
	f.afterAnEpoch(cancel)
	_, err := f.try(ctx, r)
	f.failed(err, exit.Interrupted, "its last checkpoint is at round")
	if !strings.HasSuffix(err.Error(), advice) {
		f.t.Errorf("the error is %v, but should end with %q", err, advice)
	}
}

func TestInterruptedJobsResume(t *testing.T) {
	f := newFixture(t)
	whole := f.train(longJob().into("whole").resuming())
	f.equal("resumed without a checkpoint", whole.Resumed, false)
	continued := func(r *Result, err error) {
		t.Helper()
		f.must(err)
		f.equal("resumed, and the hash", []any{r.Resumed, r.Report.ModelSHA256}, []any{true, whole.Report.ModelSHA256})
	}

	f.interrupt(longJob(), "parley resume "+access.SharedPath("out"))
	f.says("starts over", false)
	f.interrupt(longJob(), "out")
	f.says("this run starts over: use parley resume out", true)
	f.must(os.CopyFS("moved", os.DirFS("out")))
	f.refuses(longJob("run.seed=5").resuming(), "with --resume=false")
	continued(f.try(t.Context(), longJob().resuming().forced()))
	f.says("starts over", false)

	// A moved output continues in its new place, and its checkpoint is enough to know the job.
	f.must(errors.Join(os.RemoveAll("out"), os.Remove("moved/job.json")))
	continued(f.Continue(t.Context(), Request{Path: "moved"}))
	f.equal("the old output exists", exists("out"), false)
	for path, want := range map[string]string{"moved": "nothing to resume", "none": "no such directory",
		".": "no checkpoint"} {
		_, err := f.Continue(t.Context(), Request{Path: path})
		f.failed(err, exit.Usage, want)
	}

	// A job that was to replace a model still does so when it is resumed without Force.
	f.train(ofJob())
	f.interrupt(longJob().forced(), "out --force")
	f.must(os.CopyFS("copy", os.DirFS("out")))
	continued(f.try(t.Context(), longJob().resuming()))
	continued(f.Continue(t.Context(), Request{Path: "copy"}))
}

func TestResumeOfAFinishedJob(t *testing.T) {
	f := newFixture(t)
	f.write("test.csv", table(2, 50))
	request := func(overrides ...string) Request {
		return Request{Path: "job.yaml", Test: "test.csv", Overrides: overrides, Resume: true}
	}
	want := f.hash(request())
	takes := func(jobs int, r Request) {
		t.Helper()
		f.equal("the hash", f.hash(r), want)
		f.equal("submitted jobs", f.jobs, jobs)
		f.says("has already finished", jobs == 0)
	}
	takes(0, request())
	takes(0, request("run.max_trainers=1", "data.cache=off"))
	takes(1, request().forced())
	f.refuses(ofJob(), "already holds a finished model")
	f.refuses(request("model.l2=1"), "of another job")
	f.refuses(request().folded(2), "but without --folds 2")

	f.write("copy.csv", read("rows.csv"))
	takes(0, request("data.train.path=copy.csv"))
	f.refuses(request("data.train.path=test.csv"), "of other data")
	for file, what := range map[string]string{"rows.csv": "of other data", "test.csv": "of other test data"} {
		before := read(file)
		f.write(file, before+"1,0,0,1,2020-01-01\n")
		f.refuses(request(), what)
		f.write(file, before)
	}

	// A job that was killed between its model and its report leaves no report, or that of an earlier job.
	f.train(ofJob("model.l2=1").into("other"))
	f.write("out/report.json", read("other/report.json"))
	takes(1, request())
	f.must(os.Remove("out/report.json"))
	takes(1, request())

	f.must(os.Remove("out/model/params.safetensors"))
	_, err := f.try(t.Context(), request())
	f.failed(err, exit.Failed, "its model is damaged")
	f.must(errors.Join(os.RemoveAll("out/model"), os.Rename("other/model", "out/model")))
	f.refuses(request(), "of another job")
}

// The checkpoints of an earlier release are migrated only for the job and the draft that it has begun.
func TestJobOfAnEarlierRelease(t *testing.T) {
	f := newFixture(t)
	const file = "runs/rows/job.yaml"
	j := f.train(ofData("logistic")).Job
	keeps := func(r Request) bool {
		given := panics.Must(r.Draft.given(r.Path, r.Overrides))
		return f.begin(r).earlierDraft(t.Context(), file, []byte(read(file)), given, r.Overrides) != nil
	}
	f.equal("a draft of this release is kept", keeps(ofData("").resuming()), false)
	earlier := j.Public()
	earlier.Run.Rules, earlier.Data.Rules = 5, 6
	f.must(artifact.WriteJob(j.Output, earlier.Canonical()))
	f.equal("the draft is kept", keeps(ofData("").resuming()), true)
	f.train(ofData("").resuming())
	f.says("has already finished", true)
	for _, r := range []Request{ofData(""), ofData("").resuming().forced(), ofData("gbdt").resuming(),
		ofData("", "run.seed=9").resuming(), {Path: "rows.csv", Draft: Draft{Label: "w"}, Resume: true},
		{Path: "rows.csv", Draft: Draft{Task: "regression"}, Resume: true}} {
		f.equal(fmt.Sprintf("the draft is kept for %+v", r), keeps(r), false)
	}
	f.write(file, "# edited\n"+read(file))
	f.equal("an edited draft is kept", keeps(ofData("").resuming()), false)

	other := *j
	other.Run.Seed++
	f.begin(Request{}).keepEarlierRules(t.Context(), j)
	f.begin(Request{}).keepEarlierRules(t.Context(), &other)
	f.equal("the rules", []int{j.Run.Rules, int(j.Data.Rules), other.Run.Rules}, []int{5, 6, job.RunRules})
}

func TestStreamsContinueUnlessForced(t *testing.T) {
	f := newFixture(t)
	f.write("in/1.csv", table(1, 300))
	stream := ofJob("data.train.path=in", "run.until=now")
	f.equal("the first rows", int(f.train(stream).Report.Stream.NewRows), 300)
	f.write("in/2.csv", table(2, 100))
	f.equal("the new rows", int(f.train(stream.resuming()).Report.Stream.NewRows), 100)
	f.equal("the rows from scratch", int(f.train(stream.forced()).Report.Stream.NewRows), 400)
	f.write("in/3.csv", table(3, 50))
	r, err := f.Continue(t.Context(), Request{Path: "out", Force: true})
	f.must(err)
	f.equal("the rows after a forced resume", int(r.Report.Stream.NewRows), 50)
	f.refuses(stream.folded(2), "does not apply to a stream")
}
