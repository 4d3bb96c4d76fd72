package datashard

import (
	"context"
	"sync"

	"parley/internal/feature/datastats"
	"parley/internal/linalg/parallel"
	"parley/internal/plan"
)

// This file runs the scan and all passes of the fit in one process, for commands and tests that have no cluster. A job
// does the same steps with the coordinator and its trainers. The rows are read in units, which are fixed groups of
// shards, and the datastats.Collector that merges their statistics is called the findings.
//
// The scan counts the rows, and gives the first manifest. The fit reads all rows to learn the preprocessing, such as
// column types, categories and means, and gives the final one. A Fitter reads the rows as the manifest says, so each
// further pass gets a manifest with what the earlier ones have found. data.split divides the rows into folds, for
// training or held out, by the values of some columns. Its boundaries must be known before the fit.

// Describe scans and fits the dataset in this process, and returns the loader of the final manifest. The errors are
// those of Scan, and *datastats.QualityError if the data violates data.quality.
func (sc *Scanner) Describe(ctx context.Context) (*Loader, error) { return sc.DescribeAs(ctx, nil) }

// DescribeAs is Describe for test data, whose rows are transformed like those of the training manifest like. If that is
// nil, it is the same as Describe.
func (sc *Scanner) DescribeAs(ctx context.Context, like *plan.Manifest) (*Loader, error) {
	m, findings, err := sc.Findings(ctx, like)
	switch {
	case err != nil:
		return nil, err
	// Test and Train turn the statistics into the final manifest. Without findings, that of the scan is final.
	case findings != nil && like != nil:
		m, err = findings.Test(m, like)
	case findings != nil:
		m, err = findings.Train(m)
	}
	if err != nil {
		return nil, err
	}
	return sc.Loader(ctx, m, nil)
}

// Findings returns the manifest of a scan and the statistics of all rows, which are nil if no fit is needed. like is
// the training manifest, or nil. If the rows show that columns must be parsed differently, they are read again.
func (sc *Scanner) Findings(ctx context.Context, like *plan.Manifest) (*plan.Manifest, *datastats.Collector, error) {
	scan, err := sc.Scan(ctx)
	if err != nil {
		return nil, nil, err
	}
	m := scan.Manifest
	if like != nil {
		err = scan.ReadLike(like)
	} else if scan.NeedsFit() && sc.source.Spec.Split != nil {
		m, err = sc.findFolds(ctx, m)
	}
	// No fit is needed if the features follow from the job alone, or from a trained model.
	if err != nil || !scan.NeedsFit() {
		return m, nil, err
	}
	findings, err := sc.fitAll(ctx, m)
	if err != nil {
		return m, findings, err
	}
	// read has the type and notation that the rows show for each column, and fits says that the statistics are valid
	// under them. If not, as with decimal commas, a second pass reads the columns that way. m.Read is nil until that is
	// settled. That pass is also told which columns have markers, texts such as #DIV/0! among numbers or times that
	// count as missing values, and which labels differ only in case.
	if read, fits := findings.Readings(); !fits && m.Read == nil {
		m.Read = read
		findings.NextPass(m)
		findings, err = sc.fitAll(ctx, m)
	}
	for like == nil && err == nil && findings.HasNewCodes() {
		findings.NextPass(m)
		findings, err = sc.fitAll(ctx, m)
	}
	// A pass over training text may have been only a survey, which counts terms to choose stop words, stems and
	// phrases. AfterSurvey then returns the manifest of the next pass, and otherwise nil.
	for like == nil && err == nil {
		var next *plan.Manifest
		if next, err = findings.AfterSurvey(m); next == nil {
			break
		}
		m = next
		findings, err = sc.fitAll(ctx, m)
	}
	return m, findings, err
}

// fitAll makes one pass over all units of a manifest, and returns their merged statistics.
func (sc *Scanner) fitAll(ctx context.Context, m *plan.Manifest) (*datastats.Collector, error) {
	f, err := sc.Fitter(ctx, m)
	if err != nil {
		return nil, err
	}
	// SpecFor returns the job's feature settings. For test data it leaves out the ignored columns that are not there.
	findings, err := datastats.New("", sc.listing.policy.SpecFor(m.Names), m)
	if err != nil {
		return nil, err
	}
	fit := func(ctx context.Context, u plan.Unit) (*datastats.UnitStats, error) {
		// The limit is the number of bad rows that a unit describes.
		return f.Fit(ctx, u, datastats.Limit(sc.source.Spec))
	}
	return findings, mergeUnits(ctx, m.FitUnits(), findings.Add, fit)
}

// findFolds searches for the boundaries of data.split, which may take several passes, and returns the manifest with
// them.
func (sc *Scanner) findFolds(ctx context.Context, m *plan.Manifest) (*plan.Manifest, error) {
	search, err := datastats.NewFoldSearch(sc.source.Spec, m)
	if err != nil {
		return nil, err
	}
	for !search.Done() {
		f, err := sc.Fitter(ctx, search.Manifest(m))
		if err != nil {
			return nil, err
		}
		if err := mergeUnits(ctx, plan.Units(len(m.Shards)), search.Add, f.CountKeys); err != nil {
			return nil, err
		}
		if err := search.EndPass(); err != nil {
			return nil, err
		}
	}
	return search.Manifest(m), nil
}

// mergeUnits reads a number of units in parallel. It merges their results as they arrive, so that few are in memory.
// merge must give the same result in any order, as the merging of a fit's statistics does.
func mergeUnits[T any](ctx context.Context, units int, merge func(T) error,
	read func(context.Context, plan.Unit) (T, error)) error {
	var merging sync.Mutex
	return parallel.Try(ctx, units, func(ctx context.Context, i int) error {
		result, err := read(ctx, plan.Unit{Number: i})
		if err != nil {
			return err
		}
		merging.Lock()
		defer merging.Unlock()
		return merge(result)
	})
}
