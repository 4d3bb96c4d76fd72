package location

import (
	"os"
	"path/filepath"
	"strings"

	"parley/datashard/connector/lake"
	"parley/datashard/connector/lake/laketable"
	"parley/datashard/connector/objectstore"
	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/storage/partition"
)

// File says where a file of a dataset is, and what its partition values are.
type File struct {
	Path      string             // or the name of the object
	Object    objectstore.Object // nil for a file of this machine
	Keys      []string           // of the partition directories on the way to it
	Values    []string           // parallel to Keys
	AllKeys   []string           // Keys with those that are not selected
	AllValues []string           // parallel to AllKeys
	Partition partition.Path     // by which it was selected
	Whole     partition.Path     // all key=value directories of its path
	Empty     bool               // has no bytes
	Stored    int64              // its size; 0 if that is not known
	Stamp     Stamp              // of a local file when it was listed; zero if it is not known
	Queries   *File              // has the sizes of the groups of libsvm rows; nil unless they are read
	Part      *lake.DataFile     // of a table; nil for all other files
	Documents []Document         // if this is a group of them, and not a file
	Runs      []columnar.Run     // its part of an excerpt, in rows or stored bytes; nil for all of the file
}

func localFile(name string) File {
	p := File{Path: name}
	if info, err := os.Stat(name); err == nil {
		p.Empty = info.Size() == 0
		p.Stored = info.Size()
		p.Stamp = StampOf(info)
	}
	return p
}

// OfObject returns the location of an object, with the partition keys of the directories below root.
func OfObject(o objectstore.Object, root string) File {
	p := File{Path: o.Name(), Object: o, Empty: o.Size() == 0 && !o.Sequential()}
	if !o.Sequential() {
		p.Stored = o.Size()
	}
	p.Keys, p.Values = hiveKeys(strings.TrimPrefix(p.Path, root))
	return p
}

// hiveKeys parses the key=value directories of a path.
func hiveKeys(path string) (keys, values []string) {
	p := partition.PathOf(path)
	return p.Keys, p.Values
}

// PartitionOf returns the key=value directories of a file below the path of its dataset, or below the fixed part of a
// glob. Those are its keys, except with some globs, which keep the columns that they have always had.
func PartitionOf(f *File, dataset string) partition.Path {
	if !objectstore.IsURL(dataset) {
		dataset = filepath.ToSlash(filepath.Clean(dataset))
	}
	name := filepath.ToSlash(f.Path)
	for _, root := range []string{strings.TrimSuffix(dataset, "/") + "/", partition.GlobRoot(dataset)} {
		if below, ok := strings.CutPrefix(name, root); ok {
			return partition.PathOf(below)
		}
	}
	return partition.Path{Keys: f.Keys, Values: f.Values}
}

// OfTable returns the locations of the selected data files of a table.
func OfTable(t *laketable.Table) []File {
	if len(t.Parts) == 0 { // an empty table still has a schema
		return []File{{Path: t.Folder.Name(), Part: new(lake.DataFile)}}
	}
	all := make([]File, len(t.Parts))
	for i := range t.Parts {
		p := &t.Parts[i]
		all[i] = File{Path: t.PathOf(p), Part: p}
	}
	return all
}

// uploadLocations returns the files of an upload with the partition keys that resolve gives them on their own machine.
func uploadLocations(u *objectstore.Uploaded) []File {
	root := globRoot(u.Path)
	if u.IsDir() {
		root = u.Path
	} else if name := u.Files[0].Name(); name == filepath.Clean(u.Path) {
		root = name
	}
	return buffer.Map(u.Files, func(f objectstore.Object) File { return OfObject(f, root) })
}

// StoredBytes returns the total size of those files whose size is known.
func StoredBytes(files []File) (n int64) {
	for i := range files {
		n += files[i].Stored
	}
	return n
}

// Close closes the remote objects of some files.
func Close(found []File) {
	for _, p := range found {
		if p.Object != nil {
			_ = p.Object.Close() // read only
		}
		if p.Queries != nil {
			Close([]File{*p.Queries})
		}
		for _, d := range p.Documents {
			Close([]File{d.File})
		}
	}
}
