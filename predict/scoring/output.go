package scoring

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"parley/datashard/connector/stage"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/claim"
	"parley/internal/storage/datafile"
)

// Output is a file or a directory of parts, in a file system or an object store, that several nodes write together.
//
// While it is written, a marker file names the run that owns it. Files go to a hidden staging directory first, so an earlier
// output stays whole until the new one is complete. An object store cannot rename, so there the parts of a directory are
// written in place, after the earlier manifest is removed. The manifest is always written last.
type Output struct {
	name    string
	store   checkpoint.Store // the directory, or that of the file
	local   string           // its path, or "" in an object store
	file    string           // the name of the file in store, or "" for a directory
	staging string           // in store, with a slash
	marker  string           // in store
	open    func(dir string) (checkpoint.Store, error)
}

// NewOutput returns the output at a path or an s3:// URL. open opens a directory. Nothing is read or written yet.
func NewOutput(name string, directory bool, open func(string) (checkpoint.Store, error)) (o *Output, err error) {
	o = &Output{name: name, staging: "_temporary/", marker: datafile.Unfinished, open: open}
	dir := strings.TrimRight(name, "/") + "/"
	if !directory {
		at := strings.LastIndexByte(name, '/') + 1
		dir, o.file = name[:at], name[at:]
		o.staging = "." + o.file + ".parts/"
		o.marker = o.staging + datafile.Unfinished
	}
	if !strings.Contains(name, "://") {
		dir = filepath.Clean(dir) + "/" // with a slash it may be a symbolic link
		o.local = dir
	}
	o.store, err = open(dir)
	return o, err
}

// MakePrivate gives the files of a local output, also the temporary ones, the mode of datafile.PrivateMode.
func (o *Output) MakePrivate() {
	if o.local != "" {
		o.store = checkpoint.WithMode(o.store, datafile.PrivateMode(claim.ExistingDir(o.local)))
	}
}

// Places returns the paths or URLs at and below which the output writes.
func (o *Output) Places() []string {
	if o.inPlace() {
		return []string{o.name}
	}
	return []string{o.name, strings.TrimRight(strings.TrimSuffix(o.name, o.file), "/") + "/" + o.staging}
}

// WriteFile writes a file in one piece, atomically.
func (o *Output) WriteFile(ctx context.Context, write func(io.Writer) error) error {
	return o.writeAs(ctx, o.file, func(w io.Writer) error {
		return cmp.Or(write(w), o.checkUnprotected(ctx)) // a job may have written there meanwhile
	})
}

// writeAs writes a file of the store. Errors that are about the rows do not name it.
func (o *Output) writeAs(ctx context.Context, name string, write func(io.Writer) error) error {
	var cause error
	err := o.store.Write(ctx, name, func(w io.Writer) error {
		cause = write(w)
		return cause
	})
	if kind := param.KindOf(cause); kind == param.Invalid || kind == param.Corrupt || errors.Is(cause, errWrongGuess) {
		return cause
	}
	return o.explain(err)
}

// explain rewords a file system error in terms of --out. The store's own message would name a temporary file, and give
// advice on checkpoints.
func (o *Output) explain(err error) error {
	var errno syscall.Errno
	switch {
	case o.local == "" || !errors.As(err, &errno):
		return err
	case errno == syscall.ENOSPC || errno == syscall.EDQUOT:
		return param.Errorf(param.Retryable, "--out %s: %w: free some space, or choose another location", o.name, errno)
	}
	return param.Errorf(param.KindOf(err), "--out %s: cannot write there: %w: choose another location", o.name, errno)
}

func (o *Output) inPlace() bool { return o.local == "" && o.file == "" }

// staged returns where a file of an attempt is written.
func (o *Output) staged(run string, attempt int, name string) string {
	if o.inPlace() {
		return name
	}
	return fmt.Sprintf("%s%x-%d/%s", o.staging, run, attempt, name)
}

var partName = regexp.MustCompile(`^part-\d+\.(parquet|arrow|(csv|tsv|jsonl)(\.gz|\.zst)?)$`)

// Check rejects a protected path, and a directory that has anything but the output of an earlier run, complete or not.
func (o *Output) Check(ctx context.Context) error {
	err := o.checkUnprotected(ctx)
	if err != nil || o.file != "" {
		return err
	}
	names, err := o.store.List(ctx, "")
	if err != nil {
		return o.explain(err)
	}
	var earlier manifest
	text, err := o.read(ctx, stage.ManifestFile)
	ours := err == nil && json.Unmarshal(text, &earlier) == nil && earlier.ModelSHA256 != "" || slices.Contains(names, o.marker)
	for _, name := range names {
		known := partName.MatchString(name) || name == stage.ManifestFile || name == o.marker || strings.HasPrefix(name, o.staging)
		if !(known && ours) && !strings.HasPrefix(name, ".") {
			return param.Errorf(param.Invalid, "--out %s: the directory has other files than earlier predictions, such as %s: give a new or an empty one", o.name, name)
		}
	}
	return nil
}

