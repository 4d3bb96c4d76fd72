package source

import (
	"context"
	"path"
	"slices"
	"strings"
	"sync"

	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// listSelected is a deep list that goes level by level, so that no request goes below a directory that is not selected.
// wanted also gets the keys of the directories that are seen, which end with a slash. pattern is the glob that the keys
// are to match, or empty.
func (r *Remote) listSelected(ctx context.Context, s listableStore, at location, prefix, pattern string,
	selected *partition.Selector, wanted func(key string) bool) ([]Object, error) {
	if selected == nil {
		return r.list(ctx, s, at, prefix, true, wanted)
	}
	root := prefix[:strings.LastIndexByte(prefix, '/')+1]
	var mu sync.Mutex // wanted is not safe for concurrent use
	temporary, hasTemporary := root+datafile.Temporary+"/", false
	listLevel := func(dir string) (level partition.Level[Object], err error) {
		level.Files, err = r.list(ctx, s, at, dir, false, func(key string) bool {
			if strings.HasSuffix(key, "/") && mayEnter(key, pattern) {
				level.Directories = append(level.Directories, key)
			}
			mu.Lock()
			defer mu.Unlock()
			hasTemporary = hasTemporary || key == temporary
			return wanted(key)
		})
		slices.Sort(level.Directories)
		level.Directories = slices.Compact(level.Directories) // a listing that is resumed may repeat one
		level.HasData = slices.ContainsFunc(level.Files, func(o Object) bool { return o.Size > 0 })
		return level, err
	}
	objects, err := partition.Walk(selected, at.name, root, listLevel)
	if err == nil && hasTemporary { // its keys say which partitions are being written
		_, err = r.list(ctx, s, at, temporary, true, wanted)
	}
	sortByName(objects)
	return objects, err
}

// mayEnter reports whether a directory may have data files that match a pattern, or the metadata of an Iceberg table,
// whose files must not be read directly. The names of the other tables' metadata directories give them away.
func mayEnter(dir, pattern string) bool {
	dir = strings.TrimSuffix(dir, "/")
	if pattern == "" {
		return !datafile.IsSidecar(path.Base(dir))
	}
	elements, depth := strings.Split(pattern, "/"), strings.Count(dir, "/")+1
	if depth >= len(elements) {
		return false
	}
	matches, _ := path.Match(strings.Join(elements[:depth], "/"), dir)
	return matches || path.Base(dir) == "metadata"
}

func sortByName(objects []Object) {
	slices.SortFunc(objects, func(a, b Object) int { return strings.Compare(a.Name, b.Name) })
}
