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

// lakeTable is a Delta or Iceberg table at the selected version.
type lakeTable struct {
	*lake.Table
	folder lake.Directory
	all    []lake.DataFile // also those that are not selected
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
	options := r.options
	// A URL is first tried as an object. Only if that is missing or empty (a directory marker) is it tried as a table.
	object := isURL.MatchString(name) && !strings.HasSuffix(name, "/")
	if file, _ := datafile.MetadataFile(name); !object || file != "" {
		folder, err = lakeAt(ctx, name, options)
		if folder != nil {
			return nil, folder, err
		}
	}
	// The error of resolve takes precedence, since it explains best what is wrong with a path.
	found, resolveErr := r.resolve(ctx, name)
	if object && (errors.Is(resolveErr, fs.ErrNotExist) || len(found) == 1 && found[0].empty) {
		if folder, err := lakeAt(ctx, name, options); folder != nil {
			closeLocations(found)
			return nil, folder, err
		}
	}
	return found, nil, cmp.Or(resolveErr, err)
}

// lakeAt returns the table at a path, or nil. For an unsupported table format it returns the table and an error.
func lakeAt(ctx context.Context, name string, options *Options) (folder *lakeDir, err error) {
	folder = new(lakeDir)
	if table, records := datafile.MetadataFile(name); table != "" {
		name, folder.kind, folder.records = table, "Iceberg", records
	}
	if u := options.uploaded(name); u != nil {
		folder.Directory, folder.kind = uploadedDir{name, u.Files}, u.Table
	} else if !isURL.MatchString(name) {
		if err := options.Permit.Read(name); err != nil {
			return nil, err
		}
		folder.Directory = localDir{options, name}
		folder.kind = cmp.Or(folder.kind, datafile.TableIn(name))
	} else {
		if scheme, _ := lake.Scheme(name); options.Remote == nil || scheme == "http" || scheme == "https" || strings.ContainsAny(name, "*?[") {
			return nil, nil // HTTP servers and globs cannot be listed as a directory
		}
		folder.Directory = &bucketDir{options, strings.TrimRight(name, "/") + "/"}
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
func checkPart(ctx context.Context, url string, options *Options) error {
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
			if table, _ := lakeAt(ctx, folder, options); table != nil { // listing the files reports any error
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

// openLake reads a table's metadata, and returns the locations of its data files.
func (l *Listing) openLake(ctx context.Context, folder *lakeDir) ([]fileLocation, error) {
	want := lake.VersionSelector{Records: folder.records, Known: l.source.Where != ""}
	if n, ok := l.source.Version.Number(); ok {
		want.Version = &n
	} else {
		want.Name = string(l.source.Version)
	}
	if l.source.AsOf != "" {
		at, err := table.ParseTime(l.source.AsOf)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s: %s is not a valid time: write it as 2024-01-31 or 2024-01-31T07:05:00Z", l.source.Path, table.Quote(l.source.AsOf))
		}
		want.AsOf = new(at.UnixMilli())
	}
	t, err := readers[folder.kind](ctx, folder, want)
	if err != nil {
		return nil, err
	}
	if err := l.useLake(t, folder); err != nil {
		return nil, err
	}
	if err := l.chooseLakePartitions(); err != nil {
		return nil, err
	}
	return l.lake.locations(), nil
}

// useLake makes a table the listing's, and applies Source.Where to it.
func (l *Listing) useLake(t *lake.Table, folder lake.Directory) error {
	l.lake = &lakeTable{Table: t, folder: folder, all: slices.Clone(t.Parts)}
	if l.source.Where == "" {
		return nil
	}
	if err := t.Where(l.source.Where); err != nil {
		return param.Errorf(param.Invalid, "%s: %w", l.source.Path, err)
	}
	return nil
}

// locations returns those of the selected data files.
func (t *lakeTable) locations() []fileLocation {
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
