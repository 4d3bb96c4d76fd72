package rollback

import (
	"context"
	"errors"
	"syscall"

	"parley/internal/artifact/versions"
	"parley/internal/param"
	"parley/node"
)

// History returns the versions of an output, which is an absolute path or an s3:// URL. It takes no lock, and changes
// nothing. The error is Invalid if the output has neither a version nor a rejected model.
func History(ctx context.Context, output string, remote *node.Remote) (*versions.History, error) {
	o, err := versions.Open(output, remote.Checkpoints)
	if err != nil {
		return nil, err
	}
	h, err := o.History(ctx)
	if errors.Is(err, syscall.ENOTDIR) || err == nil && len(h.Versions) == 0 && h.Rejected == nil {
		return nil, noVersions(o)
	}
	return h, err
}

func noVersions(o *versions.Output) error {
	return param.Errorf(param.Invalid, "%s has no published versions: give the output of a job with run.publish", o)
}
