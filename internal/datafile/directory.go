// Package datafile decides which files of a directory hold data, and detects a file's type from its
// first bytes. The same rules apply to local directories and to prefixes of an object store.
//
// internal/source, internal/job and datashard call this package. It has no state.
package datafile

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"parley/internal/param"
)

// IsSidecar reports whether a file is no data, but something that a program keeps beside its
// data. path is the file's path as seen from the directory that was asked for, with slashes.
// Such files, or directories on the way to them, begin with "." or "_" (.crc, _SUCCESS,
// _committed_…, _temporary/), unless they are partition directories, or they are the empty
// objects NAME_$directory$ that Hadoop makes for directories in object stores.
func IsSidecar(path string) bool {
	for part := range strings.SplitSeq(path, "/") {
		if strings.HasPrefix(part, ".") || strings.HasPrefix(part, "_") && !strings.Contains(part, "=") {
			return true
		}
	}
	return strings.HasSuffix(path, "_$folder$")
}

// Unfinished is the name of an object that is in a directory of an object store as long as not all of
// its files are there.
const Unfinished = "_unfinished"

// MetadataDirs are the directories in which tables have their records. That of Delta comes first: Delta can write records of Iceberg
// beside its own.
var MetadataDirs = []string{"_delta_log", "metadata", ".hoodie"}

// TableOf returns the kind of table that a path belongs to the records of, or "". The files
// of such a table are not its rows: some were deleted or replaced, which only the records say.
func TableOf(path string) string {
	parts := strings.Split(path, "/")
	for i, part := range parts {
		switch {
		case part == "_delta_log":
			return "Delta"
		case part == ".hoodie":
			return "Hudi"
		case part == "metadata" && i+2 == len(parts) && (parts[i+1] == "version-hint.text" || strings.Contains(parts[i+1], ".metadata.json")):
			return "Iceberg"
		}
	}
	return ""
}

// TableRoot returns the directory of the table, with a / at its end, that a path belongs to the records of.
func TableRoot(path string) string {
	for _, records := range MetadataDirs {
		if strings.HasPrefix(path, records+"/") {
			return ""
		}
		if at := strings.LastIndex(path, "/"+records+"/"); at >= 0 {
			return path[:at+1]
		}
	}
	return path
}

// versionName matches the names that writers of Iceberg give to metadata files.
var versionName = regexp.MustCompile(`^(v\d+|(\d+-)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})(\.gz)?\.metadata\.json(\.gz)?$`)

// MetadataFile splits the path of a metadata file of an Iceberg table into that of the table and the rest. If the table
// keeps its metadata in a directory of another name (write.metadata.path), that directory takes the place of the table's.
// Both are "" for all other paths.
func MetadataFile(path string) (folder, file string) {
	above, name := filepath.Split(path)
	switch {
	case strings.Contains(name, ".metadata.json") && filepath.Base(above) == "metadata":
		return cmp.Or(strings.TrimSuffix(above, "metadata/"), "."), "metadata/" + name
	case versionName.MatchString(name):
		return cmp.Or(above, "."), name
	}
	return "", ""
}

// RefuseTable is the error of a path that is a part of a table of a kind, or has such a table in it.
func RefuseTable(path, kind string) error {
	if kind == "Hudi" {
		return param.Errorf(param.Invalid, "%s: belongs to a Hudi table, whose files still contain deleted rows: read the table with a tool that supports Hudi, such as Spark, and export its rows as plain Parquet or csv", path)
	}
	return param.Errorf(param.Invalid, "%s: belongs to a table in the %s format, whose files still contain deleted rows: give the table's root directory, not a part of it, so that it is read as a table", path, kind)
}

// List returns the data files of a directory on this machine and of its partition directories,
// each directory's in the order of their names. Links are followed. Errors are those of the
// file system, and RefuseTable.
func List(folder string) ([]string, error) {
	files, _, err := listRoot(folder)
	return files, err
}

func listRoot(folder string) (files, others []string, err error) {
	kind, err := tableAt(folder)
	if err != nil {
		return nil, nil, err
	}
	if kind != "" {
		return nil, nil, RefuseTable(folder, kind)
	}
	return list(folder, false)
}

// list also returns the subdirectories that are no partitions. If it is lenient, it passes over broken links.
func list(folder string, lenient bool) (files, others []string, err error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, nil, err
	}
	for _, e := range entries {
		if IsSidecar(e.Name()) {
			continue
		}
		name := filepath.Join(folder, e.Name())
		info, err := os.Stat(name)
		switch {
		case lenient && os.IsNotExist(err) && e.Type()&os.ModeSymlink != 0:
		case err != nil:
			return nil, nil, err
		case info.Mode().IsRegular():
			files = append(files, name)
		case info.IsDir() && strings.Contains(e.Name(), "="):
			below, more, err := list(name, lenient)
			if err != nil {
				return nil, nil, err
			}
			files = append(files, below...)
			others = append(others, more...)
		case info.IsDir() && e.Name() != "lost+found":
			others = append(others, name)
		}
	}
	return files, others, nil
}

// TableIn returns the kind of table that a directory of this machine is, or "".
func TableIn(folder string) string {
	for _, records := range MetadataDirs {
		entries, err := os.ReadDir(filepath.Join(folder, records))
		if err != nil { // most directories have none
			continue
		}
		for _, e := range entries {
			if kind := TableOf(records + "/" + e.Name()); kind != "" {
				return kind
			}
		}
	}
	return ""
}

// tableAt returns the kind of table that a directory is, or is a part of: one of its key=value
// directories, or the directory data.
func tableAt(folder string) (kind string, err error) {
	full, err := filepath.Abs(folder)
	if err != nil {
		return "", err
	}
	for {
		if kind := TableIn(full); kind != "" {
			return kind, nil
		}
		name, above := filepath.Base(full), filepath.Dir(full)
		if above == full || name != "data" && !strings.Contains(name, "=") {
			return "", nil
		}
		full = above
	}
}

// CheckFolders rejects files that lie in directories of a table.
func CheckFolders(files []string) error {
	seen := map[string]bool{}
	for _, file := range files {
		folder := filepath.Dir(file)
		if seen[folder] {
			continue
		}
		seen[folder] = true
		if kind, err := tableAt(folder); err == nil && kind != "" {
			return RefuseTable(folder, kind)
		}
	}
	return nil
}
