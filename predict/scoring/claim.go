package scoring

import (
	"fmt"
	"os"
	"path/filepath"

	"parley/internal/param"
)

// Claim lets trainers verify that a local output is the one that the client sees. The zero value passes everywhere.
type Claim struct {
	Dir     string // the deepest directory on the way to the output that the client has
	Written bool   // the client has put a claim file there
}

func (c Claim) file(run string) string {
	return filepath.Join(c.Dir, fmt.Sprintf(".parley-claim-%x", run))
}

// Claim writes the claim file of a run, if this user may. release removes it.
func (o *Output) Claim(run string) (c Claim, release func()) {
	if o.local == "" {
		return c, func() {}
	}
	c.Dir = o.existingDir()
	c.Written = os.WriteFile(c.file(run), nil, 0o644) == nil
	return c, func() { os.Remove(c.file(run)) }
}

// CheckClaim returns an error unless this node shares the client's directory. It accepts a directory that only
// the cluster has.
func (o *Output) CheckClaim(c Claim, run string) error {
	dir := o.existingDir()
	if len(dir) > len(c.Dir) {
		return nil
	}
	_, err := os.Stat(c.file(run))
	if dir == c.Dir && (err == nil || !c.Written) {
		return nil
	}
	return param.Errorf(param.Invalid, "--out %s: this node does not share %s with the machine that submitted the job: "+
		"write to shared storage or an s3:// URL, or omit --cluster", o.name, c.Dir)
}

// existingDir returns the directory of a local output, or its deepest ancestor that exists.
func (o *Output) existingDir() string {
	for dir := filepath.Clean(o.local); ; dir = filepath.Dir(dir) {
		_, err := os.Stat(dir)
		if err == nil || dir == filepath.Dir(dir) {
			return dir
		}
	}
}
