package main

import (
	"cmp"
	"context"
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

	"github.com/google/renameio/v2"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/report/chart"
	"parley/internal/storage/datafile"
	"parley/internal/storage/source"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict/scoring"
)

// vocabularySuffix is appended to the name of converted data to name the file with its column names.
const vocabularySuffix = ".vocabulary.txt"

// destination is an output file with an optional vocabulary file next to it, either local or in an object store.
// Both are written atomically: they become visible only in finish.
type destination struct {
	ctx     context.Context
	name    string
	remote  *source.Remote // nil for a local file
	mode    fs.FileMode    // of a local file
	pending []pending
}

// pending is a file that is being written and becomes visible on commit.
type pending interface {
	io.Writer
	Commit() error
	// Abort does nothing after Commit. Callers ignore its error, which would hide the one that made them abort.
	Abort() error
}

// newDestination fails if the destination exists, unless force is set.
func newDestination(ctx context.Context, name string, force bool, mode fs.FileMode) (*destination, error) {
	d := &destination{ctx: ctx, name: name, mode: mode}
	if strings.Contains(name, "://") {
		d.remote = source.New(source.Options{Waits: storage.ReportBackoff})
		if _, err := d.remote.Create(ctx, name); err != nil { // only validates the URL
			return nil, err
		}
	}
	for _, suffix := range []string{"", vocabularySuffix} {
		exists, err := d.exists(suffix)
		if err != nil {
			return nil, err
		}
		if exists && !force {
			return nil, exit.Usagef("%s already exists: choose another name, or overwrite it with --force", name+suffix)
		}
	}
	return d, nil
}

func (d *destination) exists(suffix string) (bool, error) {
	if d.remote != nil {
		return d.remote.Exists(d.ctx, d.name+suffix)
	}
	info, err := os.Stat(d.name + suffix)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, cannotWrite(d.name, err)
	case !info.Mode().IsRegular():
		return false, exit.Usagef("%s is not a regular file: choose another name", d.name+suffix)
	}
	return true, nil
}

// write creates the file with the given suffix and calls do to fill it.
func (d *destination) write(suffix string, do func(w io.Writer) error) (err error) {
	var p pending
	if d.remote != nil {
		p, err = d.remote.Create(d.ctx, d.name+suffix)
	} else {
		p, err = pendingFile(d.name+suffix, d.mode)
	}
	if err != nil {
		return err
	}
	d.pending = append(d.pending, p)
	return do(p)
}

// pendingFile creates a local file under a temporary name in the same directory.
func pendingFile(name string, mode fs.FileMode) (pending, error) {
	f, err := renameio.NewPendingFile(name, renameio.WithTempDir(filepath.Dir(name)), renameio.WithPermissions(mode))
	if err != nil {
		return nil, cannotWrite(name, err)
	}
	return localFile{f}, nil
}

func cannotWrite(name string, err error) error {
	return exit.Usagef("%s: cannot write there: %w: choose another location", name, param.WithoutPath(err))
}

// finish writes the column names, if any, and commits all files, the data last. Without names it removes an
// existing vocabulary file, which would be stale.
func (d *destination) finish(names []string) error {
	if names != nil {
		if err := d.write(vocabularySuffix, func(w io.Writer) error {
			_, err := w.Write(artifact.Vocabulary(names))
			return err
		}); err != nil {
			return err
		}
	} else if err := d.removeOld(); err != nil {
		return err
	}
	for _, p := range slices.Backward(d.pending) {
		if err := p.Commit(); err != nil {
			return err
		}
	}
	return nil
}

func (d *destination) removeOld() error {
	switch exists, err := d.exists(vocabularySuffix); {
	case err != nil || !exists:
		return err
	case d.remote != nil:
		return d.remote.Delete(d.ctx, d.name+vocabularySuffix)
	}
	return os.Remove(d.name + vocabularySuffix)
}

// end removes the files that were not committed.
func (d *destination) end() {
	for _, p := range d.pending {
		p.Abort()
	}
	if d.remote != nil {
		d.remote.Close()
	}
}

type localFile struct{ *renameio.PendingFile }

func (f localFile) Commit() error { return f.CloseAtomicallyReplace() }
func (f localFile) Abort() error  { return f.Cleanup() }

