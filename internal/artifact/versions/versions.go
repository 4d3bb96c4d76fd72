// Package versions keeps the published models of an output, for streams and for batch jobs with run.publish
// (docs/adr/0064-versions.md).
//
// Each model is the directory versions/N, with its report. The newest version is the current one, and the output's own
// model and report are a copy of it. Versions are never changed: a rollback publishes an old one under a new number.
//
// The main type is [Output]. publish.go has the steps that every publication takes, and storage.go how each is done on a
// disk and in an object store. stream.go and state.go add what streams need, and batch.go, history.go and manual.go what
// batch jobs, rollbacks and promotions need. lock.go keeps two commands apart, and pin.go protects a version that is being
// read. One goroutine at a time may use an Output.
package versions

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path"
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

// Output is the output of a job with run.publish, a directory or a prefix of an object store.
type Output struct {
	path  string
	store checkpoint.Store
	open  func(path string) (checkpoint.Store, error)
	lease *lease // set while Lock holds one
	// beforeRename is called before each step that changes a directory without the store. Tests make it fail.
	beforeRename func() error
}

// Open returns the output at a path. open gives access to it, and to the directories in it.
func Open(path string, open func(path string) (checkpoint.Store, error)) (*Output, error) {
	store, err := open(path)
	return &Output{path: path, store: store, open: open, beforeRename: func() error { return nil }}, err
}

// String returns the path of the output, without secrets.
func (o *Output) String() string { return job.Shown(o.path) }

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

// Numbers returns the numbers of all versions, ascending.
func (o *Output) Numbers(ctx context.Context) ([]int, error) {
	complete, _, err := o.list(ctx)
	return complete, err
}

// Report returns the report of a version. The error is Corrupt if it has none that can be read.
func (o *Output) Report(ctx context.Context, version int) (*artifact.Report, error) {
	return o.reportIn(ctx, nameOf(version))
}

func (o *Output) reportIn(ctx context.Context, dir string) (*artifact.Report, error) {
	name := path.Join(dir, artifact.ReportFile)
	text, err := o.read(ctx, name)
	if err != nil {
		return nil, err
	}
	r := new(artifact.Report)
	if json.Unmarshal(text, r) != nil || r.ModelSHA256 == "" {
		return nil, param.Errorf(param.Corrupt, "%s/%s is missing or damaged", o, name)
	}
	return r, nil
}

// read returns the content of a small file of the output, or nil if there is none.
func (o *Output) read(ctx context.Context, name string) ([]byte, error) {
	f, err := o.store.Open(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close() // read only
	return io.ReadAll(f)
}
