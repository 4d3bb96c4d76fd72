// Package versions publishes the models of a stream job. Each becomes the directory versions/N of the job's output,
// with its report, and replaces the output's own model and report.
//
// The main type is [Output], which node/agent and node/rollback use. One goroutine at a time may publish to an output.
package versions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
)

// Dir is the directory of the versions in an output.
const Dir = artifact.VersionsDir

// Output is the output of a stream job, a directory or a prefix of an object store.
type Output struct {
	path  string
	store checkpoint.Store
	open  func(path string) (checkpoint.Store, error)
}

// Open returns the output at a path. open gives access to it, and to the directories in it.
func Open(path string, open func(path string) (checkpoint.Store, error)) (*Output, error) {
	store, err := open(path)
	return &Output{path, store, open}, err
}

func (o *Output) local() bool { return !strings.Contains(o.path, "://") }

func nameOf(version int) string { return Dir + "/" + strconv.Itoa(version) }

// list returns the numbers of the complete versions, ascending, and the files of all versions.
func (o *Output) list(ctx context.Context) (complete []int, files map[int][]string, err error) {
	names, err := o.store.List(ctx, Dir+"/")
	files = map[int][]string{}
	for _, name := range names {
		number, file, _ := strings.Cut(strings.TrimPrefix(name, Dir+"/"), "/")
		if n, ok := artifact.VersionOf(number); ok {
			files[n] = append(files[n], name)
			if file == artifact.ModelFile {
				complete = append(complete, n)
			}
		}
	}
	slices.Sort(complete)
	return complete, files, err
}

// CheckUnused returns an error if the output already has a model or published versions, which a job that starts from
// scratch would replace. checkpoints is the job's checkpoint location, for the message.
func (o *Output) CheckUnused(ctx context.Context, checkpoints string) error {
	complete, _, err := o.list(ctx)
	if err != nil {
		return fmt.Errorf("output: %w", err)
	}
	if shown := job.Shown(o.path); len(complete) > 0 {
		return param.Errorf(param.Invalid, "%s has published versions, but %s has no checkpoint with their offsets and optimizer state: restore the checkpoints, return to a version with parley model rollback, or train with --force to start from scratch", shown, checkpoints)
	} else if f, err := o.store.Open(ctx, artifact.ModelDir+"/"+artifact.ModelFile); err == nil {
		_ = f.Close() // read only
		return param.Errorf(param.Invalid, "%s already holds a finished model: choose another output, or replace it with --force", shown)
	}
	return nil
}

// Publication is a model to publish.
type Publication struct {
	Model *artifact.Model // a local one
	// Report lists the new version as the last of Stream.Versions. Publish gives it its number.
	Report *artifact.Report
	// Checkpoint is the directory in Checkpoints that has the model's optimizer state and offsets, or "".
	Checkpoints checkpoint.Store
	Checkpoint  string
}

// Publish publishes a model, completes its report, and deletes all but the newest keep versions. It returns the number
// of the version. If the model equals the newest version, it keeps that number. If the newest version comes from the
// same training history and has learned from more rows, Publish does nothing and returns 0.
func (o *Output) Publish(ctx context.Context, p Publication, keep int) (int, error) {
	complete, files, err := o.list(ctx)
	if err != nil {
		return 0, err
	}
	version, err := o.numberOf(ctx, p.Report, complete)
	if err != nil || version == 0 {
		return 0, err
	}
	s := p.Report.Stream
	s.Version, s.PublishedRows = version, p.Report.Rows
	if n := len(s.Versions); n > 0 { // an older coordinator lists none
		s.Versions[n-1].Version = version
		s.Versions = artifact.AddVersion(s.Versions[:n-1], s.Versions[n-1], keep)
		s.Published = s.Versions[len(s.Versions)-1].Published
	}
	err = o.keepState(ctx, version, p)
	if err == nil && !slices.Contains(complete, version) {
		err = o.writeVersion(ctx, version, p.Model, p.Report)
		complete = append(complete, version)
	}
	if err == nil {
		err = o.replaceModel(ctx, p.Model, p.Report)
	}
	kept := complete[max(0, len(complete)-keep):]
	for n, names := range files {
		if err == nil && n < kept[0] {
			err = o.removeUnpinned(ctx, n, names)
		}
	}
	if err != nil {
		return 0, err
	}
	return version, o.removeStates(ctx, func(n int) bool { return n < kept[0] || n <= version-artifact.RecentVersions })
}

