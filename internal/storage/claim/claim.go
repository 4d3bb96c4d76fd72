// Package claim tests whether a node shares a directory with a client, without creating it: the client writes an
// empty file, and the node looks for it. predict/scoring and node/upload call this package. It has no state.
package claim

import (
	"fmt"
	"os"
	"path/filepath"
)

// Claim says where a client has put the claim file of a run. With the zero value, Shared is true on every node.
type Claim struct {
	Dir     string // the output directory, or its deepest ancestor that exists on the client
	Written bool   // the client has put a claim file there
}

func (c Claim) file(run string) string {
	return filepath.Join(c.Dir, fmt.Sprintf(".parley-claim-%x", run))
}

// Write writes the claim file of a run for a directory, if this user may. release removes it.
func Write(dir, run string) (c Claim, release func()) {
	c.Dir = ExistingDir(dir)
	c.Written = os.WriteFile(c.file(run), nil, 0o644) == nil
	return c, func() { os.Remove(c.file(run)) }
}

// Shared reports whether this node sees the same directory as the client. It is also true if more of the path exists on
// this node than on the client, since the directory may exist only on the cluster.
func (c Claim) Shared(dir, run string) bool {
	dir = ExistingDir(dir)
	if len(dir) > len(c.Dir) {
		return true
	}
	_, err := os.Stat(c.file(run))
	return dir == c.Dir && (err == nil || !c.Written)
}

// ExistingDir returns a directory, or its deepest ancestor that exists.
func ExistingDir(dir string) string {
	for dir = filepath.Clean(dir); ; dir = filepath.Dir(dir) {
		_, err := os.Stat(dir)
		if err == nil || dir == filepath.Dir(dir) {
			return dir
		}
	}
}
