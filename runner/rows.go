package runner

// This file finds out whether the rows of a job are still those of an earlier run, without training.

import (
	"context"
	"errors"

	"parley/datashard"
	"parley/datashard/connector/stage"
	"parley/internal/artifact"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/node"
)

// presentRows are the datasets of a job as this machine finds them now. Each is listed and scanned at most once, and only
// when that is needed. The caller closes them.
type presentRows struct {
	job         *job.Job
	remote      *node.Remote
	train, test presentDataset
}

type presentDataset struct {
	scanner *datashard.Scanner
	hash    artifact.RowsHash
	err     error // of listing or scanning
}

func (r *run) presentRows(j *job.Job) *presentRows {
	return &presentRows{job: j, remote: r.storage.Remote()}
}

// readAs has the rows read for the model of an earlier run of the job, which may be nil. It has no effect once they are
// listed.
func (p *presentRows) readAs(trained *job.Job) { p.job = withModuleOf(p.job, trained) }

// withModuleOf returns a job with the description of its own model, if an earlier job has the same code. Only that code
// could tell which columns are vectors, and the hash of the rows depends on it.
func withModuleOf(j, trained *job.Job) *job.Job {
	if trained == nil || trained.Model.Module == nil || trained.Model.CodeSHA256 != j.Model.CodeSHA256 {
		return j
	}
	return j.WithModule(trained.Model.Module, j.Model.CodeSHA256)
}

// hashedSource returns a source whose rows have the hash that the job gives them.
func hashedSource(s job.Source, j *job.Job) datashard.Source {
	source := stage.DatasetSource(s, &j.Data)
	if j.Model.About().RunsCode {
		source.Spec = datastats.SpecFor(j)
	}
	return source
}

// close releases the files. Further calls do nothing.
func (p *presentRows) close() {
	if p.remote == nil {
		return
	}
	for _, d := range []presentDataset{p.train, p.test} {
		if d.scanner != nil {
			d.scanner.Close()
		}
	}
	p.remote.Close()
	*p = presentRows{}
}

// errStaged says that rows exist as files only once a trainer has staged them.
var errStaged = errors.New("the rows of a database or a command are read only by the job")

func (p *presentRows) list(ctx context.Context, d *presentDataset, s job.Source) error {
	if d.scanner != nil || d.err != nil {
		return d.err
	}
	if _, isCommand := s.Path.Command(); isCommand || s.Path.IsStore() {
		d.err = errStaged
	} else if s.Catalog != "" {
		var table *plan.TableVersion
		table, d.err = stage.Locate(ctx, s)
		s = table.Pin(s)
	}
	if d.err == nil {
		options := datashard.Options{Remote: p.remote, CacheBytes: -1}
		d.scanner, d.err = datashard.Start(ctx, hashedSource(s, p.job), options)
	}
	return d.err
}

func (p *presentRows) hash(ctx context.Context, d *presentDataset, s job.Source) (artifact.RowsHash, error) {
	if err := p.list(ctx, d, s); err != nil || d.hash.Cells != "" {
		return d.hash, err
	}
	scan, err := d.scanner.Scan(ctx)
	if d.err = err; err == nil {
		d.hash = rowsHashOf(scan.Manifest)
	}
	return d.hash, d.err
}

func rowsHashOf(m *plan.Manifest) artifact.RowsHash {
	return artifact.RowsHash{Cells: m.SHA256, Partitions: m.PartitionsSHA256}
}

// window returns the window of the training data. It is nil if that has no partitions, or cannot be listed from here.
func (p *presentRows) window(ctx context.Context) *plan.Window {
	if p.list(ctx, &p.train, p.job.Data.Train) != nil {
		return nil
	}
	return p.train.scanner.Listing().Window()
}

// match reports whether the job of a report has had these rows. On a new day the windows differ, so no row is read. The
// error says why this machine cannot tell.
func (p *presentRows) match(ctx context.Context, earlier *artifact.Report) (bool, error) {
	data := &p.job.Data
	if err := p.list(ctx, &p.train, data.Train); err != nil {
		return false, err
	}
	if earlier.Window != nil && earlier.Window.String() != p.window(ctx).String() { // releases up to 0.6.0 report none
		return false, nil
	}
	hash, err := p.hash(ctx, &p.train, data.Train)
	if err != nil || !hash.Matches(earlier.TrainingRows()) {
		return false, err
	}
	if data.Test == nil || earlier.TestSHA256 == "" {
		return true, nil
	}
	hash, err = p.hash(ctx, &p.test, *data.Test)
	return err == nil && hash.Matches(earlier.TestRows()), err
}
