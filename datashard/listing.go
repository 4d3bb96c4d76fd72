package datashard

import (
	"bytes"
	"context"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/plan"
)

const (
	// maxSplits bounds the splits that files are divided into: larger datasets have larger splits.
	maxSplits = 1024
	// Only a file with more than this share of the dataset is divided, since that takes a look at it.
	dividedShare = 256
	// smallBytes is the stored size below which every trainer decodes a dataset itself. That is faster
	// than the messages that it takes to share the work.
	smallBytes = 2 << 20
)

// Listing returns the files of the dataset and their splits. It reads at most the beginnings or the
// footers of some large files.
func (d *Dataset) Listing(ctx context.Context) (*plan.Manifest, error) {
	total := d.storedBytes()
	size := max(d.sizes.split, total/maxSplits)
	parts := slices.Repeat([]int{1}, len(d.files))
	var large []int
	for i, f := range d.files {
		if f.stored > max(size, total/dividedShare) && !d.source.Legacy {
			large = append(large, i)
		}
	}
	err := inParallel(ctx, len(large), func(_ context.Context, i int) error {
		if f := &d.files[large[i]]; d.divisible(f) {
			parts[large[i]] = int((f.stored + size - 1) / size)
		}
		return nil
	})
	m := &plan.Manifest{}
	for i, f := range d.files {
		m.Files = append(m.Files, plan.File{Path: f.path, Stored: f.stored})
		for part := range parts[i] {
			m.Splits = append(m.Splits, plan.Split{SplitID: plan.SplitID{File: i, Part: part, Parts: parts[i]}})
		}
	}
	if d.lake != nil {
		m.Table = d.lake.planTable()
	}
	return m, err
}

// storedBytes is the size of all files whose size is known.
func (d *Dataset) storedBytes() (n int64) {
	for _, f := range d.files {
		n += f.stored
	}
	return n
}

// WorthSharing reports whether several trainers should share the scan.
func (d *Dataset) WorthSharing() bool {
	if d.source.Legacy || d.source.Labels != "" { // a file of labels is read as a whole
		return false
	}
	return d.storedBytes() >= smallBytes || slices.ContainsFunc(d.files, func(f fileLocation) bool { return f.stored == 0 && !f.empty })
}

// divisible reports whether parts of a file can be read independently. A file that cannot be opened is
// not: the scan reports its error.
func (d *Dataset) divisible(p *fileLocation) bool {
	f, codec, err := openPacked(*p, &d.options)
	if err != nil {
		return false
	}
	defer f.close() // read only
	if codec == nil {
		codec, err = f.isPacked(*p)
	}
	switch {
	case codec != nil || err != nil:
		return false
	case d.stored.name == "parquet":
		c, err := columnar.OpenPart(f.random(), f.size, f.path)
		return err == nil && !c.Schema().Sparse && c.Close() == nil
	case d.stored.rows == nil || d.stored.unpack != nil || d.where != nil: // filtered text is rewritten
		return false
	}
	head, err := d.head(f, new([]byte))
	return err == nil && d.recoder(head, new(fileHeader)) == nil && !(d.stored.quotes && bytes.IndexByte(head, '"') >= 0)
}

// checkFiles checks that this node sees the files of a listing or a manifest.
func (d *Dataset) checkFiles(m *plan.Manifest) error {
	if len(m.Files) != len(d.files) {
		return param.Errorf(param.Corrupt, "%s: there are %d files, but %d where it was scanned: give all nodes the same files", d.source.Path, len(d.files), len(m.Files))
	}
	if !m.ValidSplits() {
		return param.Errorf(param.Invalid, "%s: the manifest has a split outside the files", d.source.Path)
	}
	for i, f := range d.files {
		if want := m.Files[i]; !d.source.Legacy && (want.Stored != f.stored || base(want.Path) != base(f.path)) {
			return otherFile(f.path, f.stored, want.Path, want.Stored)
		}
	}
	return nil
}

func otherFile(path string, size int64, scanned string, scannedSize int64) error {
	return param.Errorf(param.Corrupt, "%s has %d bytes, but %s has %d where it was scanned: give all nodes the same files", path, size, base(scanned), scannedSize)
}

// undivide returns the final splits, given the header of each, which is nil if it could not be read. The
// separator of csv files is that of the first header. A file with another one, or with a split that has no
// header, becomes one split that is read with this separator.
func (d *Dataset) undivide(splits []plan.Split, headerOf func(plan.SplitID) *fileHeader) (all []plan.Split) {
	var separator byte
	for _, s := range splits {
		if h := headerOf(s.SplitID); h != nil && separator == 0 && d.stored.detectsSeparator() {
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
