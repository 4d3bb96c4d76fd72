// Package loader loads the models of parley serve, and their corpora, from directories and object stores.
//
// The main type is [Loader], which implements serve.Loader. The server calls it at startup, and again whenever
// it checks for a new version. A Loader has no state, so it is safe for concurrent use if its fields are.
// Each model that it loads with a corpus gets a follower, which reads these documents whenever they have changed.
package loader

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"parley/datashard/connector/objectstore"
	"parley/datashard/shardcache"
	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
	"parley/serve"
)

// Store opens models and datasets at URLs. node.Remote implements it.
type Store interface {
	objectstore.Remote
	// Model returns the local directory of a model. It downloads a URL to a temporary directory, which end removes.
	Model(ctx context.Context, name, within string) (dir string, end func(), err error)
	// ModelStamp returns a string that changes whenever an object of the model at a URL does.
	ModelStamp(ctx context.Context, url string) (string, error)
	// Checkpoints gives access to the files in a directory, or below a URL.
	Checkpoints(path string) (checkpoint.Store, error)
}

// Loader loads the model at one location.
type Loader struct {
	Store  Store
	Path   job.Location      // directory or URL of the model
	Corpus job.Location      // the documents of a topic model, or the items of model.retrieval; empty for none
	Keep   []string          // the columns of Corpus that its hits have, and that filters may use
	Cache  *shardcache.Cache // for the vectors and the decoded files of Corpus; nil for none
	Warn   func(string)      // receives warnings about the corpus and RequireData

	// Require is what each version must meet on the labelled rows at RequireData, which are read anew each time.
	Require     require.List
	RequireData job.Location

	Encoding string // of Corpus and RequireData, as in offline.Input

	// AllowExec is the consent to running the code of any model that appears at Path. Without it, such a model is refused.
	AllowExec bool
	Device    string            // where a PyTorch module computes, as for predict.Scorer.UseDevice
	Print     func(line string) // receives what that code prints; nil discards it
}

// String returns the location without credentials.
func (l Loader) String() string { return l.Path.String() }

func (l Loader) isRemote() bool { return l.Path.IsURL() }

// locate returns where the model is read from. For a published model that is the directory of its version, and not the
// output's copy of it: a version never changes, so its number always belongs to the files that are loaded. For any other
// model the number is 0.
func (l Loader) locate(ctx context.Context) (location string, published int) {
	location = l.Path.Full()
	if !l.isRemote() { // a relative path or a link need not show that it leads into an output
		absolute, err := filepath.Abs(location)
		if err == nil {
			location, err = filepath.EvalSymlinks(absolute)
		}
		if err != nil { // opening the model reports it
			return l.Path.Full(), 0
		}
	}
	// Resolve returns the path of a version without a final slash, and any other path as it is.
	location = versions.Resolve(ctx, filepath.ToSlash(location)+"/", l.Store.Checkpoints)
	if _, name := path.Split(location); name != "" {
		published, _ = artifact.VersionOf(name)
		return location, published
	}
	return l.Path.Full(), 0
}

// Stamp returns a string that changes whenever the model's files or its published number do.
func (l Loader) Stamp(ctx context.Context) (stamp string, err error) {
	location, published := l.locate(ctx)
	if l.isRemote() {
		stamp, err = l.Store.ModelStamp(ctx, location)
	} else {
		stamp = predict.Stamp(location)
	}
	return fmt.Sprintln(published) + stamp, err
}

// Load reads and verifies the model, and checks its requirements. It does not read the corpus yet.
func (l Loader) Load(ctx context.Context) (m serve.Loaded, err error) {
	location, published := l.locate(ctx)
	dir, done, err := l.Store.Model(ctx, location, "")
	if err != nil {
		return m, err
	}
	defer done()
	stamp := predict.Stamp(dir)
	if m.Model, err = predict.Open(dir); err != nil { // name the URL instead of its temporary directory
		return m, param.Errorf(param.KindOf(err), "%s", strings.ReplaceAll(err.Error(), dir, job.Location(location).String()))
	}
	model := m.Model
	defer func() {
		if err != nil {
			model.Close()
		}
	}()
	if err := l.start(ctx, m.Scorer); err != nil {
		return m, err
	}
	m.Published = published
	if published == 0 { // a first publication may be under way, or the store may have failed to list the versions
		if _, now := l.locate(ctx); now != 0 {
			return m, param.Errorf(param.Retryable, "%s: version %d appeared while the model was read: retry", l, now)
		}
	}
	if len(l.Require) > 0 {
		err = l.check(ctx, m.Scorer)
		if predict.Stamp(dir) != stamp { // evaluation has read some files again
			return m, param.Errorf(param.Retryable, "%s: the model files changed while they were evaluated: retry when they are complete", l)
		}
		if err != nil {
			return m, err
		}
	}
	if l.Corpus == "" {
		return m, nil
	}
	err = l.addCorpus(&m)
	if predict.Stamp(dir) != stamp { // the corpus must be read with the transform that was verified
		return m, param.Errorf(param.Retryable, "%s: the model files changed while they were read: "+
			"retry when they are complete", l)
	}
	return m, err
}

// start starts the code of a model that has any, while the files of a download are still there.
func (l Loader) start(ctx context.Context, m *predict.Scorer) error {
	m.OnPrint = l.Print
	if m.Job.Model.Torch != "" { // a server may have other models beside it
		if err := m.UseDevice(l.Device); err != nil {
			return err
		}
	}
	if l.AllowExec {
		m.AllowExec()
	}
	if m.CheckExec() != nil { // its message would name the temporary directory of a URL
		return param.Errorf(param.Invalid, "%s: %w", l, predict.ErrExecNotAllowed)
	}
	return m.Start(ctx)
}

// check evaluates a model. The error is require.ErrUnmet if it fails a requirement.
func (l Loader) check(ctx context.Context, m *predict.Scorer) error {
	reader := offline.Reader{Remote: l.Store, Warn: l.Warn}
	result, err := evaluate.Run(ctx, reader, m, offline.Input{Path: l.RequireData, Encoding: l.Encoding}, evaluate.Options{})
	if err != nil {
		return fmt.Errorf("--require-data: %w", err)
	}
	for _, w := range result.Warnings {
		if w.Code != evaluate.NoBaseline {
			l.Warn("--require-data: " + w.Message)
		}
	}
	if err := l.Require.Check(result.Measures()); err != nil {
		return fmt.Errorf("%s, evaluated on %s: %w", l, l.RequireData, err)
	}
	return nil
}
