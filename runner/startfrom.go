package runner

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/param"
	"parley/method"
	"parley/node/exit"
)

// resolveStart sets the job's StartingPoint from the model at model.start_from.
func (r *run) resolveStart(ctx context.Context, j *job.Job) error {
	start, err := r.readStart(ctx, j)
	switch missing := errors.Is(err, artifact.ErrNoModel); {
	case missing && isOutput(j.Model.StartFrom.Full(), j.Output):
		start = &job.StartingPoint{Unusable: "the job's output has no model yet"}
	case missing:
		return exit.Usagef("model.start_from: %s has no model: correct it, or name the job's own output, "+
			"which needs none for the first run", j.Model.StartFrom)
	case err != nil:
		return exit.Usagef("model.start_from: %w", err)
	}
	j.StartingPoint = start
	return nil
}

// readStart returns what a job can take from the model at its model.start_from.
func (r *run) readStart(ctx context.Context, j *job.Job) (start *job.StartingPoint, err error) {
	name := r.currentVersion(ctx, j.Model.StartFrom.Full())
	if err := r.findModel(ctx, name); err != nil {
		return nil, err
	}
	err = r.withEarlier(ctx, name, func(m *artifact.Model, report *artifact.Report) (err error) {
		start, err = warmstart.StartingPoint(j, method.HooksOf(j), m, report)
		return err
	})
	return start, err
}

// currentVersion returns the URL of the version that a URL stands for. Other names are returned as they are.
func (r *run) currentVersion(ctx context.Context, name string) string {
	if !strings.Contains(name, "://") {
		return name
	}
	remote := r.storage.Remote()
	defer remote.Close()
	return versions.Resolve(ctx, name, remote.Checkpoints)
}

// withEarlier calls use with the model at a path or URL, and with its report or nil.
func (r *run) withEarlier(ctx context.Context, name string, use func(*artifact.Model, *artifact.Report) error) error {
	dir, end, err := r.storage.LocalModel(ctx, name)
	if err != nil {
		return err
	}
	defer end()
	m, err := artifact.Open(dir)
	if err != nil {
		return err
	}
	report, err := r.reportOf(ctx, m, strings.TrimRight(name, "/"))
	if err != nil {
		return err
	}
	return use(m, report)
}

// findModel returns artifact.ErrNoModel for a URL without a model, which a download could not tell from other failures.
func (r *run) findModel(ctx context.Context, name string) error {
	if !strings.Contains(name, "://") {
		return nil
	}
	var model struct{}
	err := r.readJSON(ctx, name, path.Join(artifact.ModelDir, artifact.ModelFile), &model)
	if errors.Is(err, fs.ErrNotExist) {
		err = r.readJSON(ctx, name, artifact.ModelFile, &model)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return artifact.ErrNoModel
	}
	return err
}

// reportOf returns the report of the model m that was opened at name, or nil if it has none that can be read. A version
// has its report in its own directory, and the model of an output has it one level up.
func (r *run) reportOf(ctx context.Context, m *artifact.Model, name string) (*artifact.Report, error) {
	remote := strings.Contains(name, "://")
	if !remote {
		name = filepath.ToSlash(m.Dir())
	}
	places := []string{name}
	if output, ok := strings.CutSuffix(name, "/"+artifact.ModelDir); ok {
		places = append(places, output)
	}
	for _, place := range places {
		report := new(artifact.Report)
		err := r.readJSON(ctx, place, artifact.ReportFile, report)
		switch {
		case err == nil && report.ModelSHA256 == m.SHA256():
			return report, nil
		case remote && param.KindOf(err) == param.Retryable && !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}
	return nil, ctx.Err()
}

// readJSON decodes a file in a directory or below a URL.
func (r *run) readJSON(ctx context.Context, dir, name string, into any) error {
	remote := r.storage.Remote()
	defer remote.Close()
	store, err := remote.Checkpoints(dir)
	if err != nil {
		return err
	}
	file, err := store.Open(ctx, name)
	if err != nil {
		return err
	}
	defer file.Close() // it was only read
	text, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// isOutput reports whether name is an output, or the directory of its model.
func isOutput(name, output string) bool {
	name, output = strings.TrimRight(name, "/"), strings.TrimRight(output, "/")
	if name == output || name == output+"/"+artifact.ModelDir {
		return true
	}
	a, errA := os.Stat(name)
	b, errB := os.Stat(output)
	return errA == nil && errB == nil && os.SameFile(a, b)
}
