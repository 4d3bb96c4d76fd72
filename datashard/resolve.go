package datashard

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"unicode/utf8"

	"parley/datashard/connector/lake"
	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// fileLocation says where a file of a dataset is, and what its partition values are.
type fileLocation struct {
	path               string   // or the name of the object
	object             Object   // nil for a file of this machine
	keys               []string // of the partition directories on the way to it
	values             []string
	allKeys, allValues []string       // also those that are not selected
	partition          partition.Path // by which it was selected
	whole              partition.Path // all key=value directories of its path
	empty              bool           // has no bytes
	stored             int64          // its size; 0 if that is not known
	stamp              FileStamp
	queries            *fileLocation  // has the sizes of the groups of libsvm rows; nil unless they are read
	part               *lake.DataFile // of a table; nil for all other files
	documents          []document     // if this is a group of them, and not a file
	runs               []columnar.Run // its part of an excerpt, in rows or stored bytes; nil for all of the file
}

var urlStart = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://`)

// isURL reports whether a path begins with a scheme, such as s3://.
func isURL(path string) bool { return urlStart.MatchString(path) }

// resolve returns the files of a path, sorted by name. An existing name is never treated as a glob.
func resolve(ctx context.Context, path string, access *fileAccess) ([]fileLocation, error) {
	r := resolver{access: access}
	return r.resolve(ctx, path)
}

// foundFiles is what a path stands for: either files or a table.
type foundFiles struct {
	files   []fileLocation  // sorted by name; nil for a table
	table   *lakeDir        // the directory of a Delta or Iceberg table; nil for plain files
	skipped []param.Warning // about the subdirectories that are not read
}

// findFiles returns the files of a path, or the table that it is. It does not list the partitions that are not selected,
// but may still return some of their files. The caller closes the files.
func findFiles(ctx context.Context, path string, selected *partition.Selector, access *fileAccess) (foundFiles, error) {
	r := resolver{access: access, selected: selected}
	files, table, err := r.locate(ctx, path)
	if err != nil {
		return foundFiles{}, err
	}
	found := foundFiles{files: files, table: table}
	if u := access.uploaded(path); u != nil {
		found.skipped = u.Warnings
	} else {
		found.skipped = datafile.SkippedWarning(datafile.WithFiles(r.others), "are not named key=value",
			"rename them, or give a glob of the files to read")
	}
	return found, nil
}

// resolver is resolve for the selected partitions of a path. It lists no others, but may return more than is selected.
type resolver struct {
	access   *fileAccess
	selected *partition.Selector
	others   []string // the subdirectories that were passed over, since they are not partitions
}

func (r *resolver) resolve(ctx context.Context, path string) ([]fileLocation, error) {
	access := r.access
	if path == "" {
		return nil, param.Errorf(param.Invalid, "no data path given")
	}
	if u := access.uploaded(path); u != nil {
		return sameKeys(uploadLocations(u))
	}
	if isURL(path) {
		return r.objects(ctx, path)
	}
	if err := access.Permit.Read(path); err != nil { // before Stat, so that the existence of a file is not revealed
		return nil, err
	}
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return r.inDirectory(path)
	case err == nil && !info.Mode().IsRegular():
		return nil, param.Errorf(param.Invalid, "%s: is not a regular file: the data is read more than once, so copy it to a file", path)
	case err == nil:
		return locationsOf("", []string{path})
	case errors.Is(err, fs.ErrNotExist) && strings.ContainsAny(path, "*?["):
		return r.matches(path)
	}
	return nil, openError(path, err)
}

// objects lists a URL.
func (r *resolver) objects(ctx context.Context, url string) ([]fileLocation, error) {
	if err := checkPart(ctx, url, r.access); err != nil {
		return nil, err
	}
	found, err := r.access.listPartitions(ctx, url, r.selected)
	if err != nil {
		return nil, err
	}
	root, _, _ := strings.Cut(url, "*")
	all := buffer.Map(found, func(o Object) fileLocation { return locationOf(o, root) })
	return sameKeys(all)
}

