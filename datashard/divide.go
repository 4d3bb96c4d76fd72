package datashard

import (
	"bytes"
	"context"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/job/compat"
	"parley/internal/linalg/parallel"
	"parley/internal/plan"
)

const (
	// maxSplits bounds the splits that files are divided into: larger datasets have larger splits.
	maxSplits = 1024
	// A file is only divided if it has more than 1/dividedShare of the dataset's bytes, since it must first be opened
	// to check that it can be divided.
	dividedShare = 256
	// smallBytes is the stored size below which every trainer decodes a dataset itself. That is faster
	// than the messages that it takes to share the work.
	smallBytes = 2 << 20
)

// Divide returns a manifest with only the files and their splits. It reads at most the beginnings or the
// footers of some large files.
func (l *Listing) Divide(ctx context.Context) (*plan.Manifest, error) {
	total := l.StoredBytes()
	size := max(l.sizes.split, total/maxSplits)
	parts, byRows := slices.Repeat([]int{1}, len(l.files)), make([]bool, len(l.files))
	var large []int
	for i, f := range l.files {
		if f.stored > max(size, total/dividedShare) && f.documents == nil && f.runs == nil && f.queries == nil {
			large = append(large, i)
		}
	}
	err := parallel.Try(ctx, len(large), func(ctx context.Context, i int) error {
		f := &l.files[large[i]]
		exceedsShare := f.stored*int64(l.options.Decoders) > total
		parts[large[i]], byRows[large[i]] = l.partsOf(ctx, f, int((f.stored+size-1)/size), exceedsShare)
		return nil
	})
	m := &plan.Manifest{Table: l.lake.planTable(), Window: l.Window(), Pin: l.partitions.pin}
	for i, f := range l.files {
		m.Files = append(m.Files, plan.File{Path: f.path, Stored: f.stored})
		for part := range parts[i] {
			id := plan.SplitID{File: i, Part: part, Parts: parts[i], ByRows: byRows[i]}
			m.Splits = append(m.Splits, plan.Split{SplitID: id})
		}
	}
	return m, err
}

// StoredBytes is the size of all files whose size is known.
func (l *Listing) StoredBytes() int64 { return storedBytes(l.files) }

// storedBytes returns the total size of those files whose size is known.
func storedBytes(files []fileLocation) (n int64) {
	for i := range files {
		n += files[i].stored
	}
	return n
}

// WorthSharing reports whether several trainers should share the scan.
func (l *Listing) WorthSharing() bool {
	if l.source.Labels != "" { // a file of labels is read as a whole
		return false
	}
	return l.StoredBytes() >= smallBytes || slices.ContainsFunc(l.files, func(f fileLocation) bool { return f.stored == 0 && !f.empty })
}

// partsOf returns into how many of the wanted parts a file can be divided. One that cannot be opened has a single part:
// the scan reports its error. Parquet's row groups are only divided, byRows, if the file exceeds a decoder's share.
func (l *Listing) partsOf(ctx context.Context, p *fileLocation, wanted int,
	exceedsShare bool) (parts int, byRows bool) {
	f, codec, err := openPacked(*p, l.access)
	if err != nil {
		return 1, false
	}
	defer f.close() // read only
	if codec == nil {
		codec, err = p.isPacked(f)
	}
	switch {
	case codec != nil || err != nil:
		return 1, false
	case l.stored.name == "parquet":
		// A part that is divided by rows reads the headers of the pages before it, which in a remote file would take a
		// request each.
		mayCutGroups := exceedsShare && p.object == nil && (l.source.InOrder || l.source.ByRuns)
		return parquetParts(ctx, f, l.policy, wanted, mayCutGroups)
	case !l.stored.hasLines() || l.where != nil: // filtered text is rewritten
		return 1, false
	}
	if !l.heads().isDivisible(f) {
		return 1, false
	}
	return wanted, false
}

// isDivisible reports whether a text file can be read from any of its lines on, as far as its first bytes tell. That is
// not so if it has quotes, or has to be converted.
func (hr *headReader) isDivisible(f *textFile) bool {
	head, err := hr.head(f, new([]byte))
	isQuoted := hr.stored.quotes && bytes.IndexByte(head, '"') >= 0
	return err == nil && hr.recoder(head, new(fileHeader)) == nil && !isQuoted && !hr.mayHaveWideText(head)
}

// parquetParts returns into how many of the wanted parts a Parquet file can be divided. They are whole row groups, unless
// byRows is set, which mayCutGroups allows. A file that cannot be opened has a single part: the scan reports its error.
func parquetParts(ctx context.Context, f *textFile, policy *columnPolicy, wanted int, mayCutGroups bool) (parts int, byRows bool) {
	c, err := columnar.OpenPart(f.random(), f.size, f.path)
	defer c.Close() // read only
	if err != nil || policy.hasSparseRows(c) || policy.hasWideStrings(ctx, c) {
		return 1, false
	}
	// Under older rules, the hash of a long integer depends on the rows that are read with it.
	if mayCutGroups && policy.rules().Has(compat.BinaryNumbers) && dividesRowGroups(c, wanted) {
		return wanted, true
	}
	return max(1, min(wanted, c.RowGroups())), false
}

// dividesRowGroups reports whether a Parquet file has too few row groups for its parts, and can be divided by rows. That
// excludes files with vectors, which cannot be skipped.
func dividesRowGroups(c *columnar.File, parts int) bool {
	hasVectors := slices.ContainsFunc(c.Schema().Fields, func(f columnar.Field) bool { return f.List.HasNumbers() })
	return 2*c.RowGroups() <= parts && c.Rows() >= int64(parts) && !hasVectors
}

// undivide merges the splits of each file that must be rescanned as a whole, and returns the resulting list of splits.
// headerOf returns the header that a split's scan found, or nil if it failed. A file is merged if one of its splits
// failed, or if its csv separator differs from that of the first file, with which it is then read.
func (l *Listing) undivide(splits []plan.Split, headerOf func(plan.SplitID) *fileHeader) (all []plan.Split) {
	var separator byte
	for _, s := range splits {
		if h := headerOf(s.SplitID); h != nil && separator == 0 && l.stored.detectsSeparator() {
			separator = h.Dialect.Comma
		}
	}
	for len(splits) > 0 {
		n := 1
		for n < len(splits) && splits[n].File == splits[0].File {
			n++
		}
		if slices.ContainsFunc(splits[:n], func(s plan.Split) bool { return !headerOf(s.SplitID).fits(separator) }) {
			all = append(all, plan.Split{SplitID: plan.SplitID{File: splits[0].File, Parts: 1, Separator: separator}})
		} else {
			all = append(all, splits[:n]...)
		}
		splits = splits[n:]
	}
	return all
}
