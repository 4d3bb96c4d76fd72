package datashard

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/datashard/connector/lake/delta"
	"parley/datashard/connector/lake/iceberg"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
)

// lakeDir is the root directory of a Delta or Iceberg table.
type lakeDir struct {
	lake.Directory
	kind    string // of the table
	records string // the metadata file that was asked for, or ""
}

// lakeTable is a Delta or Iceberg table at the selected version. Its Parts are the selected data files.
type lakeTable struct {
	*lake.Table
	folder lake.Directory  // has its files
	all    []lake.DataFile // the data files of the version, also those that are not selected
	query  lakeQuery       // by which they were selected
}

// planTable describes the table for the manifest. t may be nil.
func (t *lakeTable) planTable() *plan.TableVersion {
	if t == nil {
		return nil
	}
	return &plan.TableVersion{Kind: t.Kind, Version: t.Version, Records: t.Records, Warnings: t.Warnings}
}

// pathOf returns the path or URL of a data file.
func (t *lakeTable) pathOf(p *lake.DataFile) string {
	if scheme, _ := lake.Scheme(p.Path); scheme != "" || strings.HasPrefix(p.Path, "/") {
		return p.Path
	}
	return strings.TrimSuffix(t.folder.Name(), "/") + "/" + p.Path
}

// TableWarnings returns warnings about ambiguous metadata of a Delta or Iceberg table, or about skipped subdirectories.
func (l *Listing) TableWarnings() []param.Warning {
	if l.lake == nil {
		return l.unlisted
	}
	return l.lake.Warnings
}

// readers read table metadata, by table format.
var readers = map[string]func(context.Context, lake.Directory, lake.VersionSelector) (*lake.Table, error){"Delta": delta.Read, "Iceberg": iceberg.Read}

// locate returns the files that a path stands for, or the directory of the table that it is.
func (r *resolver) locate(ctx context.Context, name string) (found []fileLocation, folder *lakeDir, err error) {
	access := r.access
	// A URL is first tried as an object. Only if that is missing or empty (a directory marker) is it tried as a table.
	object := isURL(name) && !strings.HasSuffix(name, "/")
	if file, _ := datafile.MetadataFile(name); !object || file != "" {
		folder, err = lakeAt(ctx, name, access)
		if folder != nil {
			return nil, folder, err
		}
	}
	// The error of resolve takes precedence, since it explains best what is wrong with a path.
	found, resolveErr := r.resolve(ctx, name)
	if object && (errors.Is(resolveErr, fs.ErrNotExist) || len(found) == 1 && found[0].empty) {
		if folder, err := lakeAt(ctx, name, access); folder != nil {
			closeLocations(found)
			return nil, folder, err
		}
	}
	return found, nil, cmp.Or(resolveErr, err)
}

// lakeAt returns the table at a path, or nil. For an unsupported table format it returns the table and an error.
func lakeAt(ctx context.Context, name string, access *fileAccess) (folder *lakeDir, err error) {
	folder = new(lakeDir)
	if table, records := datafile.MetadataFile(name); table != "" {
		name, folder.kind, folder.records = table, "Iceberg", records
	}
	if u := access.uploaded(name); u != nil {
		folder.Directory, folder.kind = uploadedDir{name, u.Files}, u.Table
	} else if !isURL(name) {
		if err := access.Permit.Read(name); err != nil {
			return nil, err
		}
		folder.Directory = localDir{access, name}
		folder.kind = cmp.Or(folder.kind, datafile.TableIn(name))
	} else {
		if scheme, _ := lake.Scheme(name); access.Remote == nil || scheme == "http" || scheme == "https" || strings.ContainsAny(name, "*?[") {
			return nil, nil // HTTP servers and globs cannot be listed as a directory
		}
		folder.Directory = &bucketDir{access, strings.TrimRight(name, "/") + "/"}
		for i := 0; i < len(datafile.MetadataDirs) && folder.kind == ""; i++ {
			names, err := folder.List(ctx, datafile.MetadataDirs[i])
			if err != nil {
				return nil, err
			}
			for _, name := range names {
				folder.kind = cmp.Or(folder.kind, datafile.TableOf(datafile.MetadataDirs[i]+"/"+name))
			}
		}
	}
	switch {
	case folder.kind == "":
		return nil, nil
	case readers[folder.kind] == nil:
		err = datafile.RefuseTable(name, folder.kind)
	}
	return folder, err
}

