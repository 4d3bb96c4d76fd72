// Package datafile decides which files of a directory hold data, and detects a file's type from its
// first bytes. The same rules apply to local directories and to prefixes of an object store.
//
// internal/storage/source, internal/job and datashard call this package. It has no state.
package datafile

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"parley/internal/param"
)

// IsSidecar reports whether a slash-separated relative path is an auxiliary file, and not data: one of its elements
// begins with "." or "_" (.crc, _SUCCESS, _temporary/) and is not a partition directory, or it is one of Hadoop's
// directory markers NAME_$folder$.
func IsSidecar(path string) bool {
	for part := range strings.SplitSeq(path, "/") {
		if strings.HasPrefix(part, ".") || strings.HasPrefix(part, "_") && !strings.Contains(part, "=") {
			return true
		}
	}
	return strings.HasSuffix(path, "_$folder$")
}

// Unfinished is the marker object of an object store directory that is still being written.
const Unfinished = "_unfinished"

// MetadataDirs are the metadata directories of tables. Delta comes first, since it can write Iceberg metadata too.
var MetadataDirs = []string{"_delta_log", "metadata", ".hoodie"}

// TableOf returns the table format whose metadata contains path, or "". The data files of such a table cannot be read
// directly, since only the metadata says which rows were deleted.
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

// TableRoot returns the directory, with a trailing slash, of the table whose metadata contains path.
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

// RefuseTable returns the error for reading the files of a table directly. kind is its table format.
func RefuseTable(path, kind string) error {
	if kind == "Hudi" {
		return param.Errorf(param.Invalid, "%s: belongs to a Hudi table, whose files still contain deleted rows: read the table with a tool that supports Hudi, such as Spark, and export its rows as plain Parquet or csv", path)
	}
	return param.Errorf(param.Invalid, "%s: belongs to a table in the %s format, whose files still contain deleted rows: give the table's root directory, not a part of it, so that it is read as a table", path, kind)
}

// listRoot is list for the root of a dataset, which must not be a table.
func listRoot(folder string) (files, others []string, err error) {
	if err := CheckFolder(folder); err != nil {
		return nil, nil, err
	}
	return list(folder, false)
}

// CheckFolder rejects a directory that is a table, or a part of one.
func CheckFolder(folder string) error {
	kind, err := tableAt(folder)
	if kind != "" {
		return RefuseTable(folder, kind)
	}
	return err
}

// list also returns the subdirectories that are not partitions. If lenient is set, it skips broken links.
func list(folder string, lenient bool) (files, others []string, err error) {
	entries, err := readDir(folder, lenient)
	if err != nil {
		return nil, nil, err
	}
	files, others = entries.Files, entries.Others
	for _, name := range entries.Partitions {
		below, more, err := list(name, lenient)
		if err != nil {
			return nil, nil, err
		}
		files = append(files, below...)
		others = append(others, more...)
	}
	return files, others, nil
}

// Entries are the paths of what one directory has, without sidecars, each kind in the order of the names.
type Entries struct {
	Files      []string
	Partitions []string // the subdirectories that are named key=value
	Others     []string // all other subdirectories
}

// ReadDir lists one directory on this machine. Links are followed.
func ReadDir(folder string) (Entries, error) { return readDir(folder, false) }

func readDir(folder string, lenient bool) (found Entries, err error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return found, err
	}
	for _, e := range entries {
		if IsSidecar(e.Name()) {
			continue
		}
		name, mode := filepath.Join(folder, e.Name()), e.Type()
		if mode&os.ModeSymlink != 0 { // thousands of other entries are spared the system call
			info, err := os.Stat(name)
			if lenient && os.IsNotExist(err) {
				continue
			}
			if err != nil {
				return found, err
			}
			mode = info.Mode()
		}
		switch {
		case mode.IsRegular():
			found.Files = append(found.Files, name)
		case mode.IsDir() && strings.Contains(e.Name(), "="):
			found.Partitions = append(found.Partitions, name)
		case mode.IsDir() && e.Name() != "lost+found":
			found.Others = append(found.Others, name)
		}
	}
	return found, nil
}

// TableIn returns the table format of a local directory, or "".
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

// tableAt is like TableIn, but also recognizes a table's partition directories and its directory data.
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

// PrivateMode returns the mode for a file with a user's rows that a node writes in a directory. Only its owner can read
// it, unless the directory is set up for a group: that group can write there, and new files belong to it (chmod 2770).
func PrivateMode(dir string) fs.FileMode {
	const ofGroup = fs.ModeSetgid | 0o020
	info, err := os.Stat(dir)
	if err == nil && info.Mode()&ofGroup == ofGroup {
		return 0o640
	}
	return 0o600
}
