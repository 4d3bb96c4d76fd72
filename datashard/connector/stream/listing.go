package stream

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/objectstore"
	"parley/datashard/location"
	"parley/internal/param"
	"parley/internal/storage/datafile"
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
	changed   int64
	inode     uint64 // 0 if unknown
	tag       uint32 // a checksum of the ETag of a remote file; 0 if unknown
	nested    bool   // it is in a local subdirectory that is no partition
	unmatched bool   // the glob matches only the name that it had before it was rotated
}

// temporarySuffixes end the names of files that are renamed when they are complete.
var temporarySuffixes = []string{".tmp", ".temp", ".part", ".partial", ".filepart", ".crdownload", ".inprogress", "._COPYING_", "~"}

// list returns the data files in their order.
func (d *directory) list(ctx context.Context) (files []listedFile, err error) {
	if d.remote {
		files, err = d.listRemote(ctx)
	} else {
		files, d.skipped, err = d.listLocal()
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

// listLocal also returns the subdirectories that cannot be read as a part of the stream.
func (d *directory) listLocal() (files []listedFile, skipped []string, err error) {
	for range 10 {
		files, skipped, err = d.listOnce()
		if !errors.Is(err, fs.ErrNotExist) { // else a file was renamed during the listing
			break
		}
	}
	if err != nil && param.KindOf(err) == param.Unknown {
		err = param.Errorf(param.Retryable, "%s: cannot be listed: %w", d.Path, err)
	}
	return files, skipped, err
}

func (d *directory) listOnce() (files []listedFile, skipped []string, err error) {
	var tree datafile.Tree
	var rotated []string
	if strings.HasSuffix(d.pattern, "/") {
		tree, err = datafile.Walk(d.pattern, d.Exclude)
	} else {
		tree.Files, rotated, err = d.glob()
	}
	if err != nil {
		return nil, nil, err
	}
	for i, name := range slices.Concat(tree.Files, tree.Nested, rotated) {
		info, err := os.Stat(name)
		if err != nil {
			_, notLink := os.Readlink(name)
			if notLink == nil && errors.Is(err, fs.ErrNotExist) {
				continue
			}
			return nil, nil, err
		}
		f := listedFile{size: info.Size(), changed: location.StampOf(info).Changed, inode: location.StampOf(info).Inode}
		f.fileOrder = fileOrder{info.ModTime().UnixNano(), strings.TrimPrefix(name, d.root)}
		f.unmatched = i >= len(tree.Files)+len(tree.Nested)
		f.nested = i >= len(tree.Files) && !f.unmatched
		if info.Mode().IsRegular() && !datafile.IsSidecar(f.Name) {
			files = append(files, f)
		}
	}
	return files, tree.Skipped, nil
}

// glob returns the files that match the pattern, and those that did before they were rotated.
func (d *directory) glob() (names, rotated []string, err error) {
	all, err := filepath.Glob(d.pattern + "*")
	if err != nil {
		return nil, nil, param.Errorf(param.Invalid, "%s: malformed glob: %w", d.Path, err)
	}
	for _, name := range all {
		matches, _ := filepath.Match(d.pattern, name) // the pattern is valid
		matched, _ := filepath.Match(d.pattern, rotationNumber.ReplaceAllString(plainName(name), "$1"))
		if matches {
			names = append(names, name)
		} else if matched && rotationNumber.MatchString(plainName(name)) {
			rotated = append(rotated, name)
		}
	}
	return names, rotated, datafile.CheckFolders(names)
}

func (d *directory) listRemote(ctx context.Context) (files []listedFile, err error) {
	objects, err := d.objects(ctx, d.pattern)
	for _, o := range objects {
		f := listedFile{fileOrder: fileOrder{Name: strings.TrimPrefix(o.Name(), d.root)}, size: o.Size()}
		if dated, ok := o.(interface{ Modified() time.Time }); ok && !dated.Modified().IsZero() {
			f.Time = dated.Modified().UnixNano()
		}
		if tagged, ok := o.(interface{ Tag() string }); ok {
			f.tag = crc32.ChecksumIEEE([]byte(tagged.Tag()))
		}
		files = append(files, f)
		_ = o.Close() // read only
	}
	return files, err
}

// objects lists a URL. It is no error if there is nothing.
func (d *directory) objects(ctx context.Context, url string) ([]objectstore.Object, error) {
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
func (d *directory) open(ctx context.Context, name string) (objectstore.Object, error) {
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

// openListed opens the bytes that a local file had when it was listed.
func (d *directory) openListed(f listedFile) (objectstore.Object, error) {
	file, err := d.Options.Permit.Open(d.root + f.Name)
	if err != nil {
		return nil, err
	}
	return localFile{newSection(d.root+f.Name, file, f.size), file}, nil
}

type localFile struct {
	section
	file *os.File
}

func (f localFile) Close() error { return f.file.Close() }
