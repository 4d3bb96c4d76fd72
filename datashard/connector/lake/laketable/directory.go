package laketable

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/datashard/connector/objectstore"
	"parley/internal/param"
)

// localDir is a local directory that holds a Delta or Iceberg table.
type localDir struct {
	access *objectstore.Access
	path   string
}

func (d localDir) Name() string { return d.path }

func (d localDir) List(_ context.Context, folder string) (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(d.path, folder))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (d localDir) Open(_ context.Context, path string) (lake.File, error) {
	scheme, name := lake.Scheme(path)
	switch {
	case scheme != "":
		return nil, errOutsideTable(d.path, path)
	case !filepath.IsAbs(name):
		name = filepath.Join(d.path, name)
	}
	f, err := d.access.Open(name)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &diskFile{f, info.Size()}, nil
}

// diskFile is a local file of a Delta or Iceberg table.
type diskFile struct {
	*os.File
	size int64
}

func (f *diskFile) Size() int64 { return f.size }

// bucketDir is a prefix of an object store that holds a Delta or Iceberg table.
type bucketDir struct {
	access *objectstore.Access
	url    string // with a / at its end
}

func (b *bucketDir) Name() string { return strings.TrimSuffix(b.url, "/") }

func (b *bucketDir) List(ctx context.Context, folder string) (names []string, err error) {
	at := b.url + folder + "/"
	found, err := b.access.List(ctx, at)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, o := range found {
		if name := strings.TrimPrefix(o.Name(), at); !strings.Contains(name, "/") {
			names = append(names, name)
		}
		_ = o.Close() // read only
	}
	return names, err
}

func (b *bucketDir) Open(ctx context.Context, path string) (lake.File, error) {
	scheme, name := lake.Scheme(path)
	here, _ := lake.Scheme(b.url)
	switch {
	case scheme == here:
		name = here + "://" + name
	case scheme != "" || strings.HasPrefix(name, "/"):
		return nil, errOutsideTable(b.Name(), path)
	default:
		name = b.url + name
	}
	found, err := b.access.List(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(found) != 1 {
		for _, o := range found {
			_ = o.Close() // read only
		}
		return nil, param.Errorf(param.Invalid, "%s: matches %d objects, but must be a single file of the table", name,
			len(found))
	}
	return found[0], nil
}

// errOutsideTable is the error for a data file that cannot be reached from its table's location.
func errOutsideTable(folder, path string) error {
	return param.Errorf(param.Invalid, "%s: the table has files in another location, such as %s, which cannot be "+
		"read from here: read the table where it was written, or copy it with its files using the tool that writes it",
		folder, path)
}

// uploadedDir is the uploaded directory of a Delta or Iceberg table.
type uploadedDir struct {
	path  string
	files []objectstore.Object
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
	i, found := slices.BinarySearchFunc(d.files, name, func(f objectstore.Object, name string) int {
		return strings.Compare(f.Name(), name)
	})
	if !found {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return d.files[i], nil
}
