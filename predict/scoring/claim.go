package scoring

import (
	"parley/internal/param"
	"parley/internal/storage/claim"
)

// LocalDir returns the directory that the output is written in, or "" for an object store.
func (o *Output) LocalDir() string { return o.local }

// Claim lets trainers verify that a local output is the one that the client sees, until release is called.
func (o *Output) Claim(run string) (c claim.Claim, release func()) {
	if o.local == "" {
		return c, func() {}
	}
	return claim.Write(o.local, run)
}

// CheckClaim returns an error unless this node shares the client's directory.
func (o *Output) CheckClaim(c claim.Claim, run string) error {
	if c.Shared(o.local, run) {
		return nil
	}
	return param.Errorf(param.Invalid, "--out %s: this node does not share %s with the machine that submitted the job: "+
		"write to shared storage or an s3:// URL, or omit --cluster", o.name, c.Dir)
}
