package versions

// This file has the steps of a publication. The first one commits it: once the directory of the version is complete, it
// is the current one. If the later steps are interrupted, Settle installs the version, and FinishPruning deletes old ones.
//
// The lock alone cannot protect a version, since its holder may stall right before a write, for longer than a lease. So
// a number is used only once, and no file of a version is ever replaced: see Output.write.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"parley/internal/artifact"
	"parley/internal/param"
)

// publish makes an entry the given version, and deletes all but the newest keep versions.
func (o *Output) publish(ctx context.Context, e Entry, version, keep int) error {
	stored, err := o.write(ctx, nameOf(version), e)
	if errors.Is(err, fs.ErrExist) {
		return o.overtakenError(version)
	}
	if err != nil {
		return err
	}
	return o.complete(ctx, stored, version, keep)
}

// complete takes the steps that follow the writing of a version.
func (o *Output) complete(ctx context.Context, e Entry, version, keep int) error {
	list, err := o.List(ctx)
	if err != nil {
		return err
	}
	if list.Current() != version {
		return o.overtakenError(version)
	}
	if err := o.install(ctx, e); err != nil {
		return fmt.Errorf("version %d is published, but not copied to %s/%s: %w", version, o, artifact.ModelDir, err)
	}
	return o.prune(ctx, list, keep)
}

func (o *Output) overtakenError(version int) error {
	return param.Errorf(param.Retryable, "another command has published to %s while this one was writing version %d: "+
		"run it again", o, version)
}

// prune deletes all but the newest keep versions, and the optimizer states that no rollback can use. With 0 it keeps all.
func (o *Output) prune(ctx context.Context, list artifact.VersionList, keep int) error {
	if keep == 0 || len(list.Complete) == 0 {
		return nil
	}
	oldest := list.Complete[max(0, len(list.Complete)-keep)]
	for _, n := range slices.Concat(list.Incomplete, list.Complete) {
		if n >= oldest {
			continue
		}
		if err := o.removeUnpinned(ctx, n); err != nil {
			return err
		}
	}
	return o.removeStates(ctx, func(n int) bool { return n < oldest || n <= list.Current()-artifact.RecentVersions })
}

// Settle makes the output's own model a copy of the current version, which it is not after an interrupted publication.
// If a job without run.publish has written that model, it becomes the next version instead, whose number is returned.
// Otherwise adopted is 0. Settle deletes no version, and does not change an output that is in order. The caller holds the
// lock.
func (o *Output) Settle(ctx context.Context) (adopted int, err error) {
	if adopted, err = o.adopt(ctx); adopted > 0 || err != nil {
		return adopted, err
	}
	return 0, o.installCurrent(ctx)
}

// adopt publishes the output's own model if it is foreign, so that the next publication does not destroy it. It returns
// the number of that version, or 0.
func (o *Output) adopt(ctx context.Context) (int, error) {
	list, err := o.List(ctx)
	if err != nil {
		return 0, err
	}
	o.removeLeftovers()
	if foreign, err := o.hasForeignModel(ctx, list); !foreign || err != nil {
		return 0, err
	}
	e, release, err := o.fetch(ctx, artifact.ModelDir, ".")
	if list.Current() > 0 && param.KindOf(err) == param.Corrupt { // it may be a damaged copy of the current version
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("the model in %s cannot be kept as version %d, so remove it: %w", o, list.Next(), err)
	}
	defer release()
	e.Report.Stream = nil // it is not the state of a stream that can be continued
	e.Report.Publication = &artifact.Publication{Adopted: true}
	return list.Next(), o.publishAs(ctx, e, list.Next(), 0)
}

// hasForeignModel reports whether the output has a model of its own that is no copy of a version.
func (o *Output) hasForeignModel(ctx context.Context, list artifact.VersionList) (bool, error) {
	own, err := o.read(ctx, path.Join(artifact.ModelDir, artifact.ModelFile))
	if err != nil || own == nil {
		return false, err
	}
	if list.Current() == 0 {
		return true, nil
	}
	if copyOf, err := o.versionWith(ctx, own, list.Complete); copyOf > 0 || err != nil {
		return false, err
	}
	// Someone may have deleted the version that it is a copy of. Then the report beside it still tells.
	report, err := o.reportIn(ctx, ".")
	if param.KindOf(err) == param.Corrupt {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	wasPublished := report.Publication != nil || report.Stream != nil
	return !wasPublished || report.ModelSHA256 != decodeModel(own).SHA256(), nil
}

// versionWith returns the newest of some versions whose model.json has this text, or 0.
func (o *Output) versionWith(ctx context.Context, modelFile []byte, versions []int) (int, error) {
	for _, n := range slices.Backward(versions) {
		text, err := o.read(ctx, path.Join(nameOf(n), artifact.ModelFile))
		if err != nil {
			return 0, err
		}
		if bytes.Equal(text, modelFile) {
			return n, nil
		}
	}
	return 0, nil
}

// installCurrent installs the current version, unless that has been done or there is none.
func (o *Output) installCurrent(ctx context.Context) error {
	list, err := o.List(ctx)
	version := list.Current()
	if err != nil || version == 0 {
		return err
	}
	if installed, err := o.isInstalled(ctx, version); installed || err != nil {
		return err
	}
	e, release, err := o.fetch(ctx, nameOf(version), nameOf(version))
	if err != nil {
		return fmt.Errorf("version %d, the current one: %w", version, err)
	}
	defer release()
	renumber(e.Report, version)
	return o.install(ctx, e)
}

// isInstalled reports whether the output's own model and report are those of a version.
func (o *Output) isInstalled(ctx context.Context, version int) (bool, error) {
	own, err := o.read(ctx, path.Join(artifact.ModelDir, artifact.ModelFile))
	if err != nil || own == nil {
		return false, err
	}
	if copyOf, err := o.versionWith(ctx, own, []int{version}); copyOf == 0 {
		return false, err
	}
	if !o.local() { // a command that has lost its lease may have deleted one more object
		names, err := o.store.List(ctx, artifact.ModelDir+"/")
		isMissing := func(name string) bool { return !slices.Contains(names, path.Join(artifact.ModelDir, name)) }
		if err != nil || slices.ContainsFunc(decodeModel(own).FileNames(), isMissing) {
			return false, err
		}
	}
	report, err := o.Report(ctx, version)
	if err != nil {
		return true, unlessCorrupt(err)
	}
	if report.Publication == nil { // the report of a stream's output goes on after the version's
		return true, nil
	}
	installed, err := o.reportIn(ctx, ".")
	if err != nil {
		return false, unlessCorrupt(err)
	}
	return installed.Publication != nil && installed.Publication.Version == version, nil
}

func unlessCorrupt(err error) error {
	if param.KindOf(err) == param.Corrupt {
		return nil
	}
	return err
}
