package partition

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"parley/internal/storage/datafile"
)

// List returns the data files of a directory on this machine and of its selected partitions, sorted, and the
// subdirectories that are not partitions. Errors are those of the file system, of Walk, and datafile.RefuseTable.
func (s *Selector) List(folder string) (files, others []string, err error) {
	if err := datafile.CheckFolder(folder); err != nil {
		return nil, nil, err
	}
	var mu sync.Mutex // guards others
	files, err = Walk(s, folder, folder, func(dir string) (Level[string], error) {
		entries, err := datafile.ReadDir(dir)
		mu.Lock()
		others = append(others, entries.Others...)
		mu.Unlock()
		level := Level[string]{Files: entries.Files, HasData: hasData(entries.Files), Directories: entries.Partitions}
		return level, err
	})
	slices.Sort(files)
	slices.Sort(others)
	return files, others, err
}

// hasData reports whether one of the names is a data file with any bytes.
func hasData(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		if datafile.IsSidecar(filepath.Base(name)) {
			return false
		}
		info, err := os.Stat(name)
		return err == nil && info.Mode().IsRegular() && info.Size() > 0
	})
}

// Glob is filepath.Glob for the selected partitions. Those are the directories below GlobRoot.
func (s *Selector) Glob(pattern string) ([]string, error) {
	if _, err := filepath.Match(pattern, ""); err != nil || s == nil {
		return filepath.Glob(pattern)
	}
	const separator = string(filepath.Separator)
	root := filepath.FromSlash(GlobRoot(filepath.ToSlash(pattern)))
	elements := strings.Split(pattern[len(root):], separator)
	elements = slices.DeleteFunc(elements, func(e string) bool { return e == "" })
	names, err := Walk(s, pattern, root, func(dir string) (level Level[string], err error) {
		depth := strings.Count(dir[len(root):], separator)
		entries, _ := os.ReadDir(dir + ".") // like filepath.Glob, which ignores what it cannot list
		for _, e := range entries {
			matches, err := filepath.Match(elements[depth], e.Name())
			switch {
			case err != nil:
				return level, err
			case !matches:
			case depth == len(elements)-1:
				level.Files = append(level.Files, filepath.Join(dir, e.Name()))
			case !e.Type().IsRegular():
				level.Directories = append(level.Directories, dir+e.Name()+separator)
			}
		}
		level.HasData = hasData(level.Files)
		return level, nil
	})
	slices.Sort(names)
	return names, err
}

// GlobRoot returns the beginning of a path or URL up to the last slash before its first wildcard.
func GlobRoot(pattern string) string {
	if wildcard := strings.IndexAny(pattern, `*?[\`); wildcard >= 0 {
		pattern = pattern[:wildcard]
	}
	return pattern[:strings.LastIndexByte(pattern, '/')+1]
}
