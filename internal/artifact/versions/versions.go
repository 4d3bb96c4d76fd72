// Package versions keeps the published models of an output, for streams and for batch jobs with run.publish
// (docs/adr/0064-versions.md).
//
// Each model is the directory versions/N, with its report. The highest version is the current one
// (artifact.VersionList), and the output's own model and report are a copy of it. Versions are never changed: a rollback
// publishes an old one under a new number.
//
// The main type is [Output]. publish.go has the steps that every publication takes, storage.go how each is done on a disk
// and in an object store, and fetch.go how a model is read back. stream.go and state.go add what streams need, and
// batch.go, history.go and manual.go what batch jobs, rollbacks and promotions need. lock.go keeps two commands apart, and
// pin.go protects a version that is being read. One goroutine at a time may use an Output.
package versions

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path"
	"path/filepath"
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
	// BeforeChange is called before each change of the output, after the lock has been checked. Tests make it fail or
	// stall. It may be nil.
	BeforeChange func() error

	path  string
	store checkpoint.Store
	open  func(path string) (checkpoint.Store, error)
	lease *lease // set while Lock holds one
}

// Open returns the output at a path. open gives access to it, and to the directories in it.
func Open(path string, open func(path string) (checkpoint.Store, error)) (*Output, error) {
	store, err := open(path)
	return &Output{path: path, store: checkpoint.UsingReserve(store), open: open}, err
}

// String returns the path of the output, without secrets.
func (o *Output) String() string { return job.Location(o.path).String() }

func (o *Output) local() bool { return !strings.Contains(o.path, "://") }

func nameOf(version int) string { return Dir + "/" + strconv.Itoa(version) }

// List returns the numbers of the versions.
func (o *Output) List(ctx context.Context) (artifact.VersionList, error) {
	if o.local() {
		return artifact.ListVersions(filepath.Join(o.path, Dir))
	}
	names, err := o.store.List(ctx, Dir+"/")
	isComplete := map[int]bool{}
	for _, name := range names {
		number, file, _ := strings.Cut(strings.TrimPrefix(name, Dir+"/"), "/")
		if n, ok := artifact.VersionOf(number); ok {
			isComplete[n] = isComplete[n] || file == artifact.ModelFile
		}
	}
	return artifact.NewVersionList(isComplete), err
}

// Report returns the report of a version. The error is Corrupt if it has none that can be read.
func (o *Output) Report(ctx context.Context, version int) (*artifact.Report, error) {
	r, err := o.reportIn(ctx, nameOf(version))
	if err == nil {
		renumber(r, version)
	}
	return r, err
}

// renumber makes the report in the directory of a version say so. It does not if someone has copied that directory from
// another number, or from a rejected model.
func renumber(r *artifact.Report, version int) {
	if p := r.Publication; p != nil {
		p.Published = true
		p.Version = version
	}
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
