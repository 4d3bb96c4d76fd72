// Package rollback lists the versions of an output, and changes the current one by hand (docs/adr/0064-versions.md). The
// command line and the package parley call it.
//
// [Run] publishes an earlier version again, and [Promote] any model. Neither deletes a version, so another rollback undoes
// them. For a version of a stream, Run first writes its checkpoint as the first one of a new lineage, which the next job
// continues (docs/adr/0041-streams.md).
package rollback

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"syscall"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/node"
)

// Request describes a rollback.
type Request struct {
	Output string // an absolute path, or an s3:// URL
	To     int
	// Start is where training continues: latest, a time, or "" for after the rows of the version.
	Start job.Start
	// Source replaces data.train.path, which may have moved and is stored without its secrets.
	Source string
	Remote *node.Remote
	Warn   func(message string)
}

// rollback is a call of Run.
type rollback struct {
	Request
	output *versions.Output
	record artifact.StreamRollback
	// current is the number of the version that the rollback replaces.
	current int

	model   *artifact.Model // of version To
	report  *artifact.Report
	adapted bool            // as in artifact.StreamVersion
	newest  *artifact.Model // of the newest version, or model if that cannot be read

	job         *job.Job
	store       checkpoint.Store
	checkpoints []storedCheckpoint // in store, oldest first
}

// storedCheckpoint is a complete checkpoint of a stream job.
type storedCheckpoint struct {
	checkpoint.Entry
	*coordinator.StreamCheckpoint
	store checkpoint.Store
}

// Result describes a rollback. Of a version that no stream has published, it has only Time, To and Version.
type Result struct {
	artifact.StreamRollback
	OfStream bool `json:"-"`
}

// Run rolls an output back, and returns what the reports record of that. If it is interrupted, it can be repeated.
func Run(ctx context.Context, request Request) (*Result, error) {
	r := &rollback{Request: request}
	r.record = artifact.StreamRollback{Time: time.Now().UTC().Round(time.Millisecond), To: r.To, Start: string(r.Start)}
	if err := r.openOutput(ctx); err != nil {
		return nil, err
	}
	unlock, err := r.output.Lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	ofStream, err := r.readVersion(ctx)
	if err != nil {
		return nil, err
	}
	if ofStream {
		err = r.rewindStream(ctx)
	} else {
		err = r.republish(ctx)
	}
	return &Result{r.record, ofStream}, err
}

// republish rolls back to a version that has no state besides its model.
func (r *rollback) republish(ctx context.Context) (err error) {
	if r.Start != "" || r.Source != "" {
		return param.Errorf(param.Invalid, "--start and --source are only for streams, but no stream has published version "+
			"%d of %s: omit them", r.To, r.output)
	}
	if _, err := checkNoStream(ctx, r.output, r.Output, r.Remote); err != nil {
		return err
	}
	r.record.Version, err = r.output.Republish(ctx, r.To)
	return err
}

// rewindStream rolls back to a version of a stream, with its optimizer state and its offsets.
func (r *rollback) rewindStream(ctx context.Context) error {
	model, release, err := r.openVersion(ctx, r.To)
	if err != nil {
		return err
	}
	defer release()
	r.model, r.newest = model, model
	r.adapted = r.report.Stream.Newest().Adapted
	if newest, release, err := r.openVersion(ctx, r.current); err == nil {
		release()                                                  // only its description is used
		if j, err := newest.MadeBy(); err != nil || j.IsStream() { // a promoted model says nothing about the stream
			r.newest = newest
		}
	}
	if err := r.openCheckpoints(ctx); err != nil {
		return err
	}
	from, err := r.chooseCheckpoint(ctx)
	if err == nil {
		err = r.reposition(ctx, from.StreamCheckpoint)
	}
	if err == nil {
		err = r.commit(ctx, from)
	}
	if err == nil {
		r.warn()
	}
	return err
}

func (r *rollback) warn() {
	if r.adapted {
		r.Warn(fmt.Sprintf("version %d had adapted to rows that failed run.publish.require: if they are wrong, choose an earlier one", r.To))
	}
	if r.record.OptimizerReset {
		r.Warn("only the weights of that version were kept, so training continues as after model.init")
	}
	if r.record.OptimizerReset && r.Start == "" && r.report.Stream.Pending > 0 {
		r.Warn("part of its last segment may be learned again, unless you give --start")
	}
}

