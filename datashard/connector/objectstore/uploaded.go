package objectstore

import (
	"cmp"
	"path/filepath"
	"strings"

	"parley/internal/job"
	"parley/internal/storage/datafile"
)

// Uploaded is a dataset whose files were uploaded from another machine, as datashard.ListUpload listed them. It takes
// the place of whatever this machine has at that path, and Access.Permit does not apply to it.
type Uploaded struct {
	job.Upload
	Files []Object // at least one, named and sorted by their paths on that machine; closing them must have no effect
}

// Uploaded returns the upload of a path, or nil. The path of a table may have been pinned to a metadata file since.
func (a *Access) Uploaded(path string) *Uploaded {
	for _, u := range a.Uploads {
		if u.Path == path || u.Table != "" && tableRoot(u.Path) == tableRoot(path) {
			return u
		}
	}
	return nil
}

func tableRoot(path string) string {
	root, _ := datafile.MetadataFile(path)
	return filepath.Clean(cmp.Or(root, path))
}

// IsDir reports whether the path of the upload is a directory, and not a file or a glob.
func (u *Uploaded) IsDir() bool {
	return strings.HasPrefix(u.Files[0].Name(), filepath.Clean(u.Path)+"/")
}
