package versions

// This file writes entries to an output, and deletes them. Readers never use a partial directory: on a disk it is renamed
// into place, and in an object store its model.json is written last and deleted first.

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/storage/diskspace"
)

// tempDir is where a local output has the directories that are being written or removed, each under a random name.
const tempDir = ".version.tmp"

// creator is the store of an output that is not local. source.Prefix implements it.
type creator interface {
	// Create is Store.Write, but its error is fs.ErrExist if there is such a file already.
	Create(ctx context.Context, name string, write func(io.Writer) error) error
}

// mayChange must precede each change of the output. It fails once the command has lost its lock, so that a command which
// wakes from a stall makes at most one more change.
func (o *Output) mayChange(ctx context.Context) error {
	if err := o.lease.check(ctx); err != nil || o.BeforeChange == nil {
		return err
	}
	return o.BeforeChange()
}

func (o *Output) writeFile(ctx context.Context, name string, write func(io.Writer) error) error {
	if err := o.mayChange(ctx); err != nil {
		return err
	}
	return o.store.Write(ctx, name, write)
}

func (o *Output) createObject(ctx context.Context, name string, write func(io.Writer) error) error {
	store, ok := o.store.(creator)
	if !ok {
		return fmt.Errorf("%s cannot have versions: %w", o, errors.ErrUnsupported)
	}
	if err := o.mayChange(ctx); err != nil {
		return err
	}
	return store.Create(ctx, name, write)
}

func (o *Output) removeFile(ctx context.Context, name string) error {
	if err := o.mayChange(ctx); err != nil {
		return err
	}
	return o.store.Remove(ctx, name)
}

// write stores an entry as a new directory of the output. The error is fs.ErrExist if another command has begun that
// directory. write returns the entry from which further copies are to be made, since its source may change.
func (o *Output) write(ctx context.Context, dir string, e Entry) (Entry, error) {
	if !o.local() {
		return e, o.writeObjects(ctx, dir, e)
	}
	temp, release := o.newTempDir()
	defer release()
	if err := o.mayChange(ctx); err != nil {
		return e, err
	}
	e, err := e.copyTo(filepath.Join(o.path, temp))
	if err != nil {
		return e, err
	}
	staged := path.Join(temp, artifact.ModelDir)
	if err := o.writeReport(ctx, staged, e.Report); err != nil {
		return e, err
	}
	if err := o.rename(ctx, staged, dir); err != nil {
		return e, err
	}
	if e.Logs != "" {
		e.Logs = filepath.Join(o.path, dir)
	}
	e.Model, err = artifact.Open(filepath.Join(o.path, dir))
	return e, err
}

// writeObjects is write for an object store. Every entry has a report, so of two commands that write the same directory,
// only the one that creates the report goes on.
func (o *Output) writeObjects(ctx context.Context, dir string, e Entry) error {
	if err := o.createObject(ctx, path.Join(dir, artifact.ReportFile), encodeReport(e.Report)); err != nil {
		return err
	}
	for _, name := range logFiles {
		file, err := e.logFile(name)
		if err == nil && file != "" {
			err = o.createObject(ctx, path.Join(dir, name), contentOf(file))
		}
		if err != nil {
			return err
		}
	}
	return o.upload(ctx, dir, e.Model)
}

// upload writes a model to a directory of an object store that has none of its files.
func (o *Output) upload(ctx context.Context, dir string, model *artifact.Model) error {
	for _, name := range model.FileNames() {
		if err := o.createObject(ctx, path.Join(dir, name), contentOf(filepath.Join(model.Dir(), name))); err != nil {
			return err
		}
	}
	return nil
}

// newTempDir returns an unused name in tempDir. release removes what has that name by then. What it cannot remove is left
// to removeLeftovers.
func (o *Output) newTempDir() (name string, release func()) {
	name = path.Join(tempDir, rand.Text())
	return name, func() {
		os.RemoveAll(filepath.Join(o.path, name))
		os.Remove(filepath.Join(o.path, tempDir)) // fails unless it is empty
	}
}

// rename moves a directory within a local output, durably. The error is fs.ErrExist if there is a directory at the target.
func (o *Output) rename(ctx context.Context, from, to string) error {
	target := filepath.Join(o.path, to)
	err := o.mayChange(ctx)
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
func (o *Output) install(ctx context.Context, e Entry) error {
	if err := o.installModel(ctx, e.Model); err != nil {
		return err
	}
	ofStream, err := o.keepsStreamLogs(ctx, e.Report)
	if err == nil && !ofStream {
		err = o.installLogs(ctx, e)
	}
	if err != nil {
		return err
	}
	return o.writeReport(ctx, ".", e.Report)
}

func (o *Output) installModel(ctx context.Context, model *artifact.Model) error {
	if !o.local() { // the objects are not simply replaced, or a stalled command could mix one of its own among them
		if err := o.remove(ctx, artifact.ModelDir); err != nil {
			return err
		}
		return o.upload(ctx, artifact.ModelDir, model)
	}
	if err := o.mayChange(ctx); err != nil {
		return err
	}
	_, err := copyModel(o.path, model)
	return err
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

// installLogs replaces the output's own logFiles by those of an entry, which may have none.
func (o *Output) installLogs(ctx context.Context, e Entry) error {
	for _, name := range logFiles {
		file, err := e.logFile(name)
		switch {
		case err != nil:
		case file == "":
			err = o.removeFile(ctx, name)
		case !o.local():
			err = o.writeFile(ctx, name, contentOf(file))
		default:
			if err = o.mayChange(ctx); err == nil {
				err = copyLog(o.path, file)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *Output) writeReport(ctx context.Context, dir string, report *artifact.Report) error {
	return o.writeFile(ctx, path.Join(dir, artifact.ReportFile), encodeReport(report))
}

func encodeReport(report *artifact.Report) func(io.Writer) error {
	return func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(report)
	}
}

// remove deletes a directory with a model, so that it is complete or gone at any moment. It need not exist.
func (o *Output) remove(ctx context.Context, dir string) error {
	if o.local() {
		aside, release := o.newTempDir()
		defer release()
		if err := o.rename(ctx, dir, aside); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	names, err := o.store.List(ctx, dir+"/")
	if err != nil || len(names) == 0 {
		return err
	}
	first := path.Join(dir, artifact.ModelFile)
	if err := o.removeFile(ctx, first); err != nil {
		return err
	}
	for _, name := range names {
		if name == first {
			continue
		}
		if err := o.removeFile(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// tempSuffix matches what the store and renameio append to the name of a file while they write it.
var tempSuffix = regexp.MustCompile(`^(\..*\.tmp|[0-9]{12,})$`)

// removeLeftovers removes the temporary files that killed commands have left in a local output. It ignores errors, since
// they only take room.
func (o *Output) removeLeftovers() {
	if !o.local() {
		return
	}
	// The directory is renamed first, so that a stalled command cannot publish one that is partly deleted.
	aside := filepath.Join(o.path, tempDir+".old")
	os.RemoveAll(aside)
	_ = os.Rename(filepath.Join(o.path, tempDir), aside)
	os.RemoveAll(aside)
	for _, dir := range []string{o.path, filepath.Join(o.path, artifact.RejectedDir)} {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			for _, name := range append([]string{artifact.ReportFile}, logFiles...) {
				suffix, found := strings.CutPrefix(e.Name(), "."+name)
				if found && tempSuffix.MatchString(suffix) {
					os.Remove(filepath.Join(dir, e.Name()))
				}
			}
		}
	}
}
