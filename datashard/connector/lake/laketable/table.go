package laketable

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/datashard/format/columnar"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// Query says which version and which rows of a table are wanted.
type Query struct {
	Path    string           // of the table, for messages
	Version job.TableVersion // a number or a name; empty for the newest version, or for that of AsOf
	AsOf    string           // a time as the user wrote it, or empty
	Where   string           // a condition on the rows, or empty
}

// Table is a Delta or Iceberg table at the selected version. Its Parts are the selected data files.
type Table struct {
	*lake.Table
	Folder lake.Directory  // has its files
	All    []lake.DataFile // the data files of the version, also those that are not selected
	query  Query           // by which they were selected
}

// Read reads the metadata of the table, and selects the data files that may have rows of the query.
func (folder *Root) Read(ctx context.Context, q Query) (*Table, error) {
	want := lake.VersionSelector{Records: folder.records, Known: q.Where != ""}
	if n, ok := q.Version.Number(); ok {
		want.Version = &n
	} else {
		want.Name = string(q.Version)
	}
	if q.AsOf != "" {
		at, err := table.ParseTime(q.AsOf)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s: %s is not a valid time: write it as 2024-01-31 or "+
				"2024-01-31T07:05:00Z", q.Path, table.Quote(q.AsOf))
		}
		want.AsOf = new(at.UnixMilli())
	}
	t, err := readers[folder.Kind](ctx, folder, want)
	if err != nil {
		return nil, err
	}
	return New(t, folder, q)
}

// New applies the condition of a query to a table whose version is chosen already. That changes t.
func New(t *lake.Table, folder lake.Directory, q Query) (*Table, error) {
	selected := &Table{Table: t, Folder: folder, All: slices.Clone(t.Parts), query: q}
	if q.Where == "" {
		return selected, nil
	}
	if err := t.Where(q.Where); err != nil {
		return nil, param.Errorf(param.Invalid, "%s: %w", q.Path, err)
	}
	return selected, nil
}

// PlanVersion describes the table for the manifest. t may be nil.
func (t *Table) PlanVersion() *plan.TableVersion {
	if t == nil {
		return nil
	}
	return &plan.TableVersion{Kind: t.Kind, Version: t.Version, Records: t.Records, Warnings: t.Warnings}
}

// PathOf returns the path or URL of a data file.
func (t *Table) PathOf(p *lake.DataFile) string {
	if scheme, _ := lake.Scheme(p.Path); scheme != "" || strings.HasPrefix(p.Path, "/") {
		return p.Path
	}
	return strings.TrimSuffix(t.Folder.Name(), "/") + "/" + p.Path
}

// ChoosePartitions keeps the last partitions among the data files that the condition has left, or all if last is 0. It
// also returns the partitions that are missing between them. The results are zero if the table has no partition key.
func (t *Table) ChoosePartitions(last int) (c partition.Choice, gaps []partition.Path, err error) {
	key, whyNot := t.PartitionKey()
	if key == "" && last > 0 {
		return c, nil, param.Errorf(param.Invalid, "%s: last_partitions cannot apply, since the %s table %s: "+
			"select rows with where", t.query.Path, t.Kind, whyNot)
	}
	if key == "" {
		return c, nil, nil
	}
	files := make([]partition.File, len(t.Parts))
	for i, p := range t.Parts {
		files[i].Name = p.Path
		files[i].Path = partition.Path{Keys: []string{key}, Values: []string{p.Partition}}
	}
	c, err = partition.NewSelector(partition.Rules{Last: last}).Choose(t.query.Path, files)
	if err != nil {
		return c, nil, err
	}
	t.Parts, _ = Chosen(c, t.Parts)
	files, _ = Chosen(c, files)
	// The condition may have dropped partitions by their statistics. Those are not missing.
	exists := table.NewIndex(t.partitionValues())
	gaps = partition.NewSelector(partition.Rules{Where: t.query.Where}).Gaps(PathsOf(files))
	gaps = slices.DeleteFunc(gaps, func(p partition.Path) bool { return exists.Has(p.Values[0]) })
	return c, gaps, nil
}

// DropEmptyPartitions removes the partitions without rows that would be among the last ones, and returns their values.
func (t *Table) DropEmptyPartitions(ctx context.Context, last int) (empty []string, err error) {
	hasRows := map[string]bool{}
	for {
		window, parts := *t, *t.Table
		window.Table = &parts
		choice, _, err := window.ChoosePartitions(last)
		if err != nil {
			return nil, err
		}
		values := slices.DeleteFunc(choice.Values, func(value string) bool { return hasRows[value] })
		if len(values) == 0 {
			return empty, nil
		}
		found := make([]bool, len(values))
		err = parallel.Try(ctx, len(values), func(ctx context.Context, i int) error {
			found[i] = slices.ContainsFunc(parts.Parts, func(p lake.DataFile) bool {
				return p.Partition == values[i] && t.hasRows(ctx, &p)
			})
			return context.Cause(ctx)
		})
		if err != nil {
			return nil, err
		}
		for i, value := range values {
			hasRows[value] = found[i]
			if !found[i] {
				empty = append(empty, value)
				t.Parts = slices.DeleteFunc(t.Parts, func(p lake.DataFile) bool { return p.Partition == value })
			}
		}
	}
}

// hasRows reports whether a data file has a row that is not deleted by its position. It reads the file's footer, since
// the statistics in a Delta log are optional. A file that cannot be read counts as having rows, so the scan reports it.
func (t *Table) hasRows(ctx context.Context, p *lake.DataFile) bool {
	stored, err := t.Folder.Open(ctx, p.Path)
	if err != nil {
		return true
	}
	defer stored.Close() // read only
	file, err := columnar.OpenParquet(stored, stored.Size(), stored.Name())
	if err != nil {
		return true
	}
	defer file.Close()
	if p.Deletes == nil || file.Rows() == 0 {
		return file.Rows() > 0
	}
	deletes, err := p.Deletes(ctx)
	return err != nil || deletes.At == nil || deletes.At.GetCardinality() < uint64(file.Rows())
}

// ExplainNoRows adds the partitions of a table to the error that no row matches, if no data file can have one.
// t may be nil.
func (t *Table) ExplainNoRows(err error) error {
	if t == nil || len(t.Parts) > 0 || len(t.All) == 0 || t.PartitionedBy == "" {
		return err
	}
	return fmt.Errorf("%w (%s)", err, partition.Describe(t.PartitionedBy, t.partitionValues()))
}

// partitionValues returns the partitions of all data files that have one, selected or not.
func (t *Table) partitionValues() []string {
	values := buffer.Map(t.All, func(p lake.DataFile) string { return p.Partition })
	return slices.DeleteFunc(values, func(value string) bool { return value == "" })
}

// PathsOf returns the partition of each file.
func PathsOf(files []partition.File) []partition.Path {
	return buffer.Map(files, func(f partition.File) partition.Path { return f.Path })
}

// Chosen returns the elements that a choice keeps, and the others.
func Chosen[T any](c partition.Choice, all []T) (kept, dropped []T) {
	for i, x := range all {
		if c.Keep[i] {
			kept = append(kept, x)
		} else {
			dropped = append(dropped, x)
		}
	}
	return kept, dropped
}
