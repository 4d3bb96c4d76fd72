package datafile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/param"
)

// Tree is the data files of a directory at any depth.
type Tree struct {
	Files  []string // those of the directory and of its partition directories
	Nested []string // those of the other subdirectories
	// Skipped are the subdirectories that are tables, unreadable, or links, which may repeat files.
	Skipped []string
}

// Walk lists a directory and all its subdirectories. It skips the outputs of jobs, and what matches a glob in exclude.
func Walk(folder string, exclude []string) (t Tree, err error) {
	excluded := func(name string) bool {
		return slices.ContainsFunc(exclude, func(glob string) bool { return matches(glob, name) })
	}
	var queue []string
	t.Files, queue, err = listRoot(folder)
	for ; len(queue) > 0; queue = queue[1:] {
		dir := queue[0]
		if excluded(dir) || isOutput(dir) {
			continue
		}
		_, notLink := os.Readlink(dir)
		files, others, err := list(dir, true)
		switch {
		case notLink == nil || TableIn(dir) != "" || errors.Is(err, fs.ErrPermission):
			t.Skipped = append(t.Skipped, dir)
		case err != nil:
			return t, err
		default:
			t.Nested = append(t.Nested, slices.DeleteFunc(files, excluded)...)
			queue = append(queue, others...)
		}
	}
	return t, err
}

func matches(glob, name string) bool {
	glob, _ = filepath.Abs(glob) // fails only without a working directory
	name, _ = filepath.Abs(name)
	found, _ := filepath.Match(glob, name)
	return found || glob == name
}

// isOutput reports whether a directory is the output of a job.
func isOutput(dir string) bool {
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	}
	return has("model") && has("report.json") || has("checkpoints") && has("events.jsonl")
}

// WithFiles returns those of some directories that have data files, at any depth, or that cannot be read.
func WithFiles(dirs []string) []string {
	return slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
		name, err := firstFile(dir, maxDepth, func(string) bool { return true })
		return name == "" && err == nil
	})
}

// FirstLike returns the first data file in or below some directories that has the extension of one of files, or "".
// Compression does not count.
func FirstLike(dirs, files []string) string {
	if len(dirs) == 0 {
		return ""
	}
	extensions := map[string]bool{}
	for _, name := range files {
		extensions[extension(name)] = true
	}
	for _, dir := range dirs {
		// WithFiles has a directory that cannot be read.
		if name, _ := firstFile(dir, maxDepth, func(name string) bool { return extensions[extension(name)] }); name != "" {
			return name
		}
	}
	return ""
}

func extension(name string) string {
	name = strings.ToLower(name)
	if last := filepath.Ext(name); slices.ContainsFunc(types, func(t Type) bool { return t.Suffix == last }) {
		name = strings.TrimSuffix(name, last)
	}
	return filepath.Ext(name)
}

// maxDepth ends a search in a cycle of links.
const maxDepth = 8

// firstFile returns the first wanted data file in or below a directory, or "". It skips the outputs of jobs.
func firstFile(dir string, depth int, wanted func(name string) bool) (string, error) {
	if isOutput(dir) {
		return "", nil
	}
	if depth == 0 {
		return "", errors.New("the directories are nested too deeply")
	}
	files, others, err := list(dir, true)
	if i := slices.IndexFunc(files, wanted); i >= 0 {
		return files[i], nil
	}
	for _, other := range others {
		name, errBelow := firstFile(other, depth-1, wanted)
		if name != "" {
			return name, nil
		}
		err = cmp.Or(err, errBelow)
	}
	return "", err
}

// SkippedWarning returns a warning if there are subdirectories that are not read.
func SkippedWarning(dirs []string, reason, advice string) []param.Warning {
	if len(dirs) == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("skipped_directories", "subdirectories that %s are not read (%d, such as %s): %s",
		reason, len(dirs), strings.Join(dirs[:min(len(dirs), 3)], ", "), advice)}
}
