package parley

// This file lists and changes the versions of an output (docs/adr/0064-versions.md).

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/node"
	"parley/node/access"
	"parley/node/rollback"
)

// History has the models that an output keeps.
type History struct {
	Versions []Version // oldest first, so the last one is the current one
	Rejected *Version  // the rejected model if no version has been published since, or nil
}

// Version describes a model of a History, as parley model versions does.
type Version struct {
	Number    int       // 0 for the rejected model
	ModelDir  string    // for model.Open and Promote; model.Open takes no URL
	SHA256    string    // empty if the version is damaged
	Published time.Time // or when it was rejected
	Window    Window    // zero unless the training data has partitions
	Rows      int64     // the training rows

	// Metrics has all that a requirement can name, such as "auc" and "difference.auc.low". Set says on which rows
	// they were measured: "test", "holdout" or "train", or for a stream "progressive".
	Metrics      map[string]float64
	Set          string
	Requirements []Requirement

	RollbackOf   int    // the version that this one is a copy of, or 0
	PromotedFrom string // the path of a model that was published by Promote
}

// Window has the values of the outermost partition key that a model was trained on.
type Window struct {
	Key         string // such as "dt"
	First, Last string // as they are written in the data
	Partitions  int    // the number of distinct values
}

// Requirement is one of run.publish.require, with its outcome.
type Requirement struct {
	Text   string  // such as "auc>=0.8"
	Value  float64 // what was measured; NaN if that is undefined
	Passed bool
}

// Versions returns the history of an output, which is a directory or an s3:// URL. It may be called while a job runs.
// The error is an ErrInvalid if the output has neither a version nor a rejected model.
func Versions(ctx context.Context, output string) (*History, error) {
	if output == "" {
		return nil, fmt.Errorf("%w: the output is empty", ErrInvalid)
	}
	output = absolute(output)
	remote := newRemote()
	defer remote.Close()
	stored, err := rollback.History(ctx, output, remote)
	if err != nil {
		return nil, classify(ctx, err)
	}
	h := new(History)
	for _, s := range stored.Summaries() {
		h.Versions = append(h.Versions, versionOf(s, artifact.VersionPath(output, s.Version)))
	}
	if s := stored.PendingRejection(); s != nil {
		h.Rejected = new(versionOf(*s, artifact.RejectedPath(output)))
	}
	return h, nil
}

// Publication is the result of Rollback and Promote.
type Publication struct {
	Version  int      // the number of the new current version
	Warnings []string // about how a stream continues
}

// RollbackRequest says which version to return to. Its fields mean the same as the flags of parley model rollback.
type RollbackRequest struct {
	Output string // a directory or an s3:// URL
	To     int    // the number of the version

	// Start is where a stream continues: "latest", or a time such as "2024-01-31T07:05:00Z". By default it reads
	// all rows after those of the version again.
	Start  string
	Source string // the path or URL of a stream that has moved, or that has a password
}

// Rollback publishes an earlier version again, under a new number. It deletes no version, and can be repeated after an
// interruption. The error is an ErrInvalid if there is no such version, or if a job is running with this output.
func Rollback(ctx context.Context, request RollbackRequest) (*Publication, error) {
	start := job.Start(request.Start)
	parsed, _ := start.Parse() // its error suggests values that a rollback does not accept
	switch {
	case request.Output == "" || request.To < 1:
		return nil, fmt.Errorf("%w: set Output, and To to the number of one of its versions", ErrInvalid)
	case start != "" && !parsed.Latest && parsed.Time.IsZero():
		return nil, fmt.Errorf("%w: Start must be latest or a time such as 2024-01-31T07:05:00Z, not %q",
			ErrInvalid, start)
	}
	remote := newRemote()
	defer remote.Close()
	p := new(Publication)
	done, err := rollback.Run(ctx, rollback.Request{Output: absolute(request.Output), To: request.To, Start: start,
		Source: request.Source, Remote: remote, Warn: p.warn})
	if err != nil {
		return nil, classify(ctx, err)
	}
	p.Version = done.Version
	return p, nil
}

// Promote publishes any model as the next version of an output, and checks no requirements. The model may be a rejected
// one, or come from another job. Repeating the call adds no second version. The error is an ErrInvalid if the model has
// another task than the current version, or if a job is running with this output.
func Promote(ctx context.Context, modelDir, output string) (*Publication, error) {
	if modelDir == "" || output == "" {
		return nil, fmt.Errorf("%w: the model or the output is empty", ErrInvalid)
	}
	remote := newRemote()
	defer remote.Close()
	p := new(Publication)
	promotion := rollback.Promotion{Model: absolute(modelDir), Output: absolute(output), Remote: remote, Warn: p.warn}
	version, _, err := rollback.Promote(ctx, promotion)
	if err != nil {
		return nil, classify(ctx, err)
	}
	p.Version = version
	return p, nil
}

func (p *Publication) warn(message string) { p.Warnings = append(p.Warnings, message) }

// newRemote returns the clients of object stores. They retry without telling anyone.
func newRemote() *node.Remote { return (&access.Storage{Warn: func(string) {}}).Remote() }

// absolute returns the absolute path or the URL of a directory, without a slash at its end.
func absolute(path string) string { return strings.TrimRight(access.SharedPath(path), "/") }

func versionOf(s versions.Summary, dir string) Version {
	v := Version{
		Number:       s.Version,
		ModelDir:     dir,
		SHA256:       s.ModelSHA256,
		Published:    s.Published,
		Rows:         s.Rows,
		Metrics:      s.Metrics,
		Set:          s.Set,
		Requirements: requirementsOf(s.Requirements),
		RollbackOf:   s.RollbackOf,
		PromotedFrom: s.PromotedFrom,
	}
	if w := s.Window; w != nil {
		v.Window = Window{Key: w.Key, First: w.First, Last: w.Last, Partitions: w.Partitions}
	}
	return v
}

func requirementsOf(results []require.Result) (all []Requirement) {
	for _, result := range results {
		r := Requirement{Text: result.Requirement, Value: math.NaN(), Passed: result.Passed}
		if result.Value != nil {
			r.Value = *result.Value
		}
		all = append(all, r)
	}
	return all
}
