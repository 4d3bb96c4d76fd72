package plan

// This file separates what a manifest says about its rows from where they are. A checkpoint stores only the former: the
// files may be on other nodes when the job resumes, and their addresses may have secrets. All methods accept nil, which
// stands for absent test data.

import (
	"reflect"
	"slices"

	"parley/internal/linalg/buffer"
)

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
