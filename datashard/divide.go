package datashard

import (
	"context"
	"errors"
	"slices"

	"parley/datashard/format/decoder"
	"parley/datashard/format/fileheader"
	"parley/datashard/location"
	"parley/internal/linalg/parallel"
	"parley/internal/plan"
)

// This file divides the files of a listing into splits: the parts that one trainer can decode by itself, such as a
// compressed file, a byte range of plain text, or some row groups of a Parquet file (docs/adr/0009-splits.md). The
// division is a guess from the beginning of a file. If the scan proves it wrong, finalSplits undoes it.
//
// Scanner calls Divide when it reads a dataset alone, and node/agent when trainers share the scan. A file's Stored is
// its size in bytes as it is stored, compressed or not, or 0 if that is unknown. Its Object is nil if it is local.

const (
	// maxSplits bounds the splits that files are divided into, and so the size of the manifest and the number of scans.
	// Larger datasets have larger splits.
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
	// size is the desired size of a split, in stored bytes.
	size := max(l.sizes.Split, total/maxSplits)
	parts := slices.Repeat([]int{1}, len(l.files))
	byRows := make([]bool, len(l.files))
	// Three kinds of entries are never divided: a group of documents, which are files of one row each; a file of which
	// only an excerpt (Runs) is read; and a libsvm file whose group sizes are in a second file (Queries).
	var large []int
	for i, f := range l.files {
		if f.Stored > max(size, total/dividedShare) && f.Documents == nil && f.Runs == nil && f.Queries == nil {
			large = append(large, i)
		}
	}
	err := parallel.Try(ctx, len(large), func(ctx context.Context, i int) error {
		f := &l.files[large[i]]
		// Decoders is how many splits all trainers together can decode at a time. A file that is larger than the share
		// of one decoder would keep the others waiting.
		exceedsShare := f.Stored*int64(l.options.Decoders) > total
		parts[large[i]], byRows[large[i]] = l.partsOf(ctx, f, int((f.Stored+size-1)/size), exceedsShare)
		return nil
	})
	// Table, Window and Pin record which data was listed: the version of a Delta or Iceberg table, the range of
	// key=value directories, and an identifier of the files that were chosen among those.
	m := &plan.Manifest{Table: l.lake.PlanVersion(), Window: l.Window(), Pin: l.partitions.pin}
	for i, f := range l.files {
		m.Files = append(m.Files, plan.File{Path: f.Path, Stored: f.Stored})
		for part := range parts[i] {
			id := plan.SplitID{File: i, Part: part, Parts: parts[i], ByRows: byRows[i]}
			m.Splits = append(m.Splits, plan.Split{SplitID: id})
		}
	}
	return m, err
}

// StoredBytes is the size of all files whose size is known.
func (l *Listing) StoredBytes() int64 { return location.StoredBytes(l.files) }

// WorthSharing reports whether several trainers should share the scan.
func (l *Listing) WorthSharing() bool {
	if l.source.Labels != "" { // a file of labels is read as a whole
		return false
	}
	hasUnknownSize := func(f location.File) bool { return f.Stored == 0 && !f.Empty }
	return l.StoredBytes() >= smallBytes || slices.ContainsFunc(l.files, hasUnknownSize)
}

// partsOf returns into how many of the wanted parts a file can be divided. One that cannot be opened has a single part:
// the scan reports its error. Parquet's row groups are only divided, byRows, if the file exceeds a decoder's share.
func (l *Listing) partsOf(ctx context.Context, p *location.File, wanted int,
	exceedsShare bool) (parts int, byRows bool) {
	f, codec, err := location.OpenStored(*p, l.access)
	if err != nil {
		return 1, false
	}
	defer f.Close() // read only
	// The codec is the compression of the whole file. A compressed file can only be decoded from its start.
	if codec == nil {
		codec, err = p.DetectCodec(f)
	}
	switch {
	case codec != nil || err != nil:
		return 1, false
	case l.format.Name == "parquet":
		// A part that is divided by rows reads the headers of the pages before it, which in a remote file would take a
		// request each. InOrder and ByRuns say that a trainer will train on long stretches of consecutive rows.
		mayCutGroups := exceedsShare && p.Object == nil && (l.source.InOrder || l.source.ByRuns)
		return decoder.ParquetParts(ctx, f, l.policy, wanted, mayCutGroups)
	// Only text with a row on each line can be cut at any line. Text that data.where filters is rewritten, so it is not
	// divided either.
	case !l.format.HasLines() || l.where != nil:
		return 1, false
	}
	// Text cannot be read from an arbitrary line on if its beginning has quotes, which may enclose newlines, or if it
	// has to be converted first.
	if !l.headerReader().IsDivisible(f) {
		return 1, false
	}
	return wanted, false
}

// finalSplits merges the splits of each file that must be rescanned as a whole, and returns the resulting list of
// splits. headerOf returns the header that a split's scan found, or nil if it failed. A file is merged if one of its
// splits failed, or if its csv separator differs from that of the first file, with which it is then read.
func (l *Listing) finalSplits(splits []plan.Split, headerOf func(plan.SplitID) *fileheader.Header) (all []plan.Split) {
	var separator byte // of the first csv file that has one; 0 if the format fixes it
	for _, s := range splits {
		if h := headerOf(s.SplitID); h != nil && separator == 0 && l.format.DetectsSeparator() {
			separator = h.Dialect.Comma
		}
	}
	for len(splits) > 0 {
		n := 1 // the number of splits of the next file
		for n < len(splits) && splits[n].File == splits[0].File {
			n++
		}
		// Fits is false for a nil header, and for a file that was read with another separator.
		if slices.ContainsFunc(splits[:n], func(s plan.Split) bool { return !headerOf(s.SplitID).Fits(separator) }) {
			all = append(all, plan.Split{SplitID: plan.SplitID{File: splits[0].File, Parts: 1, Separator: separator}})
		} else {
			all = append(all, splits[:n]...)
		}
		splits = splits[n:]
	}
	return all
}

// mayNeedSeparator reports whether a split of a csv file, whose opening has failed with err, may be readable with the
// separator of the files before it.
func (l *Listing) mayNeedSeparator(id plan.SplitID, err error) bool {
	return l.format.DetectsSeparator() && id.File > 0 && id.Separator == 0 &&
		errors.As(err, new(fileheader.InvalidError))
}
