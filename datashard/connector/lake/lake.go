// Package lake holds what the Delta and Iceberg table formats have in common. Such a table is a
// directory of Parquet files, with metadata that says which files, and which of their rows, make up
// each version.
//
// The packages delta and iceberg read the metadata into a Table. A RowReader returns the rows of
// one data file with the table's schema, and without deleted rows. datashard calls all three
// packages, and passes in the table's Directory. Goroutines may share a Table. Only one at a time
// may use a RowReader.
package lake

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"parley/internal/param"
	"parley/internal/parse/condition"
	"parley/internal/rows/table"
)

// Table is one version of a table.
type Table struct {
	Kind    string // Delta or Iceberg
	Version int64  // the Delta version or the Iceberg snapshot id; 0 without a snapshot
	Records string // the newest log or metadata file that was read
	Columns []Column
	// Parts are the files that have the rows, in the order of their paths.
	Parts []DataFile
	// PartitionedBy names the outermost partition field. If the table has none whose values have an order, it is empty,
	// and Unordered may say why.
	PartitionedBy, Unordered string
	// Warnings describe ambiguities in the table's metadata.
	Warnings []param.Warning
	where    *condition.Condition // the row filter set by Where, or nil
}

// Column is a column of a table.
type Column struct {
	Name string
	Type Type
	// ID is the column's field id in Parquet files. If it is 0, or a file has no field ids, the column is found by any
	// of Names.
	ID    int
	Names []string
	// Default is the cell of rows in files without the column.
	Default Scalar
}

// DataFile is one Parquet file of a table.
type DataFile struct {
	Path string // as Directory.Open takes it
	// Set and Fallback give values that are constant in the file, such as partition values, by column position in the
	// table. A value in Set always applies, and one in Fallback only if the file lacks the column.
	Set, Fallback map[int]Scalar
	// Partition is its value of Table.PartitionedBy, as a directory would have it, or partition.Null. It is empty if
	// the file was written before the table was partitioned in that way.
	Partition string
	// Known returns the statistics of the file's columns from the table's metadata, by column position. It may be nil.
	Known func() map[int]ColumnStats
	// Deletes loads the file's deleted rows. It is nil if there are none.
	Deletes func(ctx context.Context) (Deletes, error)
}

// Deletes are the deleted rows of a data file.
type Deletes struct {
	At    *roaring64.Bitmap  // by their positions in the file, from 0; nil: none
	Equal []*EqualityDeletes // by the values of their columns
}

// VersionSelector says which version of a table is read. The zero value selects the newest.
type VersionSelector struct {
	Version *int64
	// Name is that of a branch or a tag of an Iceberg table.
	Name string
	// AsOf is a time in milliseconds since 1970: the version that was the newest then is read.
	AsOf *int64
	// Known asks for the column statistics in DataFile.Known, which take extra memory.
	Known bool
	// Records is the metadata file of an Iceberg table that is read, "" for the newest one.
	Records string
}

// PartitionKey returns PartitionedBy if all of Parts have a value of it. Otherwise it says why there is no key.
func (t *Table) PartitionKey() (key, whyNot string) {
	if t.PartitionedBy == "" {
		return "", cmp.Or(t.Unordered, "is not partitioned")
	}
	if slices.ContainsFunc(t.Parts, func(p DataFile) bool { return p.Partition == "" }) {
		return "", "has files from before it was partitioned by " + t.PartitionedBy
	}
	return t.PartitionedBy, ""
}

// Finish validates a table, and sorts its data files.
func (t *Table) Finish(folder string) error {
	slices.SortFunc(t.Parts, func(a, b DataFile) int { return strings.Compare(a.Path, b.Path) })
	for i := range t.Parts[min(1, len(t.Parts)):] {
		if t.Parts[i].Path == t.Parts[i+1].Path {
			return param.Errorf(param.Corrupt, "%s: the table metadata lists the file %s twice: repair the table with the tool that writes it", folder, t.Parts[i].Path)
		}
	}
	seen := map[string]bool{}
	for _, c := range t.Columns {
		if seen[c.Name] {
			return param.Errorf(param.Corrupt, "%s: the table has two columns %s: repair the table with the tool that writes it", folder, table.Quote(c.Name))
		}
		seen[c.Name] = true
	}
	return nil
}