// openStore opens a directory or a URL. A rollback may take the room on a disk that checkpoints leave free, since a bad
// model is in service until it succeeds.
func (r *rollback) openStore(path string) (checkpoint.Store, error) {
	store, err := r.Remote.Checkpoints(path)
	return checkpoint.UsingReserve(store), err
}

func (r *rollback) openOutput(ctx context.Context) (err error) {
	r.output, err = versions.Open(r.Output, r.openStore)
	if err != nil {
		return err
	}
	list, err := r.output.List(ctx)
	kept := list.Complete
	switch {
	case err != nil:
		return err
	case len(kept) == 0:
		return noVersions(r.output)
	case !slices.Contains(kept, r.To):
		return param.Errorf(param.Invalid, "%s has no version %d: choose one from %d to %d. run.publish.keep says how many are kept",
			job.Location(r.Output), r.To, kept[0], kept[len(kept)-1])
	}
	return nil
}

// readVersion reads the report of version To, and reports whether a stream has published it.
func (r *rollback) readVersion(ctx context.Context) (ofStream bool, err error) {
	list, err := r.output.List(ctx) // they may have changed before the lock was taken
	if err != nil {
		return false, err
	}
	r.current = list.Current()
	r.record.Version = list.Next()
	r.report, err = r.output.Report(ctx, r.To)
	return err == nil && r.report.Stream != nil, err
}

func (r *rollback) openVersion(ctx context.Context, version int) (m *artifact.Model, release func(), err error) {
	dir, release, err := r.Remote.Model(ctx, artifact.VersionPath(r.Output, version), "")
	if err != nil {
		return nil, nil, err
	}
	m, err = artifact.Verify(dir)
	if err != nil {
		release()
	}
	return m, release, err
}

// openCheckpoints finds the job and its checkpoints, and checks that it is stopped.
func (r *rollback) openCheckpoints(ctx context.Context) (err error) {
	err = json.Unmarshal(r.newest.Job, &r.job)
	if err != nil {
		return err
	}
	owner := checkpoint.OwnerOf(r.newest.Job)
	location := r.job.Run.Checkpoint.To
	if owner.InOutput() { // which may have been moved
		location = job.DefaultCheckpoints(r.Output)
	} else if r.job.Output != r.Output { // a copy must not change the checkpoints of the original
		return param.Errorf(param.Invalid, "the checkpoints in %s belong to the output %s: give that path", location, r.job.Output)
	}
	r.store, err = r.openStore(location)
	if err != nil {
		return err
	}
	r.checkpoints, err = listCheckpoints(ctx, r.store, owner)
	if n := len(r.checkpoints); n > 0 {
		last := r.checkpoints[n-1]
		r.record.DiscardedRows = max(0, last.Rows()-r.report.Rows)
		r.job, err = job.Decode(last.Manifest.Spec)
	}
	if err != nil {
		return err
	}
	return r.checkStopped(ctx)
}

func (r *rollback) checkStopped(ctx context.Context) error {
	return checkpoint.CheckStopped(ctx, r.store, checkpoint.OwnerOf(r.job.Public().Canonical()))
}

func listCheckpoints(ctx context.Context, store checkpoint.Store, owner checkpoint.Owner) (all []storedCheckpoint, err error) {
	entries, err := checkpoint.OfStream(ctx, store, owner)
	for _, e := range entries {
		if c, err := coordinator.DecodeStreamCheckpoint(e.Manifest.Extra); err == nil { // a job skips the others too
			all = append(all, storedCheckpoint{e, c, store})
		}
	}
	return all, err
}

