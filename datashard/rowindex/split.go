package rowindex

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"parley/datashard/format/csv"
	"parley/datashard/format/fileheader"
	"parley/datashard/rawfile"
	"parley/datashard/rowfilter"
)

// OpenSplit is a split whose data can be read at any offset.
type OpenSplit struct {
	Header *fileheader.Header // of its file
	// Data is the text of the whole file, or the blocks of the split's typed rows.
	Data *rawfile.File
	// Table is set for typed rows, which are indexed as they are decoded.
	Table    *DecodedSplit
	Filtered rowfilter.Counts // what data.where has left out
}

// DecodedSplit is an open split with an index of its rows.
type DecodedSplit struct {
	*OpenSplit
	Scan   Scan   // its part of the manifest
	Digest uint64 // of scan
	Marks  []Mark // the last one is the end; none if there are no rows
}

// Mark is the beginning of a segment of a split's data, which ends at the next mark.
type Mark struct {
	Row    int64  // within the split
	Offset int64  // in the split's data
	Line   int64  // number of the row's line, counted from the split's first line, which is 1
	CRC    uint32 // CRC32C of the segment
}

// Scan is what the scan finds in one split.
type Scan struct {
	Layout     int              `json:",omitempty"` // index of its header in unitScan.Headers
	Rows       int64            `json:",omitempty"` // that match data.where
	Lines      int64            `json:",omitempty"` // including those without a row, but not the header
	Unlabelled int64            `json:",omitempty"` // lines that were skipped for lack of a label
	Bytes      int64            `json:",omitempty"` // its share of plan.File.Bytes
	Hash       uint64           `json:",omitempty"` // the sum of a rowhash.Hash
	ZeroID     bool             `json:",omitempty"` // a libsvm row has the feature id 0
	ZeroRows   int64            `json:",omitempty"` // how many have it, which earlier releases do not say
	Quotes     csv.Quotes       `json:",omitempty"` // how its csv cells are quoted
	Filter     rowfilter.Counts `json:",omitzero"`  // what data.where has left out
	Repeats    csv.Repeats      `json:",omitzero"`  // its lines count within the split
	// Again says that its file has to be scanned again, as one split and with the dataset's separator.
	Again bool `json:",omitempty"`

	Labels LabelCounts        `json:"-"` // unitScan has those of all its splits
	Header *fileheader.Header `json:"-"` // of its file; in JSON, Layout stands for it
	Holder string             `json:"-"` // the address of the trainer that has decoded it, or empty
}

// Digest identifies the header and the rows of a split.
func (s *Scan) Digest() uint64 {
	return xxh3.Hash(fmt.Appendf(nil, "%d %d %d %d %q", s.Hash, s.Rows, s.Lines, s.Header.CRC, s.Header.Names))
}
