package datashard

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"parley/datashard/format/csv"
	"parley/datashard/format/document"
	"parley/datashard/format/fileheader"
	"parley/datashard/rowfilter"
	"parley/datashard/rowhash"
	"parley/datashard/rowindex"
	"parley/internal/feature/datastats"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file has the last step of a scan, which Scanner.Scan and Scanner.Assemble share. It joins the scans of all
// splits into a manifest: the description of the dataset's files, rows, shards and columns that all nodes work from.
//
// A split is a part of a file that one trainer, its holder, has decoded. Its scan (rowindex.Scan) has the header of the
// file, and the counts and the hash of its rows. The scan has no header if the split could not be read by itself. Lines
// and rows differ: a line may have no row, and a quoted csv row may have several lines. Rows that data.where excludes
// count as Filtered, and lines of Vowpal Wabbit (vw) text without a label as Unlabelled. Neither are among the Rows.

// assemble makes the manifest from the scans of all splits, and sets the scanner's schema. holder is the address of
// this process, which becomes the holder of any split that it has to scan again.
func (sc *Scanner) assemble(ctx context.Context, splits []plan.Split, all *unitScan,
	holder string) (*ScanResult, error) {
	firstSplits := splits
	splits, scans, err := sc.rescan(ctx, splits, all.Splits, holder)
	if err != nil {
		return nil, err
	}
	m := &plan.Manifest{Splits: splits, Files: make([]plan.File, len(sc.listing.files))}
	headers := sc.listing.addSplits(m, scans)
	if err := sc.listing.checkFiltered(m, scans); err != nil {
		return nil, err
	}
	// jsonl has no header, so its columns are the fields that the scans have found in its lines.
	fields := sc.listing.headerReader().FieldsOf(all.Fields, len(sc.listing.keyNames))
	if err := sc.setSchema(ctx, headers, fields); err != nil {
		return nil, err
	}
	// In a dataset of documents each file is a row. If there are no rows because files were skipped, the error says so.
	if skipped := sc.schema.documentWarnings(); m.Rows+m.Filtered == 0 && skipped != nil {
		return nil, document.EmptyError(sc.source.Path.String(), skipped)
	}
	if err := sc.source.checkRows(m); err != nil {
		return nil, sc.listing.lake.ExplainNoRows(err)
	}
	// The scan of libsvm and vw text also counts the labels. The counts of the first scan are complete, since a rescan
	// of these formats only serves to report an error.
	if sc.schema.format.Name == "libsvm" || sc.schema.format.Name == "vw" {
		if len(splits) != len(firstSplits) {
			return nil, param.Errorf(param.Corrupt, "%s: has changed while it was scanned: do not modify it while a "+
				"job reads it, and restart the job", sc.source.Path)
		}
		labels := new(rowindex.LabelCounts)
		// The labels name their place by a split and a line within it. The manifest needs a file and a line within
		// that.
		labels.Merge(&all.Labels, func(l plan.Label) (int, int64) {
			return splits[l.File].File, splits[l.File].Line + l.Line
		})
		// If there are too many distinct labels, Labels is empty and MoreLabels is set. Least is the smallest label.
		m.Labels = labels.Sorted()
		m.MoreLabels = labels.More
		m.Least = labels.Least
	}
	if err := sc.checkFieldsOfFiles(ctx, m); err != nil {
		return nil, err
	}
	if m.Warnings, err = checkRepeats(m, scans); err != nil {
		return nil, err
	}
	return sc.completeManifest(ctx, m)
}

// completeManifest adds the shards, the warnings and the columns to a manifest that has its splits.
func (sc *Scanner) completeManifest(ctx context.Context, m *plan.Manifest) (*ScanResult, error) {
	// The locator finds the split and the place of a row, given its number in the dataset.
	locator, err := sc.newRowLocator(m)
	if err != nil {
		return nil, err
	}
	m.Shards = plan.CutShards(m.Rows)
	// Classes are the names of the labels 0, 1 and so on. They are nil if labels are numbers, or the transform names
	// them.
	m.Classes = sc.decoder.Classes
	m.Warnings = append(m.Warnings, sc.schema.warnings()...)
	use, labels := sc.decoder.MapUse(), sc.source.Labels.String()
	if p := sc.listing.policy; !p.Test && p.Fitted == nil {
		if err := p.Spec.CheckMap(labels, use); err != nil {
			return nil, err
		}
	}
	m.Warnings = append(m.Warnings, datastats.UnmatchedKeys(labels, use.Unmatched)...)
	// These record which data was read: the version of a Delta or Iceberg table, the range of key=value directories,
	// and an identifier of the files that were chosen among those.
	m.Table = sc.listing.lake.PlanVersion()
	m.Window = sc.listing.Window()
	m.Pin = sc.listing.partitions.pin
	s := &ScanResult{Manifest: m, source: sc.source, schema: sc.schema, locator: locator}
	err = s.addColumns(ctx)
	m.PartitionsSHA256 = sc.listing.hashPartitions(m)
	return s, err
}

