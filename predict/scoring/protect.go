package scoring

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/claim"
)

// resultNames matches what a training job writes to its output.
const resultNames = `/(checkpoints|versions|rollback|(report|job)\.json|(events|quarantine)\.jsonl)(/|$)|/model$`

// protected lists the paths that scores must not overwrite. A pattern that also matches ordinary names applies only if
// all its markers exist in the directory in which the match begins. Markers are looked up only after a match, so most
// paths need no request to an object store.
var protected = []struct {
	owner, pattern string
	markers        []string
}{
	{"a model", `/(model\.json|[^/]*\.safetensors)(/|$)`, nil},
	{"a model", `/((transform|baseline|inference|report)\.json|vocabulary\.txt)$`, []string{"model.json"}},
	{"a checkpoint", `/\d{12,20}-[^/]+/(manifest\.json|done|[^/]*\.part)$|/(probe|owner)-[^/]+-[0-9a-f]{6}$`, nil},
	{"a job's results", `/\.parley-claim-[^/]*$`, nil},
	{"a job's results", resultNames, []string{"model/model.json"}},
	{"a job's results", resultNames, []string{"job.json", "events.jsonl"}},
	{"a directory of parts", `/(_manifest\.json|_unfinished)$`, nil},
	{"a directory of parts", `/part-\d+\.[^/]*$`, []string{"_manifest.json"}},
	{"a directory of parts", `/part-\d+\.[^/]*$`, []string{"_unfinished"}},
}

// CheckFile is [Output.Check] for a local file that the caller writes, given by its absolute path.
func CheckFile(name string) error {
	o, _ := NewOutput(name, false, func(dir string) (checkpoint.Store, error) { return checkpoint.Folder(dir), nil })
	return o.Check(context.Background())
}

// checkUnprotected rejects an output that would replace or hide a file of a model, a checkpoint or another job.
func (o *Output) checkUnprotected(ctx context.Context) error {
	name := o.resolvedName()
	for _, p := range protected {
		for _, match := range regexp.MustCompile("(?i)"+p.pattern).FindAllStringIndex(name, -1) {
			marked, err := o.hasAll(ctx, name[:match[0]+1], p.markers)
			if err != nil {
				return o.explain(err)
			}
			if marked {
				return param.Errorf(param.Invalid, "%s: the path is reserved for %s: choose another output", o.name, p.owner)
			}
		}
	}
	return nil
}

// resolvedName returns the name of the output without redundant elements, and without links among its directories.
func (o *Output) resolvedName() string {
	if o.local == "" { // some object stores clean keys as a file system does
		scheme, rest, _ := strings.Cut(o.name, "://")
		return scheme + "://" + path.Clean(rest)
	}
	dir := claim.ExistingDir(o.local)
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		resolved = dir
	}
	return filepath.Join(resolved, strings.TrimPrefix(o.local, dir), o.file)
}

// hasAll reports whether a directory has all of some files.
func (o *Output) hasAll(ctx context.Context, dir string, names []string) (bool, error) {
	if strings.HasSuffix(dir, "://") { // the match is the name of a bucket
		return false, nil
	}
	store, err := o.open(dir)
	if err != nil {
		return false, err
	}
	for _, name := range names {
		f, err := store.Open(ctx, name)
		if errors.Is(err, fs.ErrNotExist) || param.KindOf(err) == param.Invalid { // S3 may deny access to a missing key
			return false, nil
		}
		if err != nil {
			return false, err
		}
		f.Close() // read only
	}
	return true, nil
}
