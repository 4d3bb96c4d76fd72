package datashard

import (
	"cmp"
	"context"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/storage/datafile"
)

// ListUpload returns the local files that another machine needs in order to read a source, and the details that it
// cannot infer from these files, such as the format. For a Delta or Iceberg table they are all files in its directory,
// except the data files that the source excludes.
func ListUpload(ctx context.Context, s Source) (u job.Upload, files []string, err error) {
	u.Path = s.Path
	folder, err := lakeAt(ctx, s.Path, new(fileAccess))
	if err != nil {
		return u, nil, err
	}
	if folder != nil {
		u.Format, u.Table = "parquet", folder.kind
		excluded := excludedFiles(ctx, s)
		err := filepath.WalkDir(folder.Name()+"/", func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && !excluded[filepath.Clean(path)] {
				files = append(files, path)
			}
			return err
		})
		return u, files, err
	}
	l, err := List(ctx, s, Options{})
	if err != nil {
		return u, nil, err
	}
	u.Format = l.source.Format
	for _, w := range l.unlisted {
		w.Message = strings.ToValidUTF8(w.Message, "\uFFFD") // it becomes a part of the job
		u.Warnings = append(u.Warnings, w)
	}
	for _, f := range l.storedFiles() {
		files = append(files, f.path)
		if f.queries != nil {
			files = append(files, f.queries.path)
		}
	}
	return u, files, nil
}

// excludedFiles returns the data files of a table that a source does not read.
func excludedFiles(ctx context.Context, s Source) map[string]bool {
	if s.Partitions() == nil {
		return nil
	}
	l, err := List(ctx, s, Options{})
	if err != nil { // the job reports it
		return nil
	}
	excluded := map[string]bool{}
	for i := range l.lake.all {
		excluded[filepath.Clean(l.lake.pathOf(&l.lake.all[i]))] = true
	}
	for _, f := range l.files {
		delete(excluded, filepath.Clean(f.path))
	}
	return excluded
}

// Uploaded is a dataset whose files were uploaded from another machine, as ListUpload listed them. It takes the place
// of whatever this machine has at that path, and Options.Permit does not apply to it.
type Uploaded struct {
	job.Upload
	Files []Object // at least one, named and sorted by their paths on that machine; closing them must have no effect
}

// uploaded returns the upload of a path, or nil. The path of a table may have been pinned to a metadata file since.
func (a *fileAccess) uploaded(path string) *Uploaded {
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

func (u *Uploaded) isDir() bool {
	return strings.HasPrefix(u.Files[0].Name(), filepath.Clean(u.Path)+"/")
}

// uploadLocations returns the files of an upload with the partition keys that resolve gives them on their own machine.
func uploadLocations(u *Uploaded) []fileLocation {
	root := globRoot(u.Path)
	if u.isDir() {
		root = u.Path
	} else if name := u.Files[0].Name(); name == filepath.Clean(u.Path) {
		root = name
	}
	return buffer.Map(u.Files, func(f Object) fileLocation { return locationOf(f, root) })
}

// documentRoot returns the prefix of the files' paths that is not part of their names as documents.
func documentRoot(u *Uploaded) string {
	if u.isDir() {
		return filepath.Clean(u.Path) + "/"
	}
	return fixedDirectory(filepath.Clean(u.Path))
}

// uploadedDir is the uploaded directory of a Delta or Iceberg table.
type uploadedDir struct {
	path  string
	files []Object
}

func (d uploadedDir) Name() string { return d.path }

func (d uploadedDir) List(_ context.Context, folder string) (names []string, err error) {
	for _, f := range d.files {
		if filepath.Dir(f.Name()) == filepath.Join(d.path, folder) {
			names = append(names, filepath.Base(f.Name()))
		}
	}
	return names, nil
}

func (d uploadedDir) Open(_ context.Context, path string) (lake.File, error) {
	scheme, name := lake.Scheme(path)
	if !filepath.IsAbs(name) {
		name = filepath.Join(d.path, name)
	}
	name = filepath.Clean(name)
	if scheme != "" || !strings.HasPrefix(name, filepath.Clean(d.path)+"/") {
		return nil, errOutsideTable(d.path, path)
	}
	i, found := slices.BinarySearchFunc(d.files, name, func(f Object, name string) int { return strings.Compare(f.Name(), name) })
	if !found {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return d.files[i], nil
}