// checkPart rejects a URL that selects only part of a table: a glob in its directory, or a subdirectory.
func checkPart(ctx context.Context, url string, access *fileAccess) error {
	glob := strings.IndexAny(url, "*?[")
	if glob < 0 && !strings.HasSuffix(url, "/") {
		return nil // a single object may be read whatever it is
	}
	if glob >= 0 {
		url = url[:glob]
	}
	folder := strings.TrimRight(url[:strings.LastIndexByte(url, '/')+1], "/")
	for seen := glob < 0; ; seen = false { // without a glob, locate has checked the directory itself
		if !seen {
			if table, _ := lakeAt(ctx, folder, access); table != nil { // listing the files reports any error
				return datafile.RefuseTable(url, table.kind)
			}
		}
		base := path.Base(folder)
		if base != "data" && !strings.Contains(base, "=") {
			return nil
		}
		folder = strings.TrimSuffix(folder, "/"+base)
	}
}

// openLake reads a table's metadata, and returns the locations of its selected data files.
func (l *Listing) openLake(ctx context.Context, folder *lakeDir) (_ []fileLocation, err error) {
	s := l.source
	l.lake, err = folder.readTable(ctx, lakeQuery{path: s.Path, version: s.Version, asOf: s.AsOf, where: s.Where})
	if err != nil {
		return nil, err
	}
	choice, gaps, err := l.lake.choosePartitions(s.LastPartitions)
	if err != nil {
		return nil, err
	}
	l.partitions = describePartitions(s.Path, choice, gaps)
	return lakeLocations(l.lake), nil
}

// lakeQuery says which version and which rows of a table are wanted.
type lakeQuery struct {
	path    string           // of the table, for messages
	version job.TableVersion // a number or a name; empty for the newest version, or for that of asOf
	asOf    string           // a time as the user wrote it, or empty
	where   string           // a condition on the rows, or empty
}

// readTable reads the metadata of the table, and selects the data files that may have rows of the query.
func (folder *lakeDir) readTable(ctx context.Context, q lakeQuery) (*lakeTable, error) {
	want := lake.VersionSelector{Records: folder.records, Known: q.where != ""}
	if n, ok := q.version.Number(); ok {
		want.Version = &n
	} else {
		want.Name = string(q.version)
	}
	if q.asOf != "" {
		at, err := table.ParseTime(q.asOf)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s: %s is not a valid time: write it as 2024-01-31 or 2024-01-31T07:05:00Z", q.path, table.Quote(q.asOf))
		}
		want.AsOf = new(at.UnixMilli())
	}
	t, err := readers[folder.kind](ctx, folder, want)
	if err != nil {
		return nil, err
	}
	return newLakeTable(t, folder, q)
}

// newLakeTable applies the condition of a query to a table whose version is chosen already. That changes t.
func newLakeTable(t *lake.Table, folder lake.Directory, q lakeQuery) (*lakeTable, error) {
	selected := &lakeTable{Table: t, folder: folder, all: slices.Clone(t.Parts), query: q}
	if q.where == "" {
		return selected, nil
	}
	if err := t.Where(q.where); err != nil {
		return nil, param.Errorf(param.Invalid, "%s: %w", q.path, err)
	}
	return selected, nil
}

// lakeLocations returns the locations of the selected data files of a table.
func lakeLocations(t *lakeTable) []fileLocation {
	if len(t.Parts) == 0 { // an empty table still has a schema
		return []fileLocation{{path: t.folder.Name(), part: new(lake.DataFile)}}
	}
	all := make([]fileLocation, len(t.Parts))
	for i := range t.Parts {
		p := &t.Parts[i]
		all[i] = fileLocation{path: t.pathOf(p), part: p}
	}
	return all
}
