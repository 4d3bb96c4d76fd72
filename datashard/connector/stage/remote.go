package stage

import (
	"cmp"
	"context"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/datafile"
)

// NewRemoteOutputDir is NewOutputDir for a URL. store must be the object store at that URL. The parts are written to a
// local directory in temp, and uploaded by End. A marker object flags the directory as unfinished until the upload is
// complete.
func NewRemoteOutputDir(ctx context.Context, store checkpoint.Store, url, temp string, force bool) (*OutputDir, error) {
	url = strings.TrimRight(url, "/") + "/"
	names, err := store.List(ctx, "")
	if err != nil {
		return nil, err
	}
	unfinished := slices.Contains(names, datafile.Unfinished)
	switch {
	case len(names) == 0 || unfinished:
	case !slices.Contains(names, ManifestFile):
		return nil, param.Errorf(param.Invalid, "%s: is a directory with other files: give a new one", url)
	case !force:
		return nil, param.Errorf(param.Invalid, "%s: already exists: give another directory, or --force to replace it", url)
	}
	if other := slices.IndexFunc(names, func(name string) bool { return !stagedFileName.MatchString(name) }); other >= 0 {
		return nil, param.Errorf(param.Invalid, "%s: contains other files, such as %s: give a new directory", url, names[other])
	}
	temporary, locked, err := newTemporary(temp)
	if err != nil {
		return nil, err
	}
	return &OutputDir{to: url, Temporary: temporary, locked: locked, store: store, mode: 0o600}, nil
}

// newTemporary makes a directory for what is to be sent, and removes those that killed processes have
// left.
func newTemporary(temp string) (folder string, locked *os.File, err error) {
	temp = cmp.Or(temp, os.TempDir())
	Sweep(temp)
	if folder, locked, err = newUnfinished(filepath.Join(temp, "parley-stage")); err != nil {
		return "", nil, param.Errorf(param.Invalid, "cannot write to %s, where rows are kept before they are uploaded: %w", temp, err)
	}
	return folder, locked, nil
}

// stagedFileName are the names of what is written here.
var stagedFileName = regexp.MustCompile(`^(part-\d+\.parquet|` + ManifestFile + `|` + datafile.Unfinished + `|` + usedFile + `)$`)

// send copies the files to the object store, the manifest last, in place of what is there. If it
// fails, it removes what was sent.
func (f *OutputDir) send(ctx context.Context) (err error) {
	old, err := f.store.List(ctx, "")
	if err != nil {
		return err
	}
	old = slices.DeleteFunc(old, func(name string) bool { return name == datafile.Unfinished })
	if err := writeJSON(ctx, f.store, datafile.Unfinished, usageRecord{Used: time.Now()}); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			f.clear(ctx)
		}
	}()
	if err := removeAll(ctx, f.store, old); err != nil {
		return err
	}
	parts, err := filepath.Glob(filepath.Join(f.Temporary, "part-*"))
	if err != nil {
		return err
	}
	group, inner := panics.WithContext(ctx)
	group.SetLimit(readConcurrency)
	for _, part := range parts {
		group.Go(func() error { return sendFile(inner, f.store, filepath.Base(part), part) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if f.shared {
		if err := writeJSON(ctx, f.store, usedFile, usageRecord{sizeOf(f.Temporary), time.Now()}); err != nil {
			return err
		}
	}
	if err := sendFile(ctx, f.store, ManifestFile, filepath.Join(f.Temporary, ManifestFile)); err != nil {
		return err
	}
	return f.store.Remove(ctx, datafile.Unfinished)
}

// clearWithin bounds the time that is spent on removing what nobody needs.
const clearWithin = 30 * time.Second

// clear removes the remote directory's objects, even if ctx has ended. If it fails, the directory stays marked as
// unfinished.
func (f *OutputDir) clear(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearWithin)
	defer cancel()
	if names, err := f.store.List(ctx, ""); err == nil {
		_ = removeAll(ctx, f.store, names) // the next one who writes here tries again
	}
}

// removeAll removes objects: first manifests, so that nobody takes the rest for all of the rows,
// and marks of unfinished directories last.
func removeAll(ctx context.Context, store checkpoint.Store, names []string) error {
	turn := func(name string) int {
		switch path.Base(name) {
		case ManifestFile:
			return 0
		case datafile.Unfinished:
			return 2
		}
		return 1
	}
	names = slices.SortedStableFunc(slices.Values(names), func(a, b string) int { return turn(a) - turn(b) })
	for _, name := range names {
		if err := store.Remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func sendFile(ctx context.Context, store checkpoint.Store, name, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close() // read only
	return store.Write(ctx, name, func(w io.Writer) error {
		_, err := io.Copy(w, f)
		return err
	})
}
