package versions

// This file moves entries to and from an output. Readers never use a partial directory: on a disk it is renamed into
// place, and in an object store its model.json is written last and deleted first.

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
	"parley/internal/storage/diskspace"
	"parley/internal/storage/scratch"
)

// tempDir is where a local output has a directory that is being written or removed.
const tempDir = ".version.tmp"

// write stores an entry as a directory of the output, which must not have a complete one.
func (o *Output) write(ctx context.Context, dir string, e Entry) error {
	if !o.local() {
		if e.Report.Stream == nil || e.Logs != "" { // a stream publishes often, and its versions never have logs
			if err := o.copyLogs(ctx, dir, e); err != nil {
				return err
			}
		}
		if err := o.writeReport(ctx, dir, e.Report); err != nil {
			return err
		}
		return o.upload(ctx, dir, e.Model)
	}
	temp := filepath.Join(o.path, tempDir)
	defer os.RemoveAll(temp) // what is left is removed the next time
	err := o.beforeRename()
	if err == nil {
		_, err = copyModel(temp, e.Model)
	}
	staged := path.Join(tempDir, artifact.ModelDir)
	if err == nil {
		err = o.copyLogs(ctx, staged, e)
	}
	if err == nil {
		err = o.writeReport(ctx, staged, e.Report)
	}
	if err != nil {
		return err
	}
	return o.rename(staged, dir)
}

// rename moves a directory within a local output, durably.
func (o *Output) rename(from, to string) error {
	target := filepath.Join(o.path, to)
	err := o.beforeRename()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(target), 0o755)
	}
	if err == nil {
		err = os.Rename(filepath.Join(o.path, from), target)
	}
	if err != nil {
		return err
	}
	return diskspace.Sync(filepath.Dir(target))
}

// install replaces the output's own model, logs and report by those of an entry. The report comes last, so that it shows
// whether all has been replaced.
func (o *Output) install(ctx context.Context, e Entry) (err error) {
	if o.local() {
		if err = o.beforeRename(); err == nil {
			_, err = copyModel(o.path, e.Model)
		}
	} else if err = o.store.Remove(ctx, path.Join(artifact.ModelDir, artifact.ModelFile)); err == nil {
		err = o.upload(ctx, artifact.ModelDir, e.Model) // readers take the newest version meanwhile: see Resolve
	}
	if err != nil {
		return err
	}
	ofStream, err := o.keepsStreamLogs(ctx, e.Report)
	if err == nil && !ofStream {
		err = o.copyLogs(ctx, ".", e)
	}
	if err != nil {
		return err
	}
	return o.writeReport(ctx, ".", e.Report)
}

// keepsStreamLogs reports whether the output's own logs are those of a stream, and stay when the model of a report is
// installed. A stream goes on after its own publications, and may after one that a person has asked for.
func (o *Output) keepsStreamLogs(ctx context.Context, r *artifact.Report) (bool, error) {
	if p := r.Publication; p == nil || p.PromotedFrom == "" && p.RollbackOf == 0 {
		return r.Stream != nil, nil
	}
	text, err := o.read(ctx, artifact.JobFile)
	j, undecoded := job.Decode(text)
	return undecoded == nil && j.IsStream(), err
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

func (o *Output) put(ctx context.Context, name, file string) error {
	return o.store.Write(ctx, name, func(w io.Writer) error { return copyFile(w, file) })
}

// upload writes a model to a directory of an object store. It first deletes what other models have left there.
func (o *Output) upload(ctx context.Context, dir string, model *artifact.Model) error {
	found, err := o.store.List(ctx, dir+"/")
	if err != nil {
		return err
	}
	wanted := slices.Concat(model.FileNames(), logFiles, []string{artifact.ReportFile})
	for _, name := range found {
		if slices.Contains(wanted, path.Base(name)) {
			continue
		}
		if err := o.store.Remove(ctx, name); err != nil {
			return err
		}
	}
	for _, name := range model.FileNames() {
		if err := o.put(ctx, path.Join(dir, name), filepath.Join(model.Dir(), name)); err != nil {
			return err
		}
	}
	return nil
}

// copyLogs replaces the logFiles in a directory of the output by those of an entry, which may have none.
func (o *Output) copyLogs(ctx context.Context, dir string, e Entry) error {
	for _, name := range logFiles {
		file, err := e.logFile(name)
		if err == nil && file != "" {
			err = o.put(ctx, path.Join(dir, name), file)
		} else if err == nil {
			err = o.store.Remove(ctx, path.Join(dir, name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// logFile returns the path of one of the entry's logs, or "" if it has none of that name. A symbolic link does not count,
// since a job on a shared node could use one to have a file copied that it may not read.
func (e Entry) logFile(name string) (string, error) {
	if e.Logs == "" {
		return "", nil
	}
	file := filepath.Join(e.Logs, name)
	info, err := os.Lstat(file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return "", nil
	}
	return file, err
}

func (o *Output) writeReport(ctx context.Context, dir string, report *artifact.Report) error {
	return o.store.Write(ctx, path.Join(dir, artifact.ReportFile), func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(report)
	})
}

// remove deletes a directory with a model, so that it is complete or gone at any moment. files are those in it.
func (o *Output) remove(ctx context.Context, dir string, files []string) error {
	if o.local() {
		aside := filepath.Join(o.path, tempDir)
		err := os.RemoveAll(aside) // a command that was killed may have left it
		if err == nil {
			err = o.rename(dir, tempDir)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return os.RemoveAll(aside)
	}
	for _, name := range append([]string{path.Join(dir, artifact.ModelFile)}, files...) {
		if err := o.store.Remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// removeLeftovers removes the temporary files that killed commands have left in a local output. It ignores errors, since
// they only take room.
func (o *Output) removeLeftovers() {
	if !o.local() {
		return
	}
	os.RemoveAll(filepath.Join(o.path, tempDir))
	for _, dir := range []string{o.path, filepath.Join(o.path, artifact.RejectedDir)} {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			for _, name := range append([]string{artifact.ReportFile}, logFiles...) {
				if strings.HasPrefix(e.Name(), "."+name+".") && strings.HasSuffix(e.Name(), ".tmp") { // as the store names them
					os.Remove(filepath.Join(dir, e.Name()))
				}
			}
		}
	}
}

// fetch returns the entry whose model is in one directory of the output, and whose report and logs are in another. It
// verifies the model. release removes the copy that it has made of an entry in an object store.
func (o *Output) fetch(ctx context.Context, modelDir, reportDir string) (e Entry, release func(), err error) {
	root, release := o.path, func() {}
	if !o.local() {
		if root, err = os.MkdirTemp(scratch.TempDir(), "parley-version-"); err != nil {
			return e, nil, err
		}
		release = func() { os.RemoveAll(root) }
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
		return e, nil, param.Errorf(param.Invalid, "%s: %w", job.Shown(url), artifact.ErrNoModel)
	}
	if dir == artifact.ModelDir {
		return o.fetch(ctx, dir, ".")
	}
	return o.fetch(ctx, dir, dir)
}