// begin makes a run the owner of the output, and removes the leftovers of earlier runs.
func (o *Output) begin(ctx context.Context, run string) error {
	if err := o.Check(ctx); err != nil {
		return err
	}
	if err := o.mark(ctx, run, 0); err != nil {
		return err
	}
	if o.inPlace() {
		return o.removeParts(ctx, nil)
	}
	return o.removeAll(ctx, o.staging, func(name string) bool { return name != o.marker })
}

// owner returns the content of the marker file. If parts are written in place, it includes the attempt, so that writers
// of an earlier attempt are stopped. Otherwise each attempt has its own staging directory.
func (o *Output) owner(run string, attempt int) string {
	if !o.inPlace() {
		attempt = 0
	}
	return fmt.Sprintln(run, attempt)
}

func (o *Output) mark(ctx context.Context, run string, attempt int) error {
	return o.writeAs(ctx, o.marker, checkpoint.Text(o.owner(run, attempt)))
}

// checkOwner returns an error unless the marker file names this run. That stops a node that does not share the
// directory with the others, or whose run has ended or been replaced.
func (o *Output) checkOwner(ctx context.Context, run string, attempt int) error {
	text, err := o.read(ctx, o.marker)
	if errors.Is(err, fs.ErrNotExist) || err == nil && string(text) != o.owner(run, attempt) {
		return param.Errorf(param.Invalid, "--out %s: another command has replaced or removed the unfinished output, or the trainers do not share it: use a location of its own that all nodes see", o.name)
	}
	return err
}

func (o *Output) read(ctx context.Context, name string) ([]byte, error) {
	var b bytes.Buffer
	err := checkpoint.ReadFile(ctx, &b, o.store, name)
	return b.Bytes(), err
}

// readPart reads a file of an attempt.
func (o *Output) readPart(ctx context.Context, run string, attempt int, name string) ([]byte, error) {
	return o.read(ctx, o.staged(run, attempt, name))
}

// write writes a file of an attempt.
func (o *Output) write(ctx context.Context, run string, attempt int, name string, write func(io.Writer) error) error {
	if err := o.checkOwner(ctx, run, attempt); err != nil {
		return err
	}
	return o.writeAs(ctx, o.staged(run, attempt, name), func(w io.Writer) error {
		if err := write(w); err != nil {
			return err
		}
		return o.checkOwner(ctx, run, attempt)
	})
}

// commitFile writes the file. It may be repeated.
func (o *Output) commitFile(ctx context.Context, run string, attempt int, write func(io.Writer) error) error {
	if o.local == "" {
		return o.WriteFile(ctx, write)
	}
	const whole = "whole" // so that a node that is killed leaves nothing outside the staging directory
	if err := o.write(ctx, run, attempt, whole, write); err != nil {
		return err
	}
	if err := o.checkUnprotected(ctx); err != nil {
		return err
	}
	return os.Rename(o.local+o.staged(run, attempt, whole), o.local+o.file)
}

// commitParts puts the parts of an attempt in place, and writes their manifest. It may be repeated.
func (o *Output) commitParts(ctx context.Context, run string, attempt int, m *manifest) error {
	if err := o.checkOwner(ctx, run, attempt); err != nil {
		return err
	}
	if err := o.removeParts(ctx, m.Parts); err != nil {
		return err
	}
	for i := 0; !o.inPlace() && i < len(m.Parts); i++ {
		p := m.Parts[i]
		err := os.Rename(o.local+o.staged(run, attempt, p.Name), o.local+p.Name)
		if info, missing := os.Stat(o.local + p.Name); err != nil && (!errors.Is(err, fs.ErrNotExist) || missing != nil || info.Size() != p.Bytes) {
			return err
		}
	}
	return o.writeAs(ctx, stage.ManifestFile, func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(m)
	})
}

// removeParts removes the manifest, and then all parts except those in but.
func (o *Output) removeParts(ctx context.Context, but []partInfo) error {
	if err := o.store.Remove(ctx, stage.ManifestFile); err != nil {
		return err
	}
	stays := map[string]bool{}
	for _, p := range but {
		stays[p.Name] = true
	}
	return o.removeAll(ctx, "part-", func(name string) bool { return partName.MatchString(name) && !stays[name] })
}

func (o *Output) removeAll(ctx context.Context, prefix string, which func(name string) bool) error {
	names, err := o.store.List(ctx, prefix)
	for i := 0; err == nil && i < len(names); i++ {
		if which(names[i]) {
			err = o.store.Remove(ctx, names[i])
		}
	}
	return err
}

// clean removes the staging directory and the marker.
func (o *Output) clean(ctx context.Context) (err error) {
	if o.local != "" {
		err = os.RemoveAll(o.local + o.staging)
	} else {
		err = o.removeAll(ctx, o.staging, func(string) bool { return true })
	}
	if err != nil {
		return err
	}
	return o.store.Remove(ctx, o.marker)
}

// Abort removes the files of a failed run, if that run still owns the output.
func (o *Output) Abort(ctx context.Context, run string) error {
	if text, err := o.read(ctx, o.marker); err != nil || !strings.HasPrefix(string(text), run+" ") {
		return nil
	}
	if o.file == "" {
		if _, err := o.read(ctx, stage.ManifestFile); errors.Is(err, fs.ErrNotExist) {
			if err := o.removeParts(ctx, nil); err != nil {
				return err
			}
		}
	}
	return o.clean(ctx)
}
