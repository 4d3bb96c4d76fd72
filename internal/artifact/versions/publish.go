package versions

// This file has the steps of a publication. The first one commits it: once the directory of the version is complete, it
// is the current one. If the later steps are interrupted, Settle finishes them.

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"

	"parley/internal/artifact"
	"parley/internal/param"
)

// Entry is a model on this machine, with what is stored beside it in a version or in the rejected directory.
type Entry struct {
	Model  *artifact.Model
	Report *artifact.Report
	// Logs is the directory that has its logFiles, or "". A stream has none, since its log goes on after a publication.
	Logs string
}

// logFiles are the files of a job's output that describe the run of one model, apart from the report.
var logFiles = []string{artifact.JobFile, artifact.EventsFile, artifact.QuarantineFile, artifact.FoldsFile}

// publish makes an entry the given version, and deletes all but the newest keep versions. isWritten says that its
// directory is complete already.
func (o *Output) publish(ctx context.Context, e Entry, version int, isWritten bool, keep int) error {
	if err := o.lease.check(ctx); err != nil {
		return err
	}
	if !isWritten {
		if err := o.write(ctx, nameOf(version), e); err != nil {
			return err
		}
	}
	if err := o.install(ctx, e); err != nil {
		return err
	}
	return o.prune(ctx, keep)
}

// prune deletes all but the newest keep versions, and the optimizer states that no rollback can use. With 0 it keeps all.
func (o *Output) prune(ctx context.Context, keep int) error {
	complete, files, err := o.list(ctx)
	if err != nil || keep == 0 || len(complete) == 0 {
		return err
	}
	oldest, newest := complete[max(0, len(complete)-keep)], complete[len(complete)-1]
	for n, names := range files {
		if n >= oldest {
			continue
		}
		if err := o.removeUnpinned(ctx, n, names); err != nil {
			return err
		}
	}
	return o.removeStates(ctx, func(n int) bool { return n < oldest || n <= newest-artifact.RecentVersions })
}

// Settle brings an output into the state that a publication leaves. It finishes one that was interrupted. If a job
// without run.publish has written the output's model, that becomes the next version, whose number is returned. Otherwise
// adopted is 0. An output that is in order is not changed. The caller holds the lock.
func (o *Output) Settle(ctx context.Context) (adopted int, err error) {
	o.removeLeftovers()
	complete, err := o.Numbers(ctx)
	if err != nil {
		return 0, err
	}
	own, err := o.read(ctx, path.Join(artifact.ModelDir, artifact.ModelFile))
	if err != nil {
		return 0, err
	}
	copyOf, err := o.versionWith(ctx, own, complete)
	if err != nil {
		return 0, err
	}
	if own != nil && copyOf == 0 {
		adopted, err = o.adopt(ctx, nextNumber(complete))
		if len(complete) == 0 || param.KindOf(err) != param.Corrupt { // else it may be a damaged copy of the newest
			return adopted, err
		}
	}
	if len(complete) == 0 {
		return 0, nil
	}
	newest := complete[len(complete)-1]
	return 0, o.finish(ctx, newest, copyOf == newest)
}

func nextNumber(complete []int) int {
	if len(complete) == 0 {
		return 1
	}
	return complete[len(complete)-1] + 1
}

// versionWith returns the newest of some versions whose model.json has this text, or 0.
func (o *Output) versionWith(ctx context.Context, modelFile []byte, versions []int) (int, error) {
	if modelFile == nil {
		return 0, nil
	}
	for _, n := range slices.Backward(versions) {
		text, err := o.read(ctx, path.Join(nameOf(n), artifact.ModelFile))
		if err != nil || bytes.Equal(text, modelFile) {
			return n, err
		}
	}
	return 0, nil
}

// adopt publishes the output's own model as a version.
func (o *Output) adopt(ctx context.Context, version int) (int, error) {
	e, release, err := o.fetch(ctx, artifact.ModelDir, ".")
	if err != nil {
		return 0, fmt.Errorf("the model in %s cannot be kept as version %d, so remove it: %w", o, version, err)
	}
	defer release()
	e.Report.Stream = nil // it is not the state of a stream that can be continued
	e.Report.Publication = &artifact.Publication{Adopted: true}
	return version, o.publishAs(ctx, e, version, 0)
}

// finish takes the steps of the newest version's publication that are missing. isInstalled says that the output's own
// model is a copy of it.
func (o *Output) finish(ctx context.Context, version int, isInstalled bool) error {
	report, err := o.Report(ctx, version)
	if err != nil && param.KindOf(err) != param.Corrupt {
		return err
	}
	keep := 0
	if err == nil && report.Publication != nil { // the report of a stream's output goes on after the version's
		keep = report.Publication.Keep
		own, err := o.reportIn(ctx, ".")
		if err != nil && param.KindOf(err) != param.Corrupt {
			return err
		}
		isInstalled = isInstalled && err == nil && own.Publication != nil && own.Publication.Version == version
	}
	if !isInstalled {
		e, release, err := o.fetch(ctx, nameOf(version), nameOf(version))
		if err != nil {
			return fmt.Errorf("version %d, the current one: %w", version, err)
		}
		defer release()
		if err := o.install(ctx, e); err != nil {
			return err
		}
	}
	return o.prune(ctx, keep)
}
