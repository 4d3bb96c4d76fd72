package location

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/datashard/connector/lake/laketable"
	"parley/datashard/connector/objectstore"
	"parley/datashard/rawfile"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// Found is what a path stands for: either files or a table.
type Found struct {
	Files   []File          // sorted by name; nil for a table
	Table   *laketable.Root // the directory of a Delta or Iceberg table; nil for plain files
	Skipped []param.Warning // about the subdirectories that are not read
}

// Find returns the files of a path, or the table that it is. It does not list the partitions that are not selected,
// but may still return some of their files. The caller closes the files.
func Find(ctx context.Context, path string, selected *partition.Selector, access *objectstore.Access) (Found, error) {
	r := resolver{access: access, selected: selected}
	files, table, err := r.locate(ctx, path)
	if err != nil {
		return Found{}, err
	}
	found := Found{Files: files, Table: table}
	if u := access.Uploaded(path); u != nil {
		found.Skipped = u.Warnings
	} else {
		found.Skipped = datafile.SkippedWarning(datafile.WithFiles(r.others), "are not named key=value",
			"rename them, or give a glob of the files to read")
	}
	return found, nil
}

// locate returns the files that a path stands for, or the directory of the table that it is.
func (r *resolver) locate(ctx context.Context, name string) (found []File, folder *laketable.Root, err error) {
	access := r.access
	// A URL is first tried as an object. Only if that is missing or empty (a directory marker) is it tried as a table.
	object := objectstore.IsURL(name) && !strings.HasSuffix(name, "/")
	if file, _ := datafile.MetadataFile(name); !object || file != "" {
		folder, err = laketable.At(ctx, name, access)
		if folder != nil {
			return nil, folder, err
		}
	}
	// The error of resolve takes precedence, since it explains best what is wrong with a path.
	found, resolveErr := r.resolve(ctx, name)
	if object && (errors.Is(resolveErr, fs.ErrNotExist) || len(found) == 1 && found[0].Empty) {
		if folder, err := laketable.At(ctx, name, access); folder != nil {
			Close(found)
			return nil, folder, err
		}
	}
	return found, nil, cmp.Or(resolveErr, err)
}

// Resolve returns the files of a path, sorted by name. An existing name is never treated as a glob.
func Resolve(ctx context.Context, path string, access *objectstore.Access) ([]File, error) {
	r := resolver{access: access}
	return r.resolve(ctx, path)
}

// resolver is resolve for the selected partitions of a path. It lists no others, but may return more than is selected.
type resolver struct {
	access   *objectstore.Access
	selected *partition.Selector
	others   []string // the subdirectories that were passed over, since they are not partitions
}

func (r *resolver) resolve(ctx context.Context, path string) ([]File, error) {
	access := r.access
	if path == "" {
		return nil, param.Errorf(param.Invalid, "no data path given")
	}
	if u := access.Uploaded(path); u != nil {
		return listed(uploadLocations(u))
	}
	if objectstore.IsURL(path) {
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
		return nil, param.Errorf(param.Invalid, "%s: is not a regular file: the data is read more than once, so copy "+
			"it to a file", path)
	case err == nil:
		return locationsOf("", []string{path})
	case errors.Is(err, fs.ErrNotExist) && strings.ContainsAny(path, "*?[") && !job.Location(path).HasSecrets():
		return r.matches(path)
	}
	return nil, rawfile.OpenError(job.Location(path).String(), err)
}

// objects lists a URL.
func (r *resolver) objects(ctx context.Context, url string) ([]File, error) {
	if err := laketable.CheckPart(ctx, url, r.access); err != nil {
		return nil, err
	}
	found, err := r.access.ListPartitions(ctx, url, r.selected)
	if err != nil {
		return nil, err
	}
	root, _, _ := strings.Cut(url, "*")
	all := buffer.Map(found, func(o objectstore.Object) File { return OfObject(o, root) })
	return listed(all)
}