// numberOf returns the version number under which the model of a report is published, or 0 if it is outdated.
func (o *Output) numberOf(ctx context.Context, r *artifact.Report, complete []int) (int, error) {
	if len(complete) == 0 {
		return 1, nil
	}
	last := complete[len(complete)-1]
	newest, err := o.Report(ctx, last)
	switch {
	case param.KindOf(err) == param.Corrupt:
	case err != nil:
		return 0, err
	case len(newest.Stream.Rollbacks) > 0 && newest.Stream.Began.After(r.Stream.Began):
		return 0, param.Errorf(param.Denied, "%s was rolled back while this job was running: run the job again to continue from version %d",
			job.Shown(o.path), last)
	case !newest.Stream.Began.Equal(r.Stream.Began):
	case newest.Rows > r.Rows:
		return 0, nil
	case newest.Rows == r.Rows && newest.ModelSHA256 == r.ModelSHA256:
		return last, nil
	}
	return last + 1, nil
}

// Report returns the report of a version. The error is Corrupt if it has none that can be read.
func (o *Output) Report(ctx context.Context, version int) (*artifact.Report, error) {
	name := nameOf(version) + "/" + artifact.ReportFile
	f, err := o.store.Open(ctx, name)
	if param.IsUnavailable(err) && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	r := new(artifact.Report)
	if err == nil {
		defer f.Close() // read only
		err = json.NewDecoder(f).Decode(r)
	}
	if err != nil || r.Stream == nil {
		return nil, param.Errorf(param.Corrupt, "%s/%s is missing or damaged", job.Shown(o.path), name)
	}
	return r, nil
}

// Numbers returns the numbers of all versions, ascending.
func (o *Output) Numbers(ctx context.Context) ([]int, error) {
	complete, _, err := o.list(ctx)
	return complete, err
}

// Recent rebuilds the list artifact.Stream.Versions from the reports of the output's newest versions.
func (o *Output) Recent(ctx context.Context) (all []artifact.StreamVersion, err error) {
	complete, err := o.Numbers(ctx)
	for _, n := range complete[max(0, len(complete)-artifact.RecentVersions):] {
		switch r, err := o.Report(ctx, n); {
		case err == nil:
			all = append(all, r.Stream.Newest())
		case param.KindOf(err) == param.Corrupt:
			all = append(all, artifact.StreamVersion{Version: n})
		default:
			return nil, err
		}
	}
	return all, err
}

// writeVersion writes a version so that readers never use a partial one: locally by renaming a temporary directory, and
// in an object store by writing model.json last.
func (o *Output) writeVersion(ctx context.Context, version int, model *artifact.Model, report *artifact.Report) error {
	if !o.local() {
		if err := o.uploadReport(ctx, nameOf(version)+"/", report); err != nil {
			return err
		}
		return o.upload(ctx, nameOf(version), model)
	}
	temp := filepath.Join(o.path, ".version.tmp")
	defer os.RemoveAll(temp) // what is left is removed the next time
	copied, err := copyModel(temp, model)
	if err == nil {
		err = artifact.WriteReport(copied.Dir(), report)
	}
	if err == nil {
		err = os.MkdirAll(filepath.Join(o.path, Dir), 0o755)
	}
	if err != nil {
		return err
	}
	return os.Rename(copied.Dir(), filepath.Join(o.path, nameOf(version)))
}

func (o *Output) replaceModel(ctx context.Context, model *artifact.Model, report *artifact.Report) error {
	if o.local() {
		if _, err := copyModel(o.path, model); err != nil {
			return err
		}
		return artifact.WriteReport(o.path, report)
	}
	if err := o.upload(ctx, artifact.ModelDir, model); err != nil {
		return err
	}
	return o.uploadReport(ctx, "", report)
}

// copyModel replaces the model in a local output.
func copyModel(output string, model *artifact.Model) (*artifact.Model, error) {
	return artifact.Receive(output, true, func(create func(name string) (io.WriteCloser, error)) error {
		for _, name := range model.FileNames() {
			to, err := create(name)
			if err != nil {
				return err
			}
			if err := errors.Join(copyFile(to, filepath.Join(model.Dir(), name)), to.Close()); err != nil {
				return err
			}
		}
		return nil
	})
}

func copyFile(to io.Writer, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	_, err = io.Copy(to, f)
	return err
}

func (o *Output) upload(ctx context.Context, dir string, model *artifact.Model) error {
	for _, name := range model.FileNames() {
		if err := o.store.Write(ctx, dir+"/"+name, func(w io.Writer) error { return copyFile(w, filepath.Join(model.Dir(), name)) }); err != nil {
			return err
		}
	}
	return nil
}

func (o *Output) uploadReport(ctx context.Context, prefix string, report *artifact.Report) error {
	return o.store.Write(ctx, prefix+artifact.ReportFile, func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(report)
	})
}

// remove deletes a version so that it is complete or gone at any moment.
func (o *Output) remove(ctx context.Context, version int, files []string) error {
	if o.local() {
		aside := filepath.Join(o.path, ".version.tmp")
		if err := os.Rename(filepath.Join(o.path, nameOf(version)), aside); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return errors.Join(err, os.RemoveAll(aside))
		}
		return os.RemoveAll(aside)
	}
	for _, name := range append([]string{nameOf(version) + "/" + artifact.ModelFile}, files...) {
		if err := o.store.Remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
