// Package kernelfile reads the files in /proc and /sys by which Linux describes a process and its machine. On other
// systems they all read as empty.
package kernelfile

import (
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// open has the files that Read keeps open, by path. They are read several times a second, and opening one costs more
// than reading it.
var open sync.Map

// Read returns the first 8 KB of a file, or "" if it cannot be read.
func Read(path string) string {
	file, known := open.Load(path)
	if !known {
		opened, err := os.Open(path)
		if err != nil {
			return ""
		}
		file, _ = open.LoadOrStore(path, opened) // the garbage collector closes a second one
	}
	var text [8192]byte
	n, _ := file.(*os.File).ReadAt(text[:], 0) // the end of the file is reported as an error
	return string(text[:n])
}

// Number returns the number that a file consists of. ok is false if it has none, as with the limit "max".
func Number(path string) (n int64, ok bool) {
	n, err := strconv.ParseInt(strings.TrimSpace(Read(path)), 10, 64)
	return n, err == nil
}

// Field returns the number in the line of a text that begins with a name, as in "anon 4096" or "MemFree:  512 kB".
func Field(text, name string) (n int64, ok bool) {
	for line := range strings.Lines(text) {
		if rest, found := strings.CutPrefix(line, name+" "); found {
			n, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}

// Cgroups returns the directories below root of the cgroups that may have a controller, such as cpu, and of their
// ancestors, innermost first. list is the text of /proc/self/cgroup. In a container the paths differ from the host's, and
// the root is the container's cgroup.
func Cgroups(root, list, controller string) (dirs []string) {
	for line := range strings.Lines(list) { // NUMBER:CONTROLLERS:PATH, without controllers in cgroup v2
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		more := controllers == "" || slices.Contains(strings.Split(controllers, ","), controller)
		for at := path.Clean("/" + group); more; at, more = path.Dir(at), at != "/" {
			dirs = append(dirs, path.Join(root, controllers, at))
		}
	}
	return dirs
}
