package versions

// This file reads entries from an output.

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/tempdir"
)

// fetch returns the entry whose model is in one directory of the output, and whose report and logs are in another. It
// verifies the model. release removes the copy that it has made of an entry in an object store.
func (o *Output) fetch(ctx context.Context, modelDir, reportDir string) (e Entry, release func(), err error) {
	root, release := o.path, func() {}
	if !o.local() {
		if root, err = tempdir.Make("", "parley-version-"); err != nil {
			return e, nil, err
		}
		release = func() { tempdir.Remove(root) }
		err = o.download(ctx, root, modelDir, reportDir)
	}
	if err == nil {
		e, err = OpenEntry(filepath.Join(root, modelDir), filepath.Join(root, reportDir))
	}
	if err != nil {
		release()
		return e, nil, err
	}
	return e, release, nil
}

func (o *Output) download(ctx context.Context, root, modelDir, reportDir string) error {
	names, err := o.store.List(ctx, modelDir+"/")
	if err != nil {
		return err
	}
	for _, name := range append([]string{artifact.ReportFile}, logFiles...) {
		if name = path.Join(reportDir, name); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if err := os.MkdirAll(filepath.Join(root, modelDir), 0o700); err != nil {
		return err
	}
	for _, name := range names {
		if dir := path.Dir(name); dir != modelDir && dir != reportDir {
			continue
		}
		if err := o.get(ctx, name, filepath.Join(root, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (o *Output) get(ctx context.Context, name, file string) error {
	from, err := o.store.Open(ctx, name)
	if err != nil {
		return err
	}
	defer from.Close() // read only
	to, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}

// OpenEntry verifies the model in a local directory, and finds its report and logs in another. If the report there is
// missing or of another model, the entry gets one that is made from model.json, and has no logs.
func OpenEntry(modelDir, reportDir string) (Entry, error) {
	model, err := artifact.Verify(modelDir)
	if err != nil {
		return Entry{}, err
	}
	report, err := artifact.ReadReport(reportDir)
	switch {
	case err == nil && report.ModelSHA256 == model.SHA256() && report.Stream == nil:
		return Entry{Model: model, Report: report, Logs: reportDir}, nil
	case err == nil && report.ModelSHA256 == model.SHA256():
		return Entry{Model: model, Report: report}, nil
	case err == nil || errors.Is(err, fs.ErrNotExist) || param.KindOf(err) == param.Corrupt:
		return Entry{Model: model, Report: reportOf(model)}, nil
	}
	return Entry{}, err
}

// decodeModel returns as much as can be read of the text of a model.json.
func decodeModel(text []byte) *artifact.Model {
	m := new(artifact.Model)
	_ = json.Unmarshal(text, m) // a damaged one matches no other model
	return m
}

// reportOf returns a report with what model.json knows.
func reportOf(m *artifact.Model) *artifact.Report {
	var j struct{ Name string }
	_ = json.Unmarshal(m.Job, &j) // the name is only shown
	return &artifact.Report{Job: j.Name, Parley: m.Parley, ModelSHA256: m.SHA256(), DataSHA256: m.DataSHA256,
		PlanSHA256: m.PlanSHA256, Kernels: m.Kernels, Columns: m.Columns, Threshold: m.Threshold, Metrics: m.Metrics,
		Decisions: []json.RawMessage{}, Warnings: []param.Warning{}}
}

// Fetch returns the entry at the URL of an output, of its model directory, of a version or of a rejected model. release
// removes the copy.
func Fetch(ctx context.Context, url string, open func(string) (checkpoint.Store, error)) (e Entry, release func(), err error) {
	url = strings.TrimRight(Resolve(ctx, url, open), "/")
	o, err := Open(url, open)
	if err != nil {
		return e, nil, err
	}
	if o.modelFile(ctx, artifact.ModelDir) != nil {
		return o.fetch(ctx, artifact.ModelDir, ".")
	}
	parent, dir := path.Split(url)
	if o, err = Open(parent, open); err != nil {
		return e, nil, err
	}
	if o.modelFile(ctx, dir) == nil {
		return e, nil, param.Errorf(param.Invalid, "%s: %w", job.Location(url), artifact.ErrNoModel)
	}
	if dir == artifact.ModelDir {
		return o.fetch(ctx, dir, ".")
	}
	return o.fetch(ctx, dir, dir)
}
