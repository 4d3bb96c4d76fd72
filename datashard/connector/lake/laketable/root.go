package laketable

import (
	"cmp"
	"context"
	"path"
	"strings"

	"parley/datashard/connector/lake"
	"parley/datashard/connector/lake/delta"
	"parley/datashard/connector/lake/iceberg"
	"parley/datashard/connector/objectstore"
	"parley/internal/storage/datafile"
)

// Root is the root directory of a Delta or Iceberg table.
type Root struct {
	lake.Directory
	Kind    string // of the table
	records string // the metadata file that was asked for, or ""
}

// At returns the table at a path, or nil. For an unsupported table format it returns the table and an error.
func At(ctx context.Context, name string, access *objectstore.Access) (folder *Root, err error) {
	folder = new(Root)
	if table, records := datafile.MetadataFile(name); table != "" {
		name = table
		folder.Kind = "Iceberg"
		folder.records = records
	}
	if u := access.Uploaded(name); u != nil {
		folder.Directory = uploadedDir{name, u.Files}
		folder.Kind = u.Table
	} else if !objectstore.IsURL(name) {
		if err := access.Permit.Read(name); err != nil {
			return nil, err
		}
		folder.Directory = localDir{access, name}
		folder.Kind = cmp.Or(folder.Kind, datafile.TableIn(name))
	} else {
		if scheme, _ := lake.Scheme(name); access.Remote == nil || scheme == "http" || scheme == "https" ||
			strings.ContainsAny(name, "*?[") {
			return nil, nil // HTTP servers and globs cannot be listed as a directory
		}
		folder.Directory = &bucketDir{access, strings.TrimRight(name, "/") + "/"}
		for i := 0; i < len(datafile.MetadataDirs) && folder.Kind == ""; i++ {
			names, err := folder.List(ctx, datafile.MetadataDirs[i])
			if err != nil {
				return nil, err
			}
			for _, name := range names {
				folder.Kind = cmp.Or(folder.Kind, datafile.TableOf(datafile.MetadataDirs[i]+"/"+name))
			}
		}
	}
	switch {
	case folder.Kind == "":
		return nil, nil
	case readers[folder.Kind] == nil:
		err = datafile.RefuseTable(name, folder.Kind)
	}
	return folder, err
}

// CheckPart rejects a URL that selects only part of a table: a glob in its directory, or a subdirectory.
func CheckPart(ctx context.Context, url string, access *objectstore.Access) error {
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
			if table, _ := At(ctx, folder, access); table != nil { // listing the files reports any error
				return datafile.RefuseTable(url, table.Kind)
			}
		}
		base := path.Base(folder)
		if base != "data" && !strings.Contains(base, "=") {
			return nil
		}
		folder = strings.TrimSuffix(folder, "/"+base)
	}
}

// readers read table metadata, by table format.
var readers = map[string]func(context.Context, lake.Directory, lake.VersionSelector) (*lake.Table, error){
	"Delta":   delta.Read,
	"Iceberg": iceberg.Read,
}