// inDirectory returns the data files of a directory and of its partition directories.
func (r *resolver) inDirectory(path string) ([]File, error) {
	names, others, err := r.selected.List(path)
	r.others = others
	if err != nil {
		if below := new(fs.PathError); errors.As(err, &below) {
			path = below.Path
		}
		return nil, rawfile.OpenError(path, err)
	}
	if len(names) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: the directory holds no data files (hidden files and "+
			"subdirectories that are not named key=value are ignored): add data files, or give a file or a glob", path)
	}
	if unread := datafile.FirstLike(others, names); unread != "" {
		return nil, param.Errorf(param.Invalid, "%s: has more data in a subdirectory that is not named key=value, such "+
			"as %s: give a glob of the files to read, such as %s, or move them into one directory",
			path, unread, globLike(path, names[0]))
	}
	return locationsOf(path, names)
}

// globLike returns the glob of the files below dir that have the partition keys and the extension of one of them.
func globLike(dir, name string) string {
	keys, _ := hiveKeys(strings.TrimPrefix(name, dir))
	for _, key := range keys {
		dir = filepath.Join(dir, key+"=*")
	}
	return filepath.Join(dir, "*"+filepath.Ext(name))
}

// matches returns the files that match a glob. Sidecars such as _SUCCESS match only a pattern with their first
// character.
func (r *resolver) matches(pattern string) ([]File, error) {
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
			return nil, rawfile.OpenError(name, err)
		}
		if base := filepath.Base(name); info.Mode().IsRegular() && (!datafile.IsSidecar(base) ||
			strings.HasPrefix(base, shown)) {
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
func locationsOf(root string, names []string) ([]File, error) {
	slices.Sort(names)
	var all []File
	for _, name := range names {
		p := localFile(name)
		if root != "" {
			p.Keys, p.Values = hiveKeys(strings.TrimPrefix(name, root))
		}
		all = append(all, p)
	}
	return listed(all)
}

// listed checks the files that a path stands for, and returns those that may have rows.
func listed(all []File) ([]File, error) {
	for _, f := range all {
		if f.Empty && len(all) > 1 && hasFrame(f.Path) { // the reader explains a single one
			return nil, param.Errorf(param.Invalid, "%s: has 0 bytes, so its writer has failed or is not done: "+
				"write it again, or delete it", f.Path)
		}
	}
	return SameKeys(all)
}

// hasFrame reports whether a file's name is that of a format which takes some bytes even without rows.
func hasFrame(name string) bool {
	return slices.Contains([]string{"parquet", "arrow"}, job.FormatOf(name)) ||
		slices.Contains([]string{".gz", ".zst", ".bz2"}, filepath.Ext(name))
}

// withRows drops empty files, which some writers leave. If all are empty they stay, so that an error can name one.
func withRows(all []File) []File {
	if !slices.ContainsFunc(all, func(p File) bool { return !p.Empty }) {
		return all
	}
	return slices.DeleteFunc(all, func(p File) bool { return p.Empty })
}

// SameKeys drops empty files, and checks that all others have the same partition keys, unique and in UTF-8.
func SameKeys(all []File) ([]File, error) {
	all = withRows(all)
	for _, p := range all {
		for i, key := range p.Keys {
			if slices.Contains(p.Keys[:i], key) {
				return nil, param.Errorf(param.Invalid, "%s: two directories have the partition key %s: "+
					"rename one of them", p.Path, table.Quote(key))
			}
			if !utf8.ValidString(key + p.Values[i]) {
				return nil, param.Errorf(param.Invalid, "%s: the name of the directory %s is not UTF-8: rename it",
					p.Path, table.Quote(key+"="+p.Values[i]))
			}
		}
	}
	for _, p := range all[1:] {
		if err := CheckSameKeys(p.Path, p.Keys, all[0].Path, all[0].Keys); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// CheckSameKeys returns an error unless the file name has the same partition keys as the first file.
func CheckSameKeys(name string, keys []string, first string, firstKeys []string) error {
	if slices.Equal(keys, firstKeys) {
		return nil
	}
	return param.Errorf(param.Invalid, "%s: its partition keys (key=value directories) are %q, "+
		"but those of %s are %q: move the files to directories with the same keys", name, keys, first, firstKeys)
}
