package datashard

import (
	"context"
	"encoding/json"

	"parley/internal/feature/datastats"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
)

// assemble makes the manifest from the scans of all splits.
func (sc *Scanner) assemble(ctx context.Context, splits []plan.Split, all *unitScan, holder string) (*ScanResult, error) {
	scanned := splits
	splits, scans, err := sc.rescan(ctx, splits, all.Splits, holder)
	if err != nil {
		return nil, err
	}
	m := &plan.Manifest{Splits: splits, Files: make([]plan.File, len(sc.listing.files))}
	headers := sc.listing.addSplits(m, scans)
	if err := sc.listing.checkFiltered(m, scans); err != nil {
		return nil, err
	}
	if err := sc.adopt(ctx, headers, sc.listing.heads().fieldsOf(all.Fields, len(sc.listing.keyNames))); err != nil {
		return nil, err
	}
	if skipped := sc.schema.documentWarnings(); m.Rows+m.Filtered == 0 && skipped != nil {
		return nil, noDocuments(sc.source.Path, skipped)
	}
	if err := sc.source.checkRows(m); err != nil {
		return nil, sc.listing.lake.explainNoRows(err)
	}
	// The label counts of the first scan are complete, since a rescan of these formats only serves to report an error.
	if sc.schema.format.name == "libsvm" || sc.schema.format.name == "vw" {
		if len(splits) != len(scanned) {
			return nil, param.Errorf(param.Corrupt, "%s: has changed while it was scanned: do not modify it while a job reads it, and restart the job", sc.source.Path)
		}
		labels := new(labelCounts)
		labels.merge(&all.Labels, func(l plan.Label) (int, int64) { return splits[l.File].File, splits[l.File].Line + l.Line })
		m.Labels, m.MoreLabels, m.Least = labels.sorted(), labels.More, labels.Least
	}
	m.Warnings = repeatWarnings(m, scans)
	return sc.finish(ctx, m)
}

// finish adds the shards and the columns to a manifest that has its splits.
func (sc *Scanner) finish(ctx context.Context, m *plan.Manifest) (*ScanResult, error) {
	locator, err := sc.locate(m)
	if err != nil {
		return nil, err
	}
	m.Shards = plan.CutShards(m.Rows)
	m.Classes = sc.decoder.classes
	m.Warnings = append(m.Warnings, sc.schema.warnings()...)
	m.Warnings = append(m.Warnings, datastats.UnmatchedKeys(sc.source.Labels, sc.decoder.unmatchedKeys())...)
	m.Warnings = append(m.Warnings, sc.listing.warnOfEmptyPartitions(m)...)
	m.Table = sc.listing.lake.planTable()
	m.Window, m.Pin = sc.listing.Window(), sc.listing.partitions.pin
	s := &ScanResult{Manifest: m, source: sc.source, schema: sc.schema, locator: locator}
	return s, s.addColumns(ctx)
}

// rescan scans the files again that could not be read in splits, or whose separator is not that of the
// first file. It returns the final splits and their scans.
func (sc *Scanner) rescan(ctx context.Context, splits []plan.Split, scans []splitScan, holder string) ([]plan.Split, []splitScan, error) {
	byID := map[plan.SplitID]splitScan{}
	for i, s := range scans {
		byID[splits[i].SplitID] = s
	}
	splits = sc.listing.undivide(splits, func(id plan.SplitID) *fileHeader { return byID[id].header })
	scans = make([]splitScan, len(splits))
	var again []int
	for i, s := range splits {
		scans[i] = byID[s.SplitID]
		if scans[i].header == nil {
			again = append(again, i)
		}
	}
	return splits, scans, parallel.Try(ctx, len(again), func(ctx context.Context, n int) error {
		s, err := sc.splits.decode(ctx, splits[again[n]].SplitID)
		if err == nil {
			scans[again[n]] = s.scan
			scans[again[n]].holder = holder
		}
		return err
	})
}

// addSplits completes the splits and the files of a manifest, and sums up their rows. It returns the
// header of each file.
func (l *Listing) addSplits(m *plan.Manifest, scans []splitScan) []*fileHeader {
	var hash rowsHash
	var lines int64
	headers := make([]*fileHeader, len(l.files))
	distinct := newHeaderSet()
	for i, scan := range scans {
		s := &m.Splits[i]
		f := &m.Files[s.File]
		if s.Part == 0 {
			*f = plan.File{Path: l.files[s.File].path, Stored: l.files[s.File].stored,
				HeaderCRC32C: scan.header.CRC, Quotes: uint8(scan.Quotes), Header: distinct.add(scan.header)}
			headers[s.File] = distinct.list[f.Header]
			lines = 0
		}
		s.Rows = scan.Rows
		s.Line = lines
		s.Digest = scan.digest()
		s.Holder = scan.holder
		lines += scan.Lines
		f.Rows += scan.Rows
		f.Bytes += scan.Bytes
		m.Rows += scan.Rows
		m.Unlabelled += scan.Unlabelled
		m.Filtered += scan.Filter.Excluded
		m.ZeroBased = m.ZeroBased || scan.ZeroID
		m.ZeroRows += scan.ZeroRows
		hash.join(scan.Hash, scan.Rows)
	}
	m.SHA256 = hash.hex(m.Rows)
	m.Headers, _ = json.Marshal(distinct.list) // these types always marshal
	return headers
}

// checkRows rejects a dataset without rows.
func (s *Source) checkRows(m *plan.Manifest) error {
	switch where := s.Where; {
	case m.Rows > 0:
		return nil
	case m.Unlabelled > 0:
		return param.Errorf(param.Invalid, "%s: none of %d rows has a label: write one before the bar, such as 1 | price:0.23", s.Path, m.Unlabelled)
	case where != "":
		return param.Errorf(param.Invalid, "%s: %w that meets the condition %s", s.Path, ErrNoRows, where)
	}
	return noRows(s.Path)
}