// checkReplaceable refuses the file or object of a flag if it exists, and has other content than the flag writes.
func checkReplaceable(ctx context.Context, flag, name string, isOwn func(*io.SectionReader) bool) error {
	file, size, err := openExisting(ctx, name)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return nil
	case err != nil && strings.Contains(name, "://"): // the credentials may allow only writing, which reports its own errors
		return nil
	case err != nil:
		return exit.Usagef("%s %s: %w: choose another file", flag, name, param.WithoutPath(err))
	}
	defer file.Close() // read only
	if size > 0 && !isOwn(io.NewSectionReader(file, 0, size)) {
		return exit.Usagef("%s %s: this is no earlier result of the command, so Parley does not replace it: choose another file, "+
			"or remove it", flag, job.Location(name))
	}
	return nil
}

type existingFile interface {
	io.ReaderAt
	io.Closer
}

// openExisting opens a regular file or an object, and returns its size. The error is fs.ErrNotExist if there is none.
func openExisting(ctx context.Context, name string) (existingFile, int64, error) {
	if !strings.Contains(name, "://") {
		info, err := os.Stat(name)
		if name == "" || err == nil && !info.Mode().IsRegular() {
			err = errors.New("not a regular file")
		}
		if err != nil {
			return nil, 0, err
		}
		file, err := os.Open(name)
		return file, info.Size(), err
	}
	remote := source.New(source.Options{Waits: storage.ReportBackoff})
	defer remote.Close() // this ends only idle connections
	objects, err := remote.List(ctx, name)
	if err != nil || len(objects) != 1 || objects[0].Name != name {
		return nil, 0, cmp.Or(err, fs.ErrNotExist)
	}
	file, err := remote.Open(ctx, objects[0])
	return file, objects[0].Size, err
}

// beginsWith returns the test whether the beginning of a file matches a pattern.
func beginsWith(pattern string) func(*io.SectionReader) bool {
	return func(file *io.SectionReader) bool {
		head, _ := io.ReadAll(io.LimitReader(file, datafile.HeadBytes)) // what cannot be read does not match
		return regexp.MustCompile(pattern).Match(head)
	}
}

// checkNotOfModel refuses to replace the data that a model was trained on.
func checkNotOfModel(out string, m *artifact.Model) error {
	j, err := m.MadeBy()
	if err != nil {
		return nil // the job of a later release may have unknown keys
	}
	for _, s := range []*job.Source{&j.Data.Train, j.Data.Test} {
		if s != nil && (access.IsPartOf(out, s.Path.Full()) || access.IsPartOf(out, s.Labels.Full()) || access.IsPartOf(out, s.Vocab.Full())) {
			return exit.Usagef("--out %s is data of the model's job, which would be lost: choose another file", job.Location(out))
		}
	}
	return nil
}

// pageStart matches the beginning of all pages that commands write.
const pageStart = `^<!(?i:doctype) html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'`

// createPage begins the file of --html, which appears when finishPage has written it. It replaces only an earlier page.
// shown are the paths of the data of which the page has rows, if any.
func createPage(name string, shown ...string) (pending, error) {
	if err := scoring.CheckFile(access.SharedPath(name)); err != nil && name != "" {
		return nil, fmt.Errorf("--html %w", err)
	}
	if err := checkReplaceable(context.Background(), "--html", name, beginsWith(pageStart)); err != nil {
		return nil, err
	}
	mode := fs.FileMode(0o644)
	for _, data := range shown {
		if data != "" {
			mode &= access.ModeOfCopy(data)
		}
	}
	f, err := renameio.NewPendingFile(name, renameio.WithTempDir(filepath.Dir(name)), renameio.WithPermissions(mode))
	if err != nil {
		return nil, exit.Usagef("--html %s: cannot write there: %w: choose another file", name, param.WithoutPath(err))
	}
	return localFile{f}, nil
}

func finishPage(page pending, name string, html chart.HTML) error {
	if _, err := io.WriteString(page, string(html)); err != nil {
		return fmt.Errorf("--html %s: %w", name, param.WithoutPath(err))
	}
	return page.Commit()
}

// writePage writes the file of --html in one step. shown is as in createPage.
func writePage(name string, html chart.HTML, shown ...string) error {
	page, err := createPage(name, shown...)
	if err != nil {
		return err
	}
	defer page.Abort()
	return finishPage(page, name, html)
}
