// Package parley trains models from a Go program, in its own process or on a cluster. It never prints, handles signals
// or ends the process. The much smaller package parley/model predicts with the result.
package parley

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/diagnostics/require"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	"parley/runner"
)

// Request says what to train. It needs either JobFile or Data. Its other fields are optional, and mean the same as the
// flags of parley train, which messages refer to.
type Request struct {
	JobFile string // the path of a job file
	Data    string // a file, directory, glob or URL, for which a job is drafted

	Label   string   // with Data: the column to predict
	Model   string   // with Data: the kind of model, such as "gbdt"; by default validation chooses it
	Task    string   // with Data: "classification", "regression" or "ranking"; by default the labels decide
	AllRows bool     // with Data: draft the job from all rows, instead of a sample of large data
	Ignore  []string // columns that are no features; a JobFile must not list them as such
	Test    string   // data on which the model is measured in place of a holdout

	Output    string   // the directory or URL of the results; by default that of the job, or runs/NAME for Data
	Overrides []string // keys of the job, such as "run.epochs=10"; their paths are relative to the job file
	Folds     int      // also cross-validate the job on so many folds, from 2 to 100

	// TimeLimit ends the call after about so long with the best model so far, which a deadline of the context does not.
	TimeLimit time.Duration

	// Resume continues from the checkpoint in the output, does not train again if this job has finished there, and
	// otherwise starts it.
	Resume bool
	Force  bool // replace a finished model in the output
	// AllowExec lets a job with run.publish run the code of its output's current version, even if that is not the code
	// of the job's own custom model. The job's own code needs no consent.
	AllowExec bool

	Cluster string // the host:port of any agent of a cluster; by default the job runs in this process
	Token   string // for Cluster, or @FILE; by default $PARLEY_TOKEN, or the token of parley login
	// Once names the run on a Cluster. A request with the same name follows that job instead of starting another, so a
	// program that is restarted finds its job again.
	Once string

	// Progress receives what the command would show. Its calls do not overlap, and it should return quickly.
	Progress func(Progress)
}

// Result describes a trained model.
type Result struct {
	Output string // the directory or URL that has the model, report.json and events.jsonl
	// ModelDir has the model that this result describes, for model.Open unless it is a URL. With run.publish, that
	// may be the rejected model, or an earlier version that the request has only repeated.
	ModelDir string
	SHA256   string // the hash of the model, as the command prints it
	Metrics  Metrics
	Warnings []Warning // about the data or the model

	// These are zero unless the job publishes versions, as a stream or with run.publish.
	Version      int           // the number of the model in its output; 0 if it is rejected
	Current      int           // the number of the output's current version; 0 if it has none
	Requirements []Requirement // those of run.publish.require that were checked
}

// Metrics has the metrics of each set of rows by their names, such as "logloss". A set that the job lacks is nil.
type Metrics struct {
	Train, Holdout, Test map[string]float64
	Folds                map[string]float64 // the means over Request.Folds
}

// Warning is a warning of a job's report. Its code is stable, but its message may change.
type Warning struct{ Code, Message string }

// These errors classify those of this package, for errors.Is. Any other means that the job or the storage has failed,
// or that the context has ended.
var (
	// ErrInvalid says that the request, the job, the data or the token was rejected before training.
	ErrInvalid = errors.New("invalid request")
	// ErrUnreachable says that the cluster does not respond.
	ErrUnreachable = client.ErrUnreachable
	// ErrRejected says that the model has failed run.publish.require. Train returns its Result too.
	ErrRejected = require.ErrUnmet
)

