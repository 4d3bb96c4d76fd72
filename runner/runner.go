// Package runner takes a request to train from a file name to a saved model. It drafts a job for data, runs the trials
// of a choice, of cross-validation and of tuning, applies warm starts and the rules of resuming, and follows the job on
// a cluster or in this process. The command line and the package parley are thin layers over [Runner].
//
// The files by subject:
//
//   - runner.go and request.go: a run, from its request to its result.
//   - draft.go: drafting a job for data that has no job file, with package survey.
//   - choose.go: choosing among the variants of a draft, with package selection.
//   - folds.go and tune.go: cross-validation and tuning, with the packages crossval and tune.
//   - trials.go and trialstart.go: the pool that trains the trials of these three, and when each trial starts.
//   - decide.go: whether a run starts, resumes, follows another job or is finished.
//   - resume.go and finished.go: resuming a job, and recognizing one that has finished.
//   - publish.go: the versions of an output with run.publish, and runs that only repeat one.
//
// The package prints nothing and handles no signals: progress goes to an [Observer], and errors carry their code of
// package exit.
package runner

import (
	"context"
	"fmt"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	"parley/node/upload"
)

// Runner says where jobs run, and who is told of their progress. Each call starts or connects to its own cluster.
type Runner struct {
	Cluster  Cluster  // the zero value stands for this process
	Embedded Embedded // the nodes in this process, which also run the trials that a cluster cannot
	Observer Observer
	// Connected, unless it is nil, is called with the client of a cluster before jobs are submitted there.
	Connected func(*client.Client)
}

// Observer shows what a Runner does. Note and Warn may be called from any goroutine.
type Observer interface {
	upload.Observer
	// Drafting announces a step of a draft, which is not worth a line of a log unless it takes longer than quiet. Any
	// goroutine may then report further steps, with the share that is done or 0, until stop is called.
	Drafting(step string, quiet time.Duration) (report func(step string, share float64), stop func())
	// Chosen receives the candidates among which validation has chosen the model.
	Chosen(candidates []job.Candidate)
	// Submitted precedes the events and statuses of a job. Those of trials are not shown.
	Submitted(j *job.Job)
	client.Watcher
	// Idle follows the last status of a job, and the last progress of an upload.
	Idle()
}

// run is the state of one call of a Runner.
type run struct {
	Runner
	Request
	began   time.Time
	storage *access.Storage
	memory  *callMemory    // nil if the call is not watched
	remote  *client.Client // it is kept for all jobs, because a launched cluster can be started only once
}

func (r Runner) begin(request Request) *run {
	return &run{Runner: r, Request: request, began: time.Now(), storage: &access.Storage{Warn: r.warner("storage")}}
}

func (r *run) end() {
	if r.remote != nil {
		r.remote.Close()
	}
}

func (r *run) notef(format string, args ...any) { r.Observer.Note(fmt.Sprintf(format, args...)) }

// warnf gives a warning that is not part of the job's report. Its code needs a row in docs/reference/warnings.md.
func (r *run) warnf(code, format string, args ...any) {
	r.Observer.Warn(param.Warningf(code, format, args...))
}

// warner returns the callback for a package whose warnings all have one code.
func (r Runner) warner(code string) func(string) {
	return func(text string) { r.Observer.Warn(param.Warning{Code: code, Message: text}) }
}

// Result describes the job of a request.
type Result struct {
	Job     *job.Job         // as it was submitted; a database is replaced by its staged files
	ID      string           // empty if nothing was submitted
	Report  *artifact.Report // nil with Request.DryRun or Request.Detach
	Trained *job.Job         // Job with the settings that were chosen from the data; nil if the model is not at hand
	Resumed bool             // the times of the report cover only the part after a checkpoint
	// Current is the number of the output's current version after the run. It is 0 unless the report has a Publication.
	Current int
	JobFile string          // where a drafted job was saved
	Advice  []param.Warning // what the user should know before using the model
}

// Train trains the job of a request, and writes its results to its output. Cancelling ctx stops the job after a final
// checkpoint. If run.publish rejects the model, it returns both the result and a require.ErrUnmet.
func (r Runner) Train(ctx context.Context, request Request) (_ *Result, err error) {
	run := r.begin(request)
	defer run.end()
	ctx, end := run.watchMemory(ctx)
	defer end(&err)
	overrides := request.allOverrides()
	if request.Draft.isData(request.Path, overrides) {
		return run.trainOnData(ctx, request.Path, overrides)
	}
	if request.Draft != (Draft{}) {
		return nil, exit.Usagef("%s is taken for a job file, but --all-rows, --label, "+
			"--task and --model are for data: "+
			"use data.label=COLUMN and model.kind=KIND", request.Path)
	}
	j, err := job.Load(request.Path, overrides, run.storage.FormatDetector(ctx))
	if err != nil {
		return nil, err
	}
	if request.DryRun {
		if _, err := hashCode(j); err != nil { // the hash is no key of a job file, so it is not shown
			return nil, err
		}
		return &Result{Job: j}, nil
	}
	if err := pinCode(j); err != nil {
		return nil, err
	}
	return (&submission{run: run, job: j}).train(ctx)
}

// Output returns the output that Train would write to, without reading the data.
func (r Runner) Output(ctx context.Context, request Request) (output string, err error) {
	var j *job.Job
	overrides := request.allOverrides()
	if draft := request.Draft; draft.isData(request.Path, overrides) {
		overrides = draft.expand(overrides)
		j, err = draft.given(request.Path, overrides)
	} else {
		j, err = job.Load(request.Path, overrides, r.begin(request).storage.FormatDetector(ctx))
	}
	if err != nil {
		return "", err
	}
	return j.Output, nil
}
