package datashard

import (
	"context"
	"slices"

	"parley/internal/feature"
	"parley/internal/table"
)

// Sparse reports whether the rows are sparse features, rather than raw columns.
func (d *Dataset) Sparse() bool { return d.format.sparse }

// Transform returns the transform that produces the rows of Load, or nil if rows are used
// unchanged. The dataset must have its manifest.
func (d *Dataset) Transform() *feature.Transform { return d.usedView().transform }

// Types returns the Arrow or Parquet type of each column by name, for data in these formats. A type
// is empty if it differs between files.
func (d *Dataset) Types() map[string]string { return d.unpacked.Types }

// ColumnType is the type that the schema of a file gives a column, as in columnar.Field.
type ColumnType struct{ Name, Zone, File string }

// ColumnTypes returns the types of a column in the Arrow or Parquet files that have it. It is nil for other data.
func (d *Dataset) ColumnTypes(column string) (all []ColumnType) {
	seen := map[*fileLayout]bool{}
	for _, l := range d.layouts {
		if name, has := l.Unpacked.Types[column]; has && !seen[l] {
			all, seen[l] = append(all, ColumnType{name, l.Unpacked.Zones[column], l.path}), true
		}
	}
	return all
}

// Zone returns the time zone of a column of typed files, as table.Column has it. It is empty where
// the files have different ones.
func (d *Dataset) Zone(column string) string {
	zone := d.unpacked.Zones[column]
	if slices.ContainsFunc(d.layouts, func(l *fileLayout) bool { return l.Unpacked.Zones[column] != zone }) {
		return ""
	}
	return zone
}

// IsCategorical reports whether a column had pandas' categorical dtype in all files.
func (d *Dataset) IsCategorical(column string) bool {
	return !slices.ContainsFunc(d.layouts, func(l *fileLayout) bool { return !slices.Contains(l.Unpacked.Categorical, column) })
}

// Cells reads the cells of the wanted columns (positions in Columns) of all rows as text,
// in order, and hands them to each in batches; first is the position of a batch's
// first row. The batch and what is in it are valid during the call. The dataset
// must have its manifest, from Use or Describe. An error of each ends it.
func (d *Dataset) Cells(ctx context.Context, want []int, each func(b *table.Batch, first int64) error) error {
	v, r := d.usedView(), d.newRowParser()
	r.manifest = v.manifest
	for n := 0; n*v.shardsPerBlock < len(v.manifest.Shards); n++ {
		err := v.runs(ctx, n, &r.buffer, func(run rowRun) error {
			if err := r.cells(run, want); err != nil {
				return err
			}
			text := table.Batch{Rows: r.table.Rows, Bad: r.table.Bad}
			for _, c := range r.table.Columns {
				text.Columns = append(text.Columns, asText(c, text.Rows))
			}
			return each(&text, run.first)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
