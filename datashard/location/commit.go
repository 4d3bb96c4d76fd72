package location

import (
	"maps"
	"path"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/storage/datafile"
)

// CheckCommitted refuses the files of a dataset if their writer has not finished one of their directories, which then
// has only a part of its rows. isWindow says that the files are those of last_partitions.
func CheckCommitted(files []File, isWindow bool) error {
	byDirectory := map[string]datafile.Commit{}
	for i, commit := range commitsOf(files) {
		dir, _ := path.Split(files[i].Path)
		byDirectory[strings.TrimSuffix(dir, "/")] = commit
	}
	const advice = "so it may have only a part of its rows: wait for its writer, or leave it out with where"
	var unmarked []string
	dirs := slices.Sorted(maps.Keys(byDirectory))
	for _, dir := range dirs {
		switch byDirectory[dir] {
		case datafile.Pending:
			return param.Errorf(param.Invalid, "%s: has files that are still in %s, and no %s, %s. If it is complete, "+
				"delete %[2]s", dir, datafile.Temporary, datafile.Success, advice)
		case datafile.Unmarked:
			unmarked = append(unmarked, dir)
		}
	}
	// Writers to object stores have no temporary directory. Of only two partitions, one does not make a rule, unless the
	// job asks for the newest.
	committed := len(byDirectory) - len(unmarked)
	if len(unmarked) == 1 && len(files[0].Partition.Keys) > 0 && (committed > 1 || committed == 1 && isWindow) {
		return param.Errorf(param.Invalid, "%s: is the only partition without %s, %s. If it is complete, create an "+
			"empty %[2]s in it", unmarked[0], datafile.Success, advice)
	}
	// A writer that catches up has a few partitions open. More are those of another writer, which sets no markers.
	const mostOpen = 3
	if n := len(unmarked); 1 < n && n <= min(mostOpen, committed) && len(files[0].Partition.Keys) > 0 && unmarked[0] == dirs[committed] {
		return param.Errorf(param.Invalid, "%s: is one of the last %d partitions, which alone have no %s, %s. If they are "+
			"complete, create an empty %[3]s in each", unmarked[0], n, datafile.Success, advice)
	}
	return nil
}

// commitsOf returns the states of files that are either all local, or all objects.
func commitsOf(files []File) []datafile.Commit {
	var local []string
	commits := make([]datafile.Commit, len(files))
	for i, f := range files {
		if object, ok := f.Object.(interface{ Commit() datafile.Commit }); ok {
			commits[i] = object.Commit()
		} else if f.Object == nil {
			local = append(local, f.Path)
		}
	}
	if len(local) == len(files) {
		return datafile.LocalCommits(local)
	}
	return commits
}
