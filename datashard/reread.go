package datashard

import (
	"context"
	"errors"
	"slices"

	"parley/datashard/columnuse"
	"parley/datashard/location"
	"parley/internal/param"
)

// Reread reads some files of a scanner again, as a trained model reads them. It takes the very files that the scanner
// has listed, from number first to before number end, so files that have arrived since do not matter. Of the source
// model it uses only what depends on the model: its features, and the columns to keep.
//
// All is read in this process. release frees the result, which must happen before the scanner is closed.
func (sc *Scanner) Reread(ctx context.Context, model Source, first, end int) (_ *Loader, release func(), err error) {
	source := *sc.source
	source.Spec = model.Spec
	source.Fitted = model.Fitted
	source.Select = model.Select
	source.Classes = model.Classes
	source.Keep = model.Keep
	source.Evaluation = model.Evaluation
	source.Unlabeled = model.Unlabeled
	source.LocalHash = true
	source.ReadOnce = false
	source.ShortRuns = false
	source.InOrder = false
	source.ByRuns = false

	l := *sc.listing
	l.source = &source
	// Names are matched as in the job, which must find the same rows again.
	l.policy = columnuse.NewPolicy(source.request(), sc.listing.policy.MatchesNames)
	o := &sc.listing.options
	l.options = Options{TempDir: o.TempDir, Remote: o.Remote, Uploads: o.Uploads, Permit: o.Permit}.withDefaults()
	l.access = l.options.access()
	l.files = slices.Clone(sc.listing.files[first:end])
	for i := range l.files {
		f := &l.files[i]
		if f.Stamp != (location.Stamp{}) && !f.IsUnchanged() {
			return nil, nil, param.Errorf(param.Corrupt, "%s has changed while the job was running: run it again", f.Path)
		}
		if f.AllKeys != nil {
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
		rows, err = again.Describe(ctx)
	}
	// Scanner.Close would also close the files, which belong to sc.
	if err != nil {
		return nil, nil, errors.Join(err, again.splits.close())
	}
	return rows, func() { _ = again.splits.close() }, nil
}
