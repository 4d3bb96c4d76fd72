package datafile

// This file finds out whether the writer of a directory has finished. Hadoop and Spark write their files below
// _temporary, move them into place one by one, and then write _SUCCESS.

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// The names of the markers.
const (
	Success   = "_SUCCESS"
	Temporary = "_temporary"
)

// Commit is what the markers around a data file say of it.
type Commit uint8

// The states of a file.
const (
	Unmarked  Commit = iota
	Committed        // its directory or a partition around it has Success
	Pending          // further files for that directory are still below Temporary
)

// Markers collects the markers among the paths of a listing. The zero value has none.
type Markers struct {
	commits map[string]Commit // by directory, with a slash at its end
}

// Add notes a path if it is a marker, or lies below one. Paths have slashes, and those of directories end with one.
func (m *Markers) Add(name string) {
	if dir, base := path.Split(name); base == Success && !strings.Contains(name, Temporary+"/") {
		m.mark(dir, Committed)
	}
	at := strings.Index("/"+name, "/"+Temporary+"/")
	if at < 0 {
		return
	}
	dir, below := name[:at], name[at+len(Temporary)+1:]
	// Other programs use the name too, but not for a partition, and without the number of the job's attempt.
	if isPartition(dir) || strings.HasPrefix(below, "0/") {
		m.mark(dir, Pending)
	}
	// A job that writes several partitions has one such directory above them all.
	target := dir
	for part := range strings.SplitSeq(path.Dir(below), "/") {
		if strings.Contains(part, "=") {
			target += part + "/"
		}
	}
	if target != dir {
		m.mark(target, Pending)
	}
}

// mark lets Success prevail, since writers often leave Temporary behind.
func (m *Markers) mark(dir string, c Commit) {
	if m.commits == nil {
		m.commits = map[string]Commit{}
	}
	if m.commits[dir] != Committed {
		m.commits[dir] = c
	}
}

func isPartition(dir string) bool { return strings.Contains(path.Base(dir), "=") }

func parentOf(name string) string {
	dir, _ := path.Split(strings.TrimSuffix(name, "/"))
	return dir
}

// Of returns the state of a file. The markers of a directory above its partitions do not count, since they are those of
// whichever partition was written last.
func (m *Markers) Of(file string) Commit {
	dir := parentOf(file)
	for m.commits[dir] == Unmarked && isPartition(dir) && isPartition(parentOf(dir)) {
		dir = parentOf(dir)
	}
	return m.commits[dir]
}

// LocalCommits returns the states of some files on this machine. What cannot be read counts as no marker.
func LocalCommits(files []string) []Commit {
	var m Markers
	seen := map[string]bool{}
	for _, file := range files {
		for dir := parentOf(filepath.ToSlash(file)); !seen[dir]; dir = parentOf(dir) {
			seen[dir] = true
			m.addLocal(dir)
			if !isPartition(dir) {
				break
			}
		}
	}
	commits := make([]Commit, len(files))
	for i, file := range files {
		commits[i] = m.Of(filepath.ToSlash(file))
	}
	return commits
}

func (m *Markers) addLocal(dir string) {
	if _, err := os.Lstat(dir + Success); err == nil {
		m.Add(dir + Success)
	}
	_ = fs.WalkDir(os.DirFS(dir+Temporary), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			m.Add(dir + path.Join(Temporary, name) + "/")
		}
		return nil
	})
}
