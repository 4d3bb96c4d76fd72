package access

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/storage/datafile"
)

var shellSafe = regexp.MustCompile(`^[\w/.+,:@%=[:^ascii:]-]+$`)

// Quoted quotes a word for a shell.
func Quoted(word string) string {
	if shellSafe.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// ShortPath returns the path relative to the working directory, if that is shorter.
func ShortPath(path string) string {
	if wd, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(wd, path); err == nil && len(rel) < len(path) {
			return rel
		}
	}
	return path
}

// SharedPath returns a path as other nodes need it: absolute, unless it is empty or a URL.
func SharedPath[P ~string](path P) P {
	if whole, err := filepath.Abs(string(path)); err == nil && path != "" && !job.Location(path).IsURL() {
		return P(whole)
	}
	return path
}

// CheckNotInput rejects an output file that is one of the inputs, or one of the files that they stand for.
func CheckNotInput(flag, out string, inputs ...string) error {
	if slices.ContainsFunc(inputs, func(input string) bool { return IsPartOf(out, input) }) {
		return fmt.Errorf("%s %s is the input, which would be lost: choose another file", flag, job.Location(out))
	}
	return nil
}

// IsPartOf reports whether an existing file is read as a part of the data at a path: it is that file, matches that
// pattern, or is a data file in that directory or in its partitions.
func IsPartOf(file, data string) bool {
	if strings.Contains(file, "://") {
		return file == data
	}
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	dir := filepath.Dir(SharedPath(file))
	places := []fs.FileInfo{info}
	for inData := !datafile.IsSidecar(filepath.Base(file)); inData; dir = filepath.Dir(dir) {
		if parent, err := os.Stat(dir); err == nil {
			places = append(places, parent)
		}
		inData = strings.Contains(filepath.Base(dir), "=")
	}
	return slices.ContainsFunc(statMatches(data), func(read fs.FileInfo) bool {
		return slices.ContainsFunc(places, func(place fs.FileInfo) bool { return os.SameFile(read, place) })
	})
}

// statMatches describes the file or directory at a path, or else those that it matches as a pattern.
func statMatches(path string) (found []fs.FileInfo) {
	if info, err := os.Stat(path); err == nil {
		return []fs.FileInfo{info}
	}
	matches, _ := filepath.Glob(path) // a malformed pattern matches nothing
	for _, name := range matches {
		if info, err := os.Stat(name); err == nil {
			found = append(found, info)
		}
	}
	return found
}

// ModeOfCopy returns the mode for a file with rows of the data at a path. It is 0644 if all users can read that data
// on this machine, and otherwise 0600.
func ModeOfCopy(data string) fs.FileMode {
	found := statMatches(data)
	isPrivate := func(info fs.FileInfo) bool { return info.Mode()&0o004 == 0 }
	private := len(found) == 0 || slices.ContainsFunc(found, isPrivate)
	if !private {
		_ = filepath.WalkDir(data+string(filepath.Separator), func(name string, _ fs.DirEntry, _ error) error {
			info, err := os.Stat(name)
			private = err == nil && isPrivate(info)
			if private {
				return fs.SkipAll
			}
			return nil
		})
	}
	if private {
		return 0o600
	}
	return 0o644
}