// Train trains a model, and writes it to the output. The model is the same, bit for bit, as that of parley train.
//
// When ctx ends, a job that trains writes a final checkpoint, and the error wraps ctx.Err(). The same request
// with Resume continues from there. Calls with different outputs may run at the same time.
//
// With run.publish, the model becomes the next version of the output. If it fails the requirements, Train returns both
// its result and an ErrRejected. A request whose job and rows are those of a kept model trains nothing, and returns
// what the first one did.
func Train(ctx context.Context, request Request) (*Result, error) {
	if err := request.check(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	} else if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	ctx, cancel := context.WithCancel(access.WithToken(ctx, request.Token))
	defer cancel() // ends the renewal of the client's certificate
	o := &observer{progress: request.Progress}
	defer o.close()
	r := runner.Runner{Observer: o, Embedded: runner.Embedded{Cache: access.Cache{Limit: access.DefaultCacheLimit}}}
	if address := request.Cluster; address != "" {
		connect := func(ctx context.Context) (*client.Client, error) { return access.Connect(ctx, address) }
		r.Cluster = runner.Cluster{Connect: connect, Name: address, Flags: " --cluster " + address}
	}
	trained, err := r.Train(ctx, request.forRunner())
	if err != nil && (trained == nil || !errors.Is(err, ErrRejected)) {
		return nil, classify(ctx, err)
	}
	for _, w := range trained.Advice {
		o.Warn(w)
	}
	return resultOf(trained), err
}

// classify makes an error match ctx.Err() or ErrInvalid if that is its cause.
func classify(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", ctx.Err(), exit.OrInterrupted(ctx, err))
	case exit.Code(err) == exit.Usage:
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return err
}

func (r Request) check() error {
	switch {
	case (r.JobFile == "") == (r.Data == ""):
		return errors.New("set either JobFile or Data")
	case r.JobFile != "" && (r.Label+r.Model+r.Task != "" || r.AllRows):
		return errors.New("only Data takes Label, Model, Task and AllRows: override data.label or model.kind instead")
	case r.Folds != 0 && (r.Folds < 2 || r.Folds > 100):
		return fmt.Errorf("the number of Folds must be between 2 and 100, not %d", r.Folds)
	case r.Folds != 0 && r.Once != "":
		return errors.New("cross-validation runs several jobs: omit Once, or Folds")
	case r.Output != "" && slices.ContainsFunc(r.Overrides, func(o string) bool { return strings.HasPrefix(o, "output=") }):
		return errors.New("the output is given twice: omit Output, or its override")
	case r.Cluster != "":
		return access.CheckAddress(r.Cluster)
	case r.Token != "" || r.Once != "":
		return errors.New("a Token or Once requires a Cluster")
	}
	return nil
}

func (r Request) forRunner() runner.Request {
	if r.TimeLimit != 0 {
		r.Overrides = append([]string{"run.time_limit=" + r.TimeLimit.String()}, r.Overrides...)
	}
	return runner.Request{
		Path: cmp.Or(r.JobFile, r.Data), Overrides: r.Overrides, Output: r.Output, Test: r.Test, Ignore: r.Ignore,
		Draft: runner.Draft{Label: r.Label, Model: r.Model, Task: r.Task, AllRows: r.AllRows},
		Folds: r.Folds, Resume: r.Resume, Force: r.Force, Once: r.Once, HowToResume: "the same request and Resume",
		AllowExec: r.AllowExec,
	}
}

func resultOf(trained *runner.Result) *Result {
	report := trained.Report
	m := report.Metrics
	r := &Result{Output: trained.Job.Output, ModelDir: trained.ModelPath(), SHA256: report.ModelSHA256,
		Metrics: Metrics{Train: m.Train, Holdout: m.Holdout, Test: m.Test}}
	if p := report.Publication; p != nil {
		r.Version = p.Version
		r.Current = trained.Current
		r.Requirements = requirementsOf(p.Requirements)
	} else if report.Stream != nil {
		r.Version = report.Stream.Version
		r.Current = r.Version
	}
	if report.Folds != nil {
		r.Metrics.Folds = report.Folds.Mean
	}
	for _, w := range report.Warnings {
		r.Warnings = append(r.Warnings, Warning{w.Code, w.Message})
	}
	return r
}