// chooseCheckpoint returns the checkpoint that the version was saved from. If that is gone, it returns the newest one,
// for its features, and sets OptimizerReset.
func (r *rollback) chooseCheckpoint(ctx context.Context) (storedCheckpoint, error) {
	store, err := r.output.State(r.To)
	if err != nil {
		return storedCheckpoint{}, err
	}
	kept, err := listCheckpoints(ctx, store, checkpoint.Owner{})
	if err != nil {
		return storedCheckpoint{}, err
	}
	for _, c := range slices.Concat(kept, r.checkpoints) {
		// A run that has found no new rows may have added empty rounds, and replaced the checkpoint by a later one.
		if c.Lineage().Equal(r.report.Stream.Began) && uint64(c.Manifest.Version) >= r.report.Rounds && c.Rows() == r.report.Rows {
			r.report.Rounds = uint64(c.Manifest.Version)
			r.record.OptimizerReset = c.Manifest.Version == 0
			return c, nil
		}
	}
	a, b := r.model, r.newest
	sameFeatures := a.Kind == b.Kind && a.Columns == b.Columns && a.Files[artifact.TransformFile] == b.Files[artifact.TransformFile]
	n := len(r.checkpoints)
	if n == 0 || !sameFeatures && !r.checkpoints[n-1].Lineage().Equal(r.report.Stream.Began) {
		return storedCheckpoint{}, param.Errorf(param.Invalid, "no checkpoint with the features of version %d is left: "+
			"train with --force, model.init=%s/%s/%d and data.train.start", r.To, job.Location(r.Output), versions.Dir, r.To)
	}
	r.record.OptimizerReset = true
	return r.checkpoints[n-1], nil
}

// commit begins the new lineage. The checkpoint comes first: from then on no job continues the abandoned model.
func (r *rollback) commit(ctx context.Context, from storedCheckpoint) error {
	recent, err := r.output.Recent(ctx)
	if err != nil {
		return err
	}
	lineage := r.record.Time
	for _, v := range recent {
		lineage = coordinator.NextLineage(lineage, v.Began)
	}
	for _, c := range r.checkpoints {
		lineage = coordinator.NextLineage(lineage, c.Lineage())
	}
	s := r.report.Stream
	v := artifact.StreamVersion{Published: r.record.Time, Began: lineage, Rows: r.report.Rows, Metrics: s.Newest().Metrics, RollbackOf: r.To}
	s.Began = lineage
	s.NewRows = 0
	s.Offsets = r.record.ToOffsets
	s.Versions = append(recent, v)
	s.Rollbacks = append(s.Rollbacks, r.record)
	if err := r.checkStopped(ctx); err != nil { // check again: a job may have started while rows were counted
		return err
	}
	dir, err := r.writeCheckpoint(ctx, from)
	if err != nil {
		return fmt.Errorf("the checkpoint of version %d: %w", r.To, err)
	}
	p := versions.Publication{Model: r.model, Report: r.report, Checkpoints: r.store, Checkpoint: dir}
	_, err = r.output.Publish(ctx, p, math.MaxInt)
	return err
}

func (r *rollback) writeCheckpoint(ctx context.Context, from storedCheckpoint) (dir string, err error) {
	s, m := r.report.Stream, *from.Manifest
	if n := len(r.checkpoints); n > 0 { // parley resume runs the job as it was last submitted
		m.Spec = r.checkpoints[n-1].Manifest.Spec
	}
	m.Job = param.JobID(fmt.Sprintf("%s-%x", m.Name, s.Began.UnixMilli()))
	m.Run = string(m.Job)
	m.Created = s.Began
	m.Extra, err = from.Encode(s.Began, s.Rollbacks)
	if err != nil {
		return "", err
	}
	if r.record.OptimizerReset { // no part of round 0 is read, but a manifest needs one
		m.Version, r.report.Rounds = 0, 0
		m.Parts = make([]checkpoint.Part, 1)
		m.Parts[0], err = checkpoint.WritePart(ctx, r.store, checkpoint.Dir(m.Job, 0), 0, struct{}{}, nil)
	} else {
		m.Parts, err = checkpoint.CopyParts(ctx, r.store, from.store, from.Entry, m.Job)
	}
	if err != nil {
		return "", err
	}
	dir = checkpoint.Dir(m.Job, m.Version)
	return dir, checkpoint.Commit(ctx, r.store, dir, &m)
}

// History returns the versions of an output, which is an absolute path or an s3:// URL. It takes no lock, and changes
// nothing. The error is Invalid if the output has neither a version nor a rejected model.
func History(ctx context.Context, output string, remote *node.Remote) (*versions.History, error) {
	o, err := versions.Open(output, remote.Checkpoints)
	if err != nil {
		return nil, err
	}
	h, err := o.History(ctx)
	if errors.Is(err, syscall.ENOTDIR) || err == nil && len(h.Versions) == 0 && h.Rejected == nil {
		return nil, noVersions(o)
	}
	return h, err
}

func noVersions(o *versions.Output) error {
	return param.Errorf(param.Invalid, "%s has no published versions: give the output of a job with run.publish", o)
}
