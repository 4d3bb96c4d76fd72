package code

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Expand returns the files that an absolute path stands for: those below a directory, or those that a glob matches. In
// a glob, **/ before the last part stands for any directories. It leaves out hidden files, Python's caches, and the
// directory skipped, which a job writes to. A path that matches nothing is returned as it is, for Pack to report.
func Expand(path, skipped string) (files []string) {
	pattern, name := path, "*"
	matches := []string{path}
	if _, err := os.Stat(path); err != nil {
		if before, after, found := strings.Cut(filepath.ToSlash(path), "/**/"); found {
			pattern, name = filepath.FromSlash(before), after
		}
		matches, _ = filepath.Glob(pattern) // a malformed one matches nothing
	}
	for _, match := range matches {
		if match == pattern || !isIncidental(match, skipped) {
			files = appendFiles(files, match, name, skipped)
		}
	}
	if files == nil {
		return []string{path}
	}
	return files
}

func isIncidental(path, skipped string) bool {
	name := filepath.Base(path)
	return strings.HasPrefix(name, ".") || name == "__pycache__" || path == skipped
}

// appendFiles appends a file, or those below a directory, if their names match a pattern.
func appendFiles(files []string, root, pattern, skipped string) []string {
	if info, err := os.Stat(root); err == nil && info.IsDir() {
		root += string(filepath.Separator) // so that the walk follows a link to the directory
	}
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error { // it returns no error
		switch {
		case err != nil:
			files = append(files, path) // Pack reports it
		case path != root && isIncidental(path, skipped):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case !entry.IsDir():
			if matches, _ := filepath.Match(pattern, entry.Name()); matches {
				files = append(files, path)
			}
		}
		return nil
	})
	return files
}