// rescan scans the files again that could not be read in splits, or whose separator is not that of the
// first file. It returns the final splits and their scans.
func (sc *Scanner) rescan(ctx context.Context, splits []plan.Split, scans []rowindex.Scan,
	holder string) ([]plan.Split, []rowindex.Scan, error) {
	byID := map[plan.SplitID]rowindex.Scan{}
	for i, s := range scans {
		byID[splits[i].SplitID] = s
	}
	// finalSplits replaces the splits of each such file by a single one, whose new ID has no scan yet.
	splits = sc.listing.finalSplits(splits, func(id plan.SplitID) *fileheader.Header { return byID[id].Header })
	scans = make([]rowindex.Scan, len(splits))
	var again []int // the final splits that have no scan yet
	for i, s := range splits {
		scans[i] = byID[s.SplitID]
		if scans[i].Header == nil {
			again = append(again, i)
		}
	}
	return splits, scans, parallel.Try(ctx, len(again), func(ctx context.Context, n int) error {
		s, err := sc.splits.decode(ctx, splits[again[n]].SplitID)
		if err == nil {
			scans[again[n]] = s.Scan
			scans[again[n]].Holder = holder
		}
		return err
	})
}

// addSplits completes the splits and the files of a manifest, and sums up their rows and hashes. scans is parallel to
// m.Splits. It returns the header of each file; equal headers are the same pointer.
func (l *Listing) addSplits(m *plan.Manifest, scans []rowindex.Scan) []*fileheader.Header {
	var hash rowhash.Hash
	var lines int64 // of the current file before the current split, without its header
	headers := make([]*fileheader.Header, len(l.files))
	distinct := fileheader.NewSet()
	for i, scan := range scans {
		s := &m.Splits[i]
		f := &m.Files[s.File]
		// The first split of a file begins the file's entry. Stored is the file's size on disk, Quotes its csv quoting
		// style, and Header its index in m.Headers.
		if s.Part == 0 {
			*f = plan.File{Path: l.files[s.File].Path, Stored: l.files[s.File].Stored,
				HeaderCRC32C: scan.Header.CRC, Quotes: uint8(scan.Quotes), Header: distinct.Add(scan.Header)}
			headers[s.File] = distinct.List[f.Header]
			lines = 0
		}
		s.Rows = scan.Rows
		s.Line = lines
		// A trainer that decodes the split again compares this hash of its header and rows, to detect that the file has
		// changed.
		s.Digest = scan.Digest()
		s.Holder = scan.Holder
		lines += scan.Lines
		ofFile := rowhash.Hash{Sum: f.RowSum}
		ofFile.Join(scan.Hash, scan.Rows)
		f.RowSum = ofFile.Sum
		f.Rows += scan.Rows
		f.Bytes += scan.Bytes
		m.Rows += scan.Rows
		m.Unlabelled += scan.Unlabelled
		m.Filtered += scan.Filter.Excluded
		// One libsvm row with the feature id 0 shows that the ids count from 0. ZeroRows counts such rows.
		m.ZeroBased = m.ZeroBased || scan.ZeroID
		m.ZeroRows += scan.ZeroRows
		hash.Join(scan.Hash, scan.Rows)
	}
	m.SHA256 = hash.Hex(m.Rows)
	m.Headers, _ = json.Marshal(distinct.List) // these types always marshal
	return headers
}

// checkRows rejects a dataset without rows.
func (s *Source) checkRows(m *plan.Manifest) error {
	switch where := s.Where; {
	case m.Rows > 0:
		return nil
	case m.Unlabelled > 0:
		return param.Errorf(param.Invalid, "%s: none of %d rows has a label: write one before the bar, such as "+
			"1 | price:0.23", s.Path, m.Unlabelled)
	case where != "":
		return param.Errorf(param.Invalid, "%s: %w that meets the condition %s", s.Path, ErrNoRows, where)
	}
	return noRowsError(s.Path.String())
}

// checkFiltered rejects a condition (Source.Where) with a column that no file has, or that no row meets. Filter.Has[i]
// of a scan says whether its file has the i-th column that the condition names.
func (l *Listing) checkFiltered(m *plan.Manifest, scans []rowindex.Scan) error {
	if l.where == nil || m.Rows+m.Filtered == 0 {
		return nil
	}
	for i, name := range l.where.Names {
		if !slices.ContainsFunc(scans, func(s rowindex.Scan) bool { return i < len(s.Filter.Has) && s.Filter.Has[i] }) {
			return rowfilter.NoSuchColumnError(l.source.Path.String(), name, scans[0].Header.Unpacked.Schema)
		}
	}
	return l.source.checkRows(m)
}

// checkRepeats returns the warning about headers within the files of a manifest, given the scans of its splits. One with
// another order is an error however many bad rows are allowed, since the rows below it would be misread.
// Repeats has the lines of a split that equal the csv header, or have its names in another order. They count from 1
// within the split, and 0 means that there is none.
func checkRepeats(m *plan.Manifest, scans []rowindex.Scan) (all []param.Warning, err error) {
	var count int64
	var first string // the place of the first repeated header
	for i, scan := range scans {
		split := m.Splits[i]
		r := scan.Repeats
		place := func(line int64) string {
			return fmt.Sprintf("%s:%d", m.Files[split.File].Path, scan.Header.Lines+split.Line+line)
		}
		if first == "" && r.First > 0 {
			first = place(r.First)
		}
		if r.Reordered > 0 {
			return nil, param.Errorf(param.Invalid, "%s: %s", place(r.Reordered), csv.WhyReordered)
		}
		count += r.Count
	}
	if count > 0 {
		all = append(all, param.Warningf(RepeatedHeaderWarning, "lines that repeat the header, as in files that were "+
			"joined, are not rows and are skipped: %d, the first at %s: remove them if you match results to lines by "+
			"position", count, first))
	}
	return all, nil
}
