package datashard

import (
	"context"
	"encoding/json"
	"slices"

	"parley/internal/compat"
	"parley/internal/datastats"
	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/plan"
)

// assemble makes the manifest from the scans of all splits.
func (d *Dataset) assemble(ctx context.Context, splits []plan.Split, all *unitScan, holder string) (*plan.Manifest, error) {
	scanned := splits
	splits, scans, err := d.rescan(ctx, splits, all.Splits, holder)
	if err != nil {
		return nil, err
	}
	m := &plan.Manifest{Splits: splits, Files: make([]plan.File, len(d.files))}
	headers := d.addSplits(m, scans)
	if err := d.checkFiltered(m, scans); err != nil {
		return nil, err
	}
	if err := d.adopt(ctx, headers, d.fieldsOf(all.Fields)); err != nil {
		return nil, err
	}
	if err := d.checkRows(m); err != nil {
		return nil, err
	}
	if d.format.name == "libsvm" || d.format.name == "vw" { // which are scanned again only to fail
		if len(splits) != len(scanned) {
			return nil, param.Errorf(param.Corrupt, "%s: has changed while it was scanned: do not modify it while a job reads it, and restart the job", d.source.Path)
		}
		labels := new(labelCounts)
		labels.merge(&all.Labels, func(l plan.Label) (int, int64) { return splits[l.File].File, splits[l.File].Line + l.Line })
		m.Labels, m.MoreLabels, m.Least = labels.sorted(), labels.more, labels.least
	}
	m.Shards = plan.CutShards(m.Rows)
	if d.source.Legacy {
		if err := d.toLegacy(ctx, m); err != nil {
			return nil, err
		}
	}
	if err := d.addColumns(ctx, m); err != nil {
		return nil, err
	}
	return m, d.check(m)
}

// rescan scans the files again that could not be read in splits, or whose separator is not that of the
// first file. It returns the final splits and their scans.
func (d *Dataset) rescan(ctx context.Context, splits []plan.Split, scans []splitScan, holder string) ([]plan.Split, []splitScan, error) {
	byID := map[plan.SplitID]splitScan{}
	for i, s := range scans {
		byID[splits[i].SplitID] = s
	}
	splits = d.undivide(splits, func(id plan.SplitID) *fileHeader { return byID[id].header })
	scans = make([]splitScan, len(splits))
	var again []int
	for i, s := range splits {
		if scans[i] = byID[s.SplitID]; scans[i].header == nil {
			again = append(again, i)
		}
	}
	return splits, scans, inParallel(ctx, len(again), func(ctx context.Context, n int) error {
		s, err := d.decode(ctx, splits[again[n]].SplitID)
		if err == nil {
			scans[again[n]] = s.scan
			scans[again[n]].holder = holder
		}
		return err
	})
}

// addSplits completes the splits and the files of a manifest, and sums up their rows. It returns the
// header of each file.
func (d *Dataset) addSplits(m *plan.Manifest, scans []splitScan) []*fileHeader {
	var hash rowsHash
	var lines int64
	headers, distinct := make([]*fileHeader, len(d.files)), headerSet{}
	for i, scan := range scans {
		s := &m.Splits[i]
		f := &m.Files[s.File]
		if s.Part == 0 {
			*f = plan.File{Path: d.files[s.File].path, Stored: d.files[s.File].stored,
				HeaderCRC32C: scan.header.CRC, Quotes: uint8(scan.Quotes), Header: distinct.add(scan.header)}
			headers[s.File], lines = distinct.list[f.Header], 0
		}
		s.Rows, s.Line, s.Digest, s.Holder = scan.Rows, lines, scan.digest(), scan.holder
		lines += scan.Lines
		f.Rows, f.Bytes = f.Rows+scan.Rows, f.Bytes+scan.Bytes
		m.Rows += scan.Rows
		m.Unlabelled += scan.Unlabelled
		m.Filtered += scan.Filter.Excluded
		m.ZeroBased = m.ZeroBased || scan.ZeroID
		hash.join(scan.Hash, scan.Rows)
	}
	m.SHA256 = hash.hex(m.Rows)
	m.Headers, _ = json.Marshal(distinct.list) // plain values
	return headers
}

