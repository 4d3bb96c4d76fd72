package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/diskspace"
	"parley/internal/storage/source"
	"parley/internal/storage/tempdir"
	parleyv1 "parley/proto/parley/v1"
)

// Output is where a job's results go: a directory, or a prefix of an object store, for which they
// are collected in a temporary directory first. Close ends its use.
type Output struct {
	Dir    string // local
	url    string // empty for a directory
	remote *source.Remote
	early  *EarlyDownload // of the job whose results are awaited; may be nil

	// These are set only by OpenVersions. Dir then only collects the results, and root is the output itself.
	Versions *versions.Output
	root     string
	settings *job.Publish
	unlock   func()
	stored   bool // the results are among the versions, or are the rejected model
}

// location returns the directory or URL of the output.
func (o *Output) location() string { return cmp.Or(o.root, o.url, o.Dir) }

// OpenOutput opens an output and checks that it can take the results. options are for object stores.
func OpenOutput(ctx context.Context, output string, force bool, options source.Options) (*Output, error) {
	if !strings.Contains(output, "://") {
		return &Output{Dir: output}, diskspace.Retry(output, func() error { return artifact.CheckOutput(output, force) })
	}
	o := &Output{url: strings.TrimRight(output, "/"), remote: source.New(options)}
	err := o.probe(ctx, force)
	if err == nil {
		o.Dir, err = tempdir.Make("", "parley-output-")
	}
	if err != nil {
		o.remote.Close()
		return nil, param.Errorf(param.Invalid, "output: %w", err)
	}
	return o, nil
}

// probe looks for a model and for a user's files, and writes an object, which it removes.
func (o *Output) probe(ctx context.Context, force bool) error {
	model := o.object(artifact.ModelDir + "/" + artifact.ModelFile)
	there, err := o.remote.Exists(ctx, model)
	if err != nil {
		return err
	}
	if there && !force {
		return fmt.Errorf("%s already holds a finished model: choose another output, or replace it with --force", o.url)
	}
	probe := o.object(".parley-probe")
	if err := o.remote.Put(ctx, probe, strings.NewReader("may be removed\n"), -1); err != nil {
		return err
	}
	if err := o.remote.Delete(ctx, probe); err != nil {
		return err
	}
	store, err := o.openStore(o.url)
	if err != nil {
		return err
	}
	open := func(name string) (io.ReadCloser, error) { return store.Open(ctx, name) }
	return artifact.CheckOwnFiles(o.url, open, artifact.ResultFiles...)
}

func (o *Output) object(name string) string { return o.url + "/" + name }

// upload copies what was collected to the URL, model.json last, so that a reader
// who finds it finds all. A directory has everything already.
func (o *Output) upload(ctx context.Context) error {
	if o.url == "" {
		return nil
	}
	last := artifact.ModelDir + "/" + artifact.ModelFile
	names, err := filesBelow(o.Dir)
	if err != nil {
		return err
	}
	if err := o.remote.Delete(ctx, o.object(last)); err != nil { // of the model that is replaced
		return err
	}
	for _, name := range append(names, last) {
		if err := o.uploadFile(ctx, name); err != nil {
			return fmt.Errorf("output: %w", err)
		}
	}
	return nil
}

// filesBelow returns the files of a directory but model.json, with slashes.
func filesBelow(dir string) (names []string, err error) {
	err = filepath.WalkDir(dir, func(file string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(dir, file)
		if name = filepath.ToSlash(name); name != artifact.ModelDir+"/"+artifact.ModelFile {
			names = append(names, name)
		}
		return err
	})
	return names, err
}

func (o *Output) uploadFile(ctx context.Context, name string) error {
	f, err := os.Open(filepath.Join(o.Dir, filepath.FromSlash(name)))
	if err != nil {
		return err
	}
	defer f.Close() // read only
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return o.remote.Put(ctx, o.object(name), f, info.Size())
}

// Close removes what was collected, and releases the lock. Further calls do nothing.
func (o *Output) Close() {
	if o.url != "" || o.stored {
		tempdir.Remove(o.Dir)
	}
	if o.unlock != nil {
		o.unlock()
	}
	if o.remote != nil {
		o.remote.Close()
	}
	*o = Output{}
}

