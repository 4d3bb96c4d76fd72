package stream

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/datashard"
	"parley/internal/datafile"
	"parley/internal/param"
)

// fileOrder orders the files of a directory: by modification time in nanoseconds, then by name.
type fileOrder struct {
	Time int64  `json:"time"`
	Name string `json:"name"` // below the directory
}

func (a fileOrder) compare(b fileOrder) int {
	return cmp.Or(cmp.Compare(a.Time, b.Time), strings.Compare(a.Name, b.Name))
}

// listedFile is a data file as a listing found it.
type listedFile struct {
	fileOrder
	size int64
	// changed is when a local file was last written, linked or renamed, in nanoseconds; 0 if unknown.
	changed int64
}

// temporarySuffixes end the names of files that are renamed when they are complete.
var temporarySuffixes = []string{".tmp", ".temp", ".part", ".partial", ".filepart", ".crdownload", ".inprogress", "._COPYING_", "~"}

// list returns the data files in their order.
func (d *directory) list(ctx context.Context) (files []listedFile, err error) {
	if d.remote {
		files, err = d.listRemote(ctx)
	} else {
		files, err = d.listLocal()
	}
	if err != nil {
		return nil, err
	}
	committed, err := d.spark.committed(ctx, d)
	files = slices.DeleteFunc(files, func(f listedFile) bool {
		return f.size == 0 || !committed(f.Name) || slices.ContainsFunc(temporarySuffixes, func(s string) bool { return strings.HasSuffix(f.Name, s) })
	})
	slices.SortFunc(files, func(a, b listedFile) int { return a.compare(b.fileOrder) })
	return files, err
}

func (d *directory) listLocal() (files []listedFile, err error) {
	names, err := d.localNames()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		info, err := os.Stat(name)
		if errors.Is(err, fs.ErrNotExist) { // renamed meanwhile
			continue
		}
		if err != nil {
			return nil, param.Errorf(param.Retryable, "%w", err)
		}
		if below := strings.TrimPrefix(name, d.root); info.Mode().IsRegular() && !datafile.IsSidecar(below) {
			files = append(files, listedFile{fileOrder{info.ModTime().UnixNano(), below}, info.Size(), changeTime(info)})
		}
	}
	return files, nil
}

func (d *directory) localNames() ([]string, error) {
	if !strings.HasSuffix(d.pattern, "/") {
		names, err := filepath.Glob(d.pattern)
		if err != nil {
			return nil, param.Errorf(param.Invalid, "%s: malformed glob: %w", d.Path, err)
		}
		return names, datafile.CheckFolders(names)
	}
	names, err := datafile.List(d.pattern)
	for try := 0; errors.Is(err, fs.ErrNotExist) && try < 10; try++ { // a file was renamed during the listing
		names, err = datafile.List(d.pattern)
	}
	if err != nil && param.KindOf(err) == param.Unknown {
		err = param.Errorf(param.Retryable, "%s: cannot be listed: %w", d.Path, err)
	}
	return names, err
}

func (d *directory) listRemote(ctx context.Context) (files []listedFile, err error) {
	objects, err := d.objects(ctx, d.pattern)
	for _, o := range objects {
		f := listedFile{fileOrder: fileOrder{Name: strings.TrimPrefix(o.Name(), d.root)}, size: o.Size()}
		if dated, ok := o.(interface{ Modified() time.Time }); ok && !dated.Modified().IsZero() {
			f.Time = dated.Modified().UnixNano()
		}
		files = append(files, f)
		_ = o.Close() // read only
	}
	return files, err
}

// objects lists a URL. It is no error if there is nothing.
func (d *directory) objects(ctx context.Context, url string) ([]datashard.Object, error) {
	if err := d.Options.Permit.Read(url); err != nil {
		return nil, err
	}
	found, err := d.Options.Remote.List(ctx, url)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return found, err
}

// open opens a file by its name below the directory. If there is none, errors.Is(err, fs.ErrNotExist).
func (d *directory) open(ctx context.Context, name string) (datashard.Object, error) {
	path := d.root + name
	if d.remote {
		found, err := d.objects(ctx, path)
		if len(found) == 1 {
			return found[0], nil
		}
		for _, o := range found {
			_ = o.Close() // read only
		}
		return nil, cmp.Or(err, fs.ErrNotExist)
	}
	f, err := d.Options.Permit.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return localFile{newSection(path, f, info.Size()), f}, nil
}

type localFile struct {
	section
	file *os.File
}

func (f localFile) Close() error { return f.file.Close() }
