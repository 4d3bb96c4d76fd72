package datashard

import (
	"context"
	"slices"
	"sync"

	"parley/internal/batch"
	"parley/internal/datastats"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/table"
)

// Fit reads the rows of one unit of the manifest that Scan made (given with Use)
// and returns what must be known of them: what features are fitted to, labels, and
// the bad rows, of which at most limit are described. Units are read anywhere and
// in any order; internal/datastats adds up the parts.
func (d *Dataset) Fit(ctx context.Context, unit plan.Unit, limit int64) (*datastats.UnitStats, error) {
	v := d.usedView()
	if v == nil {
		return nil, param.Errorf(param.Invalid, "%s: fit unit %d: not scanned yet", d.source.Path, unit.Number)
	}
	part := &datastats.UnitStats{Fit: v.plan.NewFit()}
	shards := unit.Shards(v.manifest)
	if len(shards) == 0 {
		return part, nil
	}
	add := func(r *rowParser, run rowRun) { part.Fit.Add(&r.table, r.locateRows(run)) }
	var split *splitFit
	if v.manifest.Folds != nil {
		split = d.newSplitFit(v, unit, part)
		add = split.add
	}
	step := v.shardsPerBlock
	if d.format == typedFormat { // whose blocks do not end where shards do
		step = len(shards)
	}
	for some := range slices.Chunk(shards, step) {
		var bad []plan.BadRow
		var err error
		room := max(0, limit-int64(len(part.Bad)))
		if d.format.sparse {
			bad, err = d.fitBlock(ctx, v, int(some[0].ID)/step, part.Fit)
		} else {
			bad, err = d.fitCells(ctx, v, some, add, room)
		}
		if err != nil {
			return nil, err
		}
		part.Bad = append(part.Bad, bad[:min(int64(len(bad)), room)]...)
	}
	if split != nil {
		split.finish(shards)
	}
	return part, nil
}

// fitBlock parses a block of a sparse format. Its rows are those that Load will
// give, unless features are made of them: so they are kept, unless other trainers will learn from them.
func (d *Dataset) fitBlock(ctx context.Context, v *manifestView, n int, fit *feature.Fit) ([]plan.BadRow, error) {
	block, bad, err := d.parseBlock(ctx, v, n, fit, new(batch.CSR))
	if err == nil && !d.plan.NeedsFit() && !v.shared {
		v.cache.put(n, block)
		rows := make([]int64, len(bad))
		for i, b := range bad {
			rows[i] = b.Row
		}
		d.keepBlock(v, n, block, rows)
	}
	return bad, err
}

// fitCells parses consecutive shards of a format with columns, and describes up to limit bad rows.
func (d *Dataset) fitCells(ctx context.Context, v *manifestView, shards []plan.Shard, add func(*rowParser, rowRun), limit int64) (bad []plan.BadRow, err error) {
	r := v.readers.Get().(*rowParser)
	defer v.readers.Put(r)
	first, last := shards[0].FirstRow, shards[len(shards)-1]
	err = v.locator.runs(ctx, first, last.FirstRow+last.Rows-first, &r.buffer, func(run rowRun) error {
		if err := r.cells(run, v.plan.Want()); err != nil {
			return err
		}
		add(r, run)
		for _, b := range r.table.Bad[:min(int64(len(r.table.Bad)), limit-int64(len(bad)))] {
			bad = append(bad, run.badRow(&r.at, b))
		}
		return nil
	})
	return bad, err
}

// Describe scans the dataset, fits all that must be known, and makes the dataset
// load by the manifest, which it returns: what a cluster does in several steps.
// The errors are those of Scan, and *datastats.QualityError for rows or columns
// that are not what quality asks for.
func (d *Dataset) Describe(ctx context.Context) (*plan.Manifest, error) {
	return d.DescribeAs(ctx, nil)
}

// DescribeAs is Describe for data that belongs to another dataset, as a test set belongs to a
// training set: its rows are transformed as in the manifest like.
func (d *Dataset) DescribeAs(ctx context.Context, like *plan.Manifest) (*plan.Manifest, error) {
	m, findings, err := d.Findings(ctx, like)
	switch {
	case err != nil:
		return nil, err
	case findings != nil && like != nil:
		m, err = findings.Test(m, like)
	case findings != nil:
		m, err = findings.Train(m)
	}
	if err != nil {
		return nil, err
	}
	return m, d.Use(m)
}

// ScanAs is Scan for data that belongs to the dataset with the manifest like, which may be nil.
func (d *Dataset) ScanAs(ctx context.Context, like *plan.Manifest) (*plan.Manifest, error) {
	m, err := d.Scan(ctx)
	if err != nil || like == nil {
		return m, err
	}
	return m, d.ReadLike(m, like)
}

// ReadLike makes the manifest of a scan read its rows like those of the training data.
func (d *Dataset) ReadLike(m, like *plan.Manifest) error {
	m.ZeroBased, m.Label, m.Read = like.ZeroBased, like.Label, like.Read
	if m.Label != "" && !slices.Contains(d.names, m.Label) {
		return param.Errorf(param.Invalid, "%s: has no column %s, which is the label in the training data: evaluation needs labeled rows (the columns are %s)", d.source.Path, table.Quote(m.Label), nameList(d.names))
	}
	return nil
}

// Findings scans the dataset and, if it needs fitting, fits all units in parallel; otherwise there
// are no findings. If the rows show that columns must be parsed differently, it reads them again.
// The manifest is that of ScanAs.
func (d *Dataset) Findings(ctx context.Context, like *plan.Manifest) (*plan.Manifest, *datastats.Collector, error) {
	m, err := d.ScanAs(ctx, like)
	if err != nil || !d.NeedsFit(m) {
		return m, nil, err
	}
	if like == nil && d.source.Spec.Split != nil {
		if m, err = d.findFolds(ctx, m); err != nil {
			return nil, nil, err
		}
	}
	findings, err := d.findings(ctx, m)
	if err != nil || m.Read != nil {
		return m, findings, err
	}
	read, fits := findings.Readings()
	if fits {
		return m, findings, nil
	}
	m.Read = read
	findings, err = d.findings(ctx, m)
	return m, findings, err
}

// findings fits all units as a manifest of Scan says.
func (d *Dataset) findings(ctx context.Context, m *plan.Manifest) (*datastats.Collector, error) {
	if err := d.Use(m); err != nil {
		return nil, err
	}
	findings, err := datastats.New("", d.source.Spec, m)
	if err != nil {
		return nil, err
	}
	var adding sync.Mutex // parts are added as they come, so that few are in memory
	err = inParallel(ctx, plan.Units(len(m.Shards)), func(ctx context.Context, i int) error {
		part, err := d.Fit(ctx, plan.Unit{Number: i}, datastats.Limit(d.source.Spec))
		if err != nil {
			return err
		}
		adding.Lock()
		defer adding.Unlock()
		return findings.Add(part)
	})
	return findings, err
}
