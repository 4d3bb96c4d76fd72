package datashard

import (
	"context"
	"errors"
	"slices"

	"parley/datashard/columnuse"
	"parley/datashard/location"
	"parley/internal/param"
)

// This file reads the files of a running job a second time, with the preprocessing of another model. A job that
// publishes versions needs that to measure the current version on the same rows as its new model.
//
// predict/offline is the caller. Of a Source, Spec and Fitted define the features, Select and Keep name the columns
// that are read and returned, and Classes is the file that defines the classes. Partition keys are the keys of
// key=value directories, which become columns.

// Reread reads some files of a scanner again, as a trained model reads them. It takes the very files that the scanner
// has listed, from number first to before number end, so files that have arrived since do not matter. The argument
// model is the Source with which that model would read data. Only the fields that depend on the model are taken from
// it: its features, and the columns to keep.
//
// All is read in this process. release frees the result, which must happen before the scanner is closed. The error is
// Corrupt if a local file has changed since it was listed.
func (sc *Scanner) Reread(ctx context.Context, model Source, first, end int) (_ *Loader, release func(), err error) {
	source := *sc.source
	source.Spec = model.Spec
	source.Fitted = model.Fitted
	source.Select = model.Select
	source.Classes = model.Classes
	source.Keep = model.Keep
	// Evaluation says that the rows are read to measure the model, and Unlabeled that they may lack labels.
	source.Evaluation = model.Evaluation
	source.Unlabeled = model.Unlabeled
	// The rows are read once and in this process, so the hints for training do not apply. LocalHash allows a
	// faster hash of the data, since no other node compares it.
	source.LocalHash = true
	source.ReadOnce = false
	source.ShortRuns = false
	source.InOrder = false
	source.ByRuns = false

	l := *sc.listing
	l.source = &source
	// Names are matched as in the job, which must find the same rows again.
	l.policy = columnuse.NewPolicy(source.request(), sc.listing.policy.MatchesNames)
	// Without Blocks and Peers, nothing is cached on disk or fetched from other trainers.
	o := &sc.listing.options
	l.options = Options{TempDir: o.TempDir, Remote: o.Remote, Uploads: o.Uploads, Permit: o.Permit}.withDefaults()
	l.access = l.options.access()
	l.files = slices.Clone(sc.listing.files[first:end])
	for i := range l.files {
		f := &l.files[i]
		// A stamp has the inode, size and change time that a local file had when it was listed. Other files have none.
		if f.Stamp != (location.Stamp{}) && !f.IsUnchanged() {
			return nil, nil, param.Errorf(param.Corrupt, "%s has changed while the job was running: run it again",
				f.Path)
		}
		if f.AllKeys != nil { // the model may select other partition keys than the job
			f.Keys, f.Values = f.AllKeys, f.AllValues
		}
	}
	l.selectKeys()

	again, err := NewScanner(ctx, &l)
	if err != nil {
		return nil, nil, err
	}
	var rows *Loader
	if err = again.openAll(ctx); err == nil {
		// Describe scans the rows in this process, and returns the loader of their shards.
		rows, err = again.Describe(ctx)
	}
	// Scanner.Close would also close the files, which belong to sc.
	if err != nil {
		return nil, nil, errors.Join(err, again.splits.close())
	}
	return rows, func() { _ = again.splits.close() }, nil
}