// inDirectory returns the data files of a directory and of its partition directories.
func (r *resolver) inDirectory(path string) ([]fileLocation, error) {
	names, others, err := r.selected.List(path)
	r.others = others
	if err != nil {
		if below := new(fs.PathError); errors.As(err, &below) {
			path = below.Path
		}
		return nil, openError(path, err)
	}
	if len(names) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: the directory holds no data files (hidden files and subdirectories that are not named key=value are ignored): add data files, or give a file or a glob", path)
	}
	return locationsOf(path, names)
}

// matches returns the files that match a glob. Sidecars such as _SUCCESS match only a pattern with their first
// character.
func (r *resolver) matches(pattern string) ([]fileLocation, error) {
	found, err := r.selected.Glob(pattern)
	if errors.Is(err, partition.ErrNone) {
		return nil, err
	}
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: malformed glob: %w", pattern, err)
	}
	shown := filepath.Base(pattern)[:1]
	var names []string
	for _, name := range found {
		info, err := os.Stat(name)
		if err != nil {
			return nil, openError(name, err)
		}
		if base := filepath.Base(name); info.Mode().IsRegular() && (!datafile.IsSidecar(base) || strings.HasPrefix(base, shown)) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: no file matches: correct the pattern", pattern)
	}
	if err := datafile.CheckFolders(names); err != nil {
		return nil, err
	}
	return locationsOf(globRoot(pattern), names)
}

// globRoot returns the directory below which the matches of a glob have their partition keys.
func globRoot(pattern string) string {
	root, _, _ := strings.Cut(pattern, "*")
	return filepath.Dir(root + "x")
}

// locationsOf returns the locations of files, with the partition keys of the directories below root.
func locationsOf(root string, names []string) ([]fileLocation, error) {
	slices.Sort(names)
	var all []fileLocation
	for _, name := range names {
		p := localFile(name)
		if root != "" {
			p.keys, p.values = hiveKeys(strings.TrimPrefix(name, root))
		}
		all = append(all, p)
	}
	return sameKeys(all)
}

func localFile(name string) fileLocation {
	p := fileLocation{path: name}
	if info, err := os.Stat(name); err == nil {
		p.empty, p.stored, p.stamp = info.Size() == 0, info.Size(), StampOf(info)
	}
	return p
}

// hiveKeys parses the key=value directories of a path.
func hiveKeys(path string) (keys, values []string) {
	p := partition.PathOf(path)
	return p.Keys, p.Values
}

// withRows drops empty files, which some writers leave. If all are empty they stay, so that an error can name one.
func withRows(all []fileLocation) []fileLocation {
	if !slices.ContainsFunc(all, func(p fileLocation) bool { return !p.empty }) {
		return all
	}
	return slices.DeleteFunc(all, func(p fileLocation) bool { return p.empty })
}

// sameKeys drops empty files, and checks that all others have the same partition keys, unique and in UTF-8.
func sameKeys(all []fileLocation) ([]fileLocation, error) {
	all = withRows(all)
	for _, p := range all {
		for i, key := range p.keys {
			if slices.Contains(p.keys[:i], key) {
				return nil, param.Errorf(param.Invalid, "%s: two directories have the partition key %s: rename one of them", p.path, table.Quote(key))
			}
			if !utf8.ValidString(key + p.values[i]) {
				return nil, param.Errorf(param.Invalid, "%s: the name of the directory %s is not UTF-8: rename it", p.path, table.Quote(key+"="+p.values[i]))
			}
		}
	}
	for _, p := range all[1:] {
		if err := checkSameKeys(p.path, p.keys, all[0].path, all[0].keys); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// openError says why a path cannot be opened, naming it once.
func openError(path string, err error) error {
	switch {
	case param.KindOf(err) != param.Unknown:
		return err
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return param.Errorf(param.Invalid, "%s: %w: correct the path", path, syscall.ENOENT)
	case errors.Is(err, fs.ErrPermission):
		return param.Errorf(param.Invalid, "%s: %w", path, syscall.EACCES)
	}
	return param.Errorf(param.Invalid, "%s: %w", path, param.WithoutPath(err))
}