// checkRows rejects a dataset without rows.
func (d *Dataset) checkRows(m *plan.Manifest) error {
	switch where := d.source.Where; {
	case m.Rows > 0:
		return nil
	case m.Unlabelled > 0:
		return param.Errorf(param.Invalid, "%s: none of %d rows has a label: write one before the bar, such as 1 | price:0.23", d.source.Path, m.Unlabelled)
	case where != "":
		return param.Errorf(param.Invalid, "%s: %w that meets the condition %s", d.source.Path, ErrNoRows, where)
	}
	return noRows(d.source.Path)
}

// addColumns adds what the headers and the job say about the columns.
func (d *Dataset) addColumns(ctx context.Context, m *plan.Manifest) error {
	m.ZeroBased, m.FFM, m.Names = m.ZeroBased || d.unpacked.ZeroBased || d.ffm, d.ffm, d.names
	m.Sparse, m.Hashed, m.Columns, m.Pixels = d.format.sparse, d.hashed() > 0, max(d.hashed(), d.unpacked.Columns), d.unpacked.Pixels
	if !m.Sparse && d.source.Spec.Rules.Has(compat.TypeInference) && d.source.Fitted == nil {
		m.Commas = d.Commas()
		m.Rules, m.Kinds, m.Label = d.source.Spec.Rules, d.allKinds(), datastats.UsualLabel(d.source.Spec, d.names)
	}
	if d.plan != nil && d.plan.Earlier() != nil { // new rows may lack the id 0, and hashes are of ids as they are
		m.ZeroBased = d.plan.Earlier().ZeroBased || m.ZeroBased && !m.Hashed
	}
	m.Classes, m.Warnings = d.classes, append(d.warnings(), datastats.UnmatchedKeys(d.source.Labels, d.unmatchedKeys())...)
	if d.lake != nil {
		m.Table = d.lake.planTable()
	}
	m.NameLabels()
	if like := d.source.Like; like != nil {
		m.Transform, m.ZeroBased, m.Columns = like.Transform, like.ZeroBased, like.Columns
		return nil
	}
	if fitted := d.source.Fitted; fitted != nil {
		m.Transform, m.ZeroBased, m.Columns = fitted.Transform, fitted.ZeroBased, fitted.Columns
		return d.detectNumberFormat(ctx, m)
	}
	if d.NeedsFit(m) {
		return nil
	}
	return datastats.Unfitted(d.source.Spec, d.plan, m)
}

// warnings tell of what the files have and the rows do not.
func (d *Dataset) warnings() (all []param.Warning) {
	all = append(all, d.unlisted...)
	if d.sharedIDs {
		all = append(all, param.Warning{Code: "shared_feature_ids", Message: d.source.Path + ": the fields of its libffm rows share feature ids, and fields are ignored, so such features are merged: give each field its own feature ids"})
	}
	return append(all, feature.Unread(d.source.Path, d.kinds)...)
}

// adoptManifest learns the columns from a manifest that another process has assembled.
func (d *Dataset) adoptManifest(ctx context.Context, m *plan.Manifest) error {
	var distinct []*fileHeader
	if err := json.Unmarshal(m.Headers, &distinct); err != nil || slices.Contains(distinct, nil) {
		return param.Errorf(param.Invalid, "%s: the manifest has no valid headers: submit the job again", d.source.Path)
	}
	headers := make([]*fileHeader, len(m.Files))
	for i, f := range m.Files {
		if f.Header < 0 || f.Header >= len(distinct) {
			return param.Errorf(param.Invalid, "%s: the manifest has no header of %s", d.source.Path, f.Path)
		}
		headers[i] = distinct[f.Header]
	}
	var fields *jsonFields
	if d.infersFields() {
		fields = &jsonFields{Names: m.Names[:max(0, len(m.Names)-len(d.keyNames))], Kinds: m.Kinds}
	}
	return d.adopt(ctx, headers, fields)
}