// fetchTimeout bounds the copy of a model. It leaves time to start again after this machine was offline.
const fetchTimeout = 30 * time.Minute

// Save puts the model and the report of a job that is done into an output. It does so also if the
// events could not be written, and returns that error afterwards: the model matters more.
func (c *Client) Save(to *Output, id string, outcome *parleyv1.Outcome, log *EventWriter, force bool) (*artifact.Report, error) {
	report := new(artifact.Report)
	if err := json.Unmarshal(outcome.GetReport(), report); err != nil {
		return nil, fmt.Errorf("report of job %s: %w", id, err)
	}
	output := to.location()
	err := c.reportCopying(id, func() error { return c.save(to, id, outcome.GetModel(), report, force) })
	if err != nil {
		return nil, fmt.Errorf("job %s is done, but its %w to %s: %w", id, ErrUnsaved, output, err)
	}
	if log.Err != nil {
		return nil, fmt.Errorf("job %s is done and its model is in %s, but its events there are incomplete: %w", id, output, log.Err)
	}
	return report, nil
}

// Rescue writes the model and the report of a job to a new directory in the first of some parents that can take them,
// and returns that directory, or "". It is for a cluster that is about to end, after Save has failed.
func (c *Client) Rescue(id string, outcome *parleyv1.Outcome, parents ...string) string {
	report := new(artifact.Report)
	if json.Unmarshal(outcome.GetReport(), report) != nil {
		return ""
	}
	for _, parent := range parents {
		dir, err := os.MkdirTemp(parent, "rescued-"+id+"-")
		if err != nil {
			continue
		}
		if c.save(&Output{Dir: dir}, id, outcome.GetModel(), report, false) == nil {
			return dir
		}
		os.RemoveAll(dir)
	}
	return ""
}

// reportCopying calls save, and keeps the coordinator informed if the job waits for this client. A report that
// does not arrive only gives the job a warning.
func (c *Client) reportCopying(id string, save func() error) error {
	if id != c.copies {
		return save()
	}
	jobs := c.jobs() // save may reconnect
	saved := make(chan error)
	go func() { saved <- save() }()
	request := &parleyv1.CopyingRequest{Job: id}
	for {
		select {
		case <-time.After(2 * time.Second):
			ctx, cancel := context.WithTimeout(context.Background(), connectTimeout)
			_, _ = jobs.Copying(ctx, request)
			cancel()
		case err := <-saved:
			request.Ended = true
			if err != nil {
				request.Error = strings.ToValidUTF8(err.Error(), "?")
			}
			_ = c.callWithFailover(context.Background(), connectTimeout, func(ctx context.Context) error {
				_, err := c.jobs().Copying(ctx, request)
				return err
			})
			return err
		}
	}
}

// ErrUnsaved is in the error of Save if the output lacks the model or the report.
var ErrUnsaved = errors.New("results could not be written")

func (c *Client) save(to *Output, id, node string, report *artifact.Report, force bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	defer cancel()
	if report.Stream != nil && report.Publication.Rejected() {
		return c.saveRejected(ctx, to, id, node, report)
	}
	model, err := c.fetchVerified(ctx, id, node, to, report, force || to.Versions != nil)
	if err != nil {
		return err
	}
	if to.Versions != nil {
		return to.submitVersion(ctx, model, report, force)
	}
	err = diskspace.Retry(to.Dir, func() error { return artifact.WriteReport(to.Dir, report) })
	if err != nil {
		return err
	}
	return to.upload(ctx)
}

// fetchVerified copies the model of a job into to.Dir/model, and checks that it is the one of the report.
func (c *Client) fetchVerified(ctx context.Context, id, node string, to *Output, report *artifact.Report,
	force bool) (model *artifact.Model, err error) {
	err = diskspace.Retry(to.Dir, func() (err error) {
		model, err = c.fetchRest(ctx, id, node, to.Dir, force, to.early.take())
		return err
	})
	if err == nil && model.SHA256() != report.ModelSHA256 {
		err = fmt.Errorf("the downloaded model has SHA-256 %s, but the job reported %s", model.SHA256(), report.ModelSHA256)
	}
	return model, err
}
