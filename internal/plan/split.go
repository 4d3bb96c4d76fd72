package plan

import (
	"reflect"
	"slices"

	"parley/internal/linalg/buffer"
)

// Split is a part of a dataset that can be read by itself: a compressed file, a byte range of plain text,
// or some rows of a Parquet file. One trainer decodes it, and others get its rows from there.
// Splits say only where the rows are: no result depends on them.
type Split struct {
	SplitID
	// The other fields are set by the scan.
	Rows   int64  `json:",omitempty"`
	Line   int64  `json:",omitempty"` // number of the file's lines before it, without the header
	Digest uint64 `json:",omitempty"` // of its header and rows, to detect that a file has changed
	// Holder is the address of the trainer that decoded it. If it is empty, each trainer decodes the
	// split itself.
	Holder string `json:",omitempty"`
}

// SplitID says which rows a split has and how they are read.
type SplitID struct {
	File int // index into Manifest.Files
	// The file is divided into Parts equal byte ranges. The split has the rows or row groups of range Part.
	Part, Parts int
	// ByRows says that the ranges are of the rows of a Parquet file instead, so that they divide its row groups.
	ByRows bool `json:",omitempty"`
	// Separator is that of the cells of a csv file, or 0 if it is detected from the file.
	Separator byte `json:",omitempty"`
}

// The sets of the units that scan the training and the test data. Their manifest is a listing: it has
// only Files, Splits and Table.
const (
	SetScanTrain Set = "scan-train"
	SetScanTest  Set = "scan-test"
)

// IsScan reports whether the units of a set are those of a listing.
func (s Set) IsScan() bool { return s == SetScanTrain || s == SetScanTest }

// maxScanUnits bounds the units of a scan, and so the messages and headers that the coordinator relays.
const maxScanUnits = 1024

// ScanUnits returns how many units the scan of a listing has.
func (m *Manifest) ScanUnits() int { return min(len(m.Splits), maxScanUnits) }

// ScanUnit returns the splits of a unit of the scan, nil if there is no such unit.
func (m *Manifest) ScanUnit(number int) []Split {
	n := m.ScanUnits()
	if number < 0 || number >= n {
		return nil
	}
	return m.Splits[number*len(m.Splits)/n : (number+1)*len(m.Splits)/n]
}

// ScanWeight estimates the work of a unit of the scan: its stored bytes. Files of unknown size count alike.
func (m *Manifest) ScanWeight(number int) (weight int64) {
	for _, s := range m.ScanUnit(number) {
		weight += max(1, m.Files[s.File].Stored/int64(s.Parts))
	}
	return weight
}

// HasHolders reports whether trainers get rows from each other.
func (m *Manifest) HasHolders() bool { return len(m.Splits) > 0 && m.Splits[0].Holder != "" }

// ValidSplits reports whether the splits refer to parts of the files. A manifest may come over the network.
func (m *Manifest) ValidSplits() bool {
	return !slices.ContainsFunc(m.Splits, func(s Split) bool { return !s.Valid(len(m.Files)) || s.Rows < 0 })
}

// Valid reports whether a dataset of so many files can have this split.
func (s SplitID) Valid(files int) bool {
	return 0 <= s.File && s.File < files && 0 <= s.Part && s.Part < s.Parts
}

// What a manifest says about its rows is separate from where they are. A checkpoint stores only the former: the files
// may be on other nodes when the job resumes, and their addresses may have secrets. The methods below accept nil, which
// stands for absent test data.

// Unplaced returns m without the places of its rows. Each file keeps only their number.
func (m *Manifest) Unplaced() *Manifest {
	if m == nil {
		return nil
	}
	return m.PlacedLike(&Manifest{Files: buffer.Map(m.Files, func(f File) File { return File{Rows: f.Rows} })})
}

// PlacedLike returns m with the places of a scan of the same rows.
func (m *Manifest) PlacedLike(scan *Manifest) *Manifest {
	if m == nil {
		return nil
	}
	placed := *m
	placed.Files = scan.Files
	placed.Splits = scan.Splits
	placed.Headers = scan.Headers
	placed.Table = scan.Table
	placed.Window = scan.Window
	placed.Pin = scan.Pin
	return &placed
}

// HasRowsOf reports whether m describes the rows that a scan has found, in as many files. The hash of the rows does not
// cover the names of their columns, nor the program that reads them.
func (m *Manifest) HasRowsOf(scan *Manifest) bool {
	if m == nil || scan == nil {
		return m == scan
	}
	return m.SHA256 == scan.SHA256 && m.PartitionsSHA256 == scan.PartitionsSHA256 && slices.Equal(m.Names, scan.Names) &&
		reflect.DeepEqual(m.Program, scan.Program) &&
		slices.EqualFunc(m.Files, scan.Files, func(a, b File) bool { return a.Rows == b.Rows })
}
