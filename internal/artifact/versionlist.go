package artifact

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// VersionsDir is the directory, in the output of a job with run.publish, that has a numbered directory for each
// published model.
const VersionsDir = "versions"

// VersionPath returns where a version is in an output. With a job's id for the output, it is the name under which
// a cluster serves that version.
func VersionPath(output string, version int) string {
	return strings.TrimRight(output, "/") + "/" + VersionsDir + "/" + strconv.Itoa(version)
}

// VersionOf returns the number that a name in VersionsDir stands for, if any.
func VersionOf(name string) (int, bool) {
	n, err := strconv.Atoi(name)
	return n, err == nil && n > 0 && strconv.Itoa(n) == name
}

// VersionList has the numbers of the directories in a VersionsDir.
type VersionList struct {
	// Complete are the versions, in ascending order. A directory is a version if it has a model.json.
	Complete []int
	// Incomplete are the other directories, in ascending order. They are being written or deleted, or that was interrupted.
	Incomplete []int
}

// NewVersionList returns the list of some directories, given whether each has a model.json.
func NewVersionList(isComplete map[int]bool) VersionList {
	var l VersionList
	for n, complete := range isComplete {
		if complete {
			l.Complete = append(l.Complete, n)
		} else {
			l.Incomplete = append(l.Incomplete, n)
		}
	}
	slices.Sort(l.Complete)
	slices.Sort(l.Incomplete)
	return l
}

// ListVersions lists a VersionsDir on this machine, which need not exist. It follows symbolic links.
func ListVersions(dir string) (VersionList, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !isAbsent(err) {
		return VersionList{}, err
	}
	isComplete := map[int]bool{}
	for _, e := range entries {
		n, ok := VersionOf(e.Name())
		if !ok {
			continue
		}
		_, err := os.Stat(filepath.Join(dir, e.Name(), ModelFile))
		if err != nil && !isAbsent(err) {
			return VersionList{}, err
		}
		isComplete[n] = err == nil
	}
	return NewVersionList(isComplete), nil
}

func isAbsent(err error) bool { return errors.Is(err, fs.ErrNotExist) || notDir(err) }

// Current returns the version that an output stands for in every command, or 0 if it has none. That is the highest one,
// whatever the output's own ModelDir has.
func (l VersionList) Current() int {
	if len(l.Complete) == 0 {
		return 0
	}
	return l.Complete[len(l.Complete)-1]
}

// Next returns the number of the next version. It passes over incomplete directories, since whoever has begun one may
// only be stalled, and write to it later.
func (l VersionList) Next() int {
	next := l.Current() + 1
	for slices.Contains(l.Incomplete, next) {
		next++
	}
	return next
}
